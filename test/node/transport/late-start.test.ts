/** Tests a peer that connects to another peer long before its own consensus component starts. Uses real connections. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../src/base/component.ts'
import { MemoryStore } from '../../../src/base/store/memory.ts'
import { bitswapExchange } from '../../../src/network/exchange/bitswap.ts'
import type { Libp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import type { CrdtConsensus } from '../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { createCrdtConsensus } from '../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { syncProtocol } from '../../../src/pinset/crdt-map/bulk/frames.ts'
import { testPin } from '../../contract/consensus.ts'
import { ManualClock } from '../../contract/values.ts'
import { newMember } from './network.ts'

interface Member {
  readonly transport: Libp2pTransport
  readonly consensus: CrdtConsensus
}

/**
 * Returns two connected peers with disjoint pinsets, whose sizes are given by `pins`. The second peer starts its
 * consensus component only after connecting.
 */
async function connected (clock: ManualClock, pins: readonly [number, number]): Promise<readonly [Member, Member]> {
  const open = async (first: number, count: number): Promise<Member> => {
    const transport = await newMember()
    const exchange = bitswapExchange({
      transport,
      logger: silentLogger,
      blocks: { get: async (cid) => await consensus.blocks.get(cid) }
    })
    const consensus = createCrdtConsensus(
      {
        store: new MemoryStore(),
        exchange,
        pubsub: transport.pubsub,
        monitor: { latestValid: () => [] },
        peerId: transport.peerId,
        clock,
        logger: silentLogger,
        hooks: { pinned: () => {}, unpinned: () => {} },
        onConnect: (listener, topic) => transport.onHearer(topic, listener),
        streams: transport
      },
      { rebroadcastInterval: 1e9 }
    )
    for (const part of [transport, exchange, consensus]) {
      await part.start()
      onTestFinished(() => part.stop())
    }
    for (let number = first; number < first + count; number++) await consensus.log.put(testPin(number))
    return { transport, consensus }
  }
  const [one, late] = [await open(0, pins[0]), await open(1000, pins[1])]
  await late.consensus.stop()
  const [address] = one.transport.addresses()
  if (address === undefined) throw new Error('no address')
  await late.transport.connect(address)
  await vi.waitFor(() => {
    expect(one.transport.connectedPeers()).toHaveLength(1)
  })
  // Let any handlers that run on connect finish before the consensus starts.
  await clock.advance(3_000)
  await late.consensus.start()
  return [one, late]
}

it('a peer exchanges pins in both directions as soon as its consensus component starts', async () => {
  const clock = new ManualClock()
  const members = await connected(clock, [1, 1])
  await vi.waitFor(async () => {
    await clock.advance(500)
    for (const { consensus } of members) expect(consensus.log.pinset.count()).toBe(2)
  }, 10_000)
})

it('a peer serves a bulk sync even if the first request for it came before its consensus started', async () => {
  const clock = new ManualClock()
  const [fresh] = await connected(clock, [0, 200])
  await vi.waitFor(async () => {
    await clock.advance(500)
    expect(fresh.consensus.log.pinset.count()).toBe(200)
  }, 10_000)
  expect(fresh.transport.bandwidth().get(syncProtocol)?.totalIn).toBeGreaterThan(20_000n)
})
