import type { PeerId } from '@libp2p/interface'
import { expect, it, vi } from 'vitest'
import type { AbortOptions } from '../../../../../src/base/component.ts'
import { silentLogger } from '../../../../../src/base/component.ts'
import { BlockStreamer } from '../../../../../src/content/adder/sinks/block-streamer.ts'
import type { NodeWithMeta } from '../../../../../src/network/rpc/methods.ts'
import { ManualClock, testCid } from '../../../../contract/values.ts'
import { alpha, beta, gamma } from '../fake-cluster.ts'

/**
 * Writes 2 MiB blocks concurrently, as the importer does. `delays` gives the time in ms that each destination peer
 * takes to accept one block.
 */
function stream (delays: ReadonlyMap<PeerId, number>, needed?: number, self?: PeerId, count = 10) {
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
  const request = new AbortController()
  const logger = { ...silentLogger.forComponent('adder'), error: vi.fn<() => void>() }
  const streamer = new BlockStreamer(
    [...delays.keys()],
    { self, rpc, logger, clock },
    request.signal,
    needed
  )
  const putting = Promise.all(Array.from({ length: count }, async (_, number) => {
    await streamer.put({ cid: testCid(number + 1), bytes: new Uint8Array(2 * 1024 * 1024) })
  }))
  const done = putting.then(async () => {
    await streamer.finish()
  })
  const takenBy = (peer: PeerId) => received.filter((other) => other === peer).length
  return { clock, streamer, request, logger, takenBy, done }
}

it('delivers all blocks to a slow destination', async () => {
  const { clock, takenBy, done } = stream(new Map([[alpha, 50_000]]))
  const outcome = expect(done).resolves.toBeUndefined()
  await clock.advance(600_000)
  await outcome
  expect(takenBy(alpha)).toBe(10)
})

it('drops a destination that stops accepting blocks', async () => {
  const { clock, logger, takenBy, done } = stream(new Map([[alpha, 0], [beta, Infinity]]))
  await clock.advance(240_000)
  await done
  expect([takenBy(alpha), takenBy(beta)]).toEqual([10, 1])
  expect(logger.error).toHaveBeenCalledOnce()
})

it.each(['refused', 'canceled'])('logs no failure of a destination if the upload is %s', async (reason) => {
  const { clock, streamer, request, logger, done } = stream(new Map([[alpha, Infinity]]))
  const outcome = expect(done).rejects.toThrow(reason)
  await clock.advance(1)
  if (reason === 'refused') await streamer.abort(new Error(reason))
  else request.abort(new Error(reason))
  await outcome
  expect(logger.error).not.toHaveBeenCalled()
})

it.each([
  { name: 'leaves a slow destination behind', delays: [0, 10, 16_000], needed: 2, delivered: [alpha, beta] },
  { name: 'does so after the last block too', delays: [0, 10, 16_000], needed: 2, count: 1, delivered: [alpha, beta] },
  { name: 'keeps the faster of two slow ones', delays: [0, 30_000, 8000], needed: 2, delivered: [alpha, gamma] },
  { name: 'keeps one that is needed', delays: [0, 10, 16_000], needed: 3, delivered: [alpha, beta, gamma] },
  { name: 'keeps the local peer', delays: [0, 10, 16_000], needed: 2, self: gamma, delivered: [alpha, beta, gamma] },
  { name: 'keeps one that is nearly as fast', delays: [5000, 5000, 5500], needed: 2, delivered: [alpha, beta, gamma] }
])('$name', async ({ delays, needed, self, count = 10, delivered }) => {
  const peers = new Map([alpha, beta, gamma].map((peer, index) => [peer, delays[index] ?? 0]))
  const { clock, streamer, takenBy, done } = stream(peers, needed, self, count)
  await clock.advance(3000 + count * Math.max(...delivered.map((peer) => peers.get(peer) ?? 0)))
  await done
  expect(streamer.delivery.delivered).toEqual(delivered)
  expect(delivered.map(takenBy)).toEqual(delivered.map(() => count))
})
