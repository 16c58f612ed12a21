import type { PeerId } from '@libp2p/interface'
import { expect, it } from 'vitest'
import { BlockStreamer } from '../../../src/adder/sinks/block-streamer.ts'
import type { AbortOptions } from '../../../src/component.ts'
import { silentLogger } from '../../../src/component.ts'
import type { NodeWithMeta } from '../../../src/rpc/methods.ts'
import { ManualClock, testCid } from '../../contract/values.ts'
import { alpha, beta } from '../fake-cluster.ts'

/**
 * Writes ten 2 MiB blocks concurrently, as the importer does. `delays` gives the time in ms that each destination peer
 * takes to accept one block.
 */
function stream (delays: ReadonlyMap<PeerId, number>) {
  const clock = new ManualClock()
  const received: PeerId[] = []
  const receive = async function* (
    peer: PeerId,
    blocks: AsyncIterable<NodeWithMeta>,
    options?: AbortOptions
  ): AsyncGenerator<never> {
    yield* []
    for await (const { bytes } of blocks) {
      if (bytes.length > 0) received.push(peer)
      await clock.sleep(delays.get(peer) ?? 0, options)
    }
  }
  const rpc = {
    stream: (peer: PeerId, _: string, blocks: unknown, options?: AbortOptions) =>
      receive(peer, blocks as AsyncIterable<NodeWithMeta>, options) as never
  }
  const streamer = new BlockStreamer(
    [...delays.keys()],
    { rpc, logger: silentLogger.forComponent('adder'), clock },
    new AbortController().signal
  )
  const putting = Promise.all(Array.from({ length: 10 }, async (_, number) => {
    await streamer.put({ cid: testCid(number + 1), bytes: new Uint8Array(2 * 1024 * 1024) })
  }))
  const done = putting.then(async () => {
    await streamer.finish()
  })
  return { clock, takenBy: (peer: PeerId) => received.filter((other) => other === peer).length, done }
}

it('delivers all blocks to a slow destination', async () => {
  const { clock, takenBy, done } = stream(new Map([[alpha, 50_000]]))
  const outcome = expect(done).resolves.toBeUndefined()
  await clock.advance(600_000)
  await outcome
  expect(takenBy(alpha)).toBe(10)
})

it('drops a destination that stops accepting blocks', async () => {
  const { clock, takenBy, done } = stream(new Map([[alpha, 0], [beta, Infinity]]))
  await clock.advance(240_000)
  await done
  expect([takenBy(alpha), takenBy(beta)]).toEqual([10, 1])
})
