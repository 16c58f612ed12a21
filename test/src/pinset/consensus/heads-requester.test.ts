/**
 * A Go peer announces its CRDT heads after a write. To learn the heads, a new peer therefore asks one Go peer to write
 * a dummy pin. These tests cover which peer asks, when, and how often.
 */
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { serveRpc } from '../../../../src/network/rpc/server.ts'
import type { Transport } from '../../../../src/network/transport/transport.ts'
import { encodeBroadcast } from '../../../../src/pinset/crdt/broadcast.ts'
import { topicOf } from '../../../../src/pinset/crdt/topic.ts'
import { testCid, testPeer } from '../../../contract/values.ts'
import type { MemberOptions } from '../../cluster/test-cluster.ts'
import { TestCluster } from '../../cluster/test-cluster.ts'

const minute = 60_000

interface GoMember {
  readonly transport: Transport
  /** The RPC calls received, including refused ones. */
  readonly calls: string[]
  readonly pins: Pin[]
  readonly announce: () => Promise<void>
}

/** Creates a mock Go peer, which announces no heads until it writes. */
async function goMember (
  cluster: TestCluster,
  number: number,
  { trusts = true, isOpen = true, announcesOnPin = true } = {}
): Promise<GoMember> {
  const transport = cluster.network.join(testPeer(number))
  const calls: string[] = []
  const pins: Pin[] = []
  const announce = async (): Promise<void> => {
    await transport.pubsub.publish(topicOf('ipfs-cluster'), encodeBroadcast([testCid(number)]))
  }
  await transport.start()
  await serveRpc({
    transport,
    logger: silentLogger,
    clock: cluster.clock,
    trust: {
      isTrusted: () => {
        if (!trusts) calls.push('refused')
        return trusts
      }
    },
    handlers: {
      'Cluster.Version': async () => '1.1.6',
      'PinTracker.Status': async (cid) => {
        calls.push('Status')
        return {
          cid,
          name: '',
          peer: transport.peerId,
          peerName: 'go',
          allocations: [],
          origins: [],
          metadata: {},
          created: 0,
          ipfsAddresses: [],
          status: isOpen ? 'unpinned' : 'cluster_error',
          timestamp: 0,
          error: '',
          attemptCount: 0,
          priorityPin: false
        }
      },
      'Consensus.LogPin': async (pin) => {
        calls.push('LogPin')
        pins.push(pin)
        if (announcesOnPin) await announce()
        return {}
      },
      'Consensus.LogUnpin': async ({ cid }) => {
        calls.push(`LogUnpin ${cid.toString()}`)
        return {}
      }
    }
  })
  return { transport, calls, pins, announce }
}

const goMembers = async (
  cluster: TestCluster,
  count: number,
  options?: Parameters<typeof goMember>[2]
): Promise<GoMember[]> =>
  await Promise.all(Array.from({ length: count }, async (_, index) => await goMember(cluster, 100 + index, options)))

async function startNewPeers (cluster: TestCluster, count: number, options: MemberOptions = {}): Promise<void> {
  for (let index = 0; index < count; index++) await cluster.create(options).peer.start()
  await cluster.network.connectAll()
}

async function advance (cluster: TestCluster, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 500) await cluster.clock.advance(500)
}

const callsTo = (members: readonly GoMember[]): string[] => members.flatMap(({ calls }) => calls)

it('a new peer triggers a heads announcement by making one Go peer add and remove a dummy pin', async () => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 3)
  await startNewPeers(cluster, 1)
  await advance(cluster, 2_000)
  expect(callsTo(members)).toEqual([])
  await advance(cluster, 10 * minute)
  const [pin, ...others] = members.flatMap(({ pins }) => pins)
  expect(others).toEqual([])
  expect(callsTo(members)).toEqual(['Status', 'LogPin', `LogUnpin ${pin?.cid.toString()}`])
  expect(pin).toMatchObject({ type: 'meta-pin', name: 'a newcomer asks for the pinset', reference: pin?.cid })
  expect((pin?.expireAt ?? 0) - cluster.clock.now()).toBeLessThan(0)
})

it('waits before removing the dummy pin if adding it produced no heads announcement', async () => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 3, { announcesOnPin: false })
  await startNewPeers(cluster, 1)
  await advance(cluster, 10_000)
  expect(callsTo(members)).toEqual(['Status', 'LogPin'])
  // Sets the wall clock back by an hour. This must not extend the delay.
  const { now } = cluster.clock
  cluster.clock.now = () => now() - 60 * minute
  await advance(cluster, minute)
  expect(callsTo(members)).toEqual(['Status', 'LogPin', expect.stringMatching(/^LogUnpin /)])
})

it('when several peers join together, only one asks a Go peer to announce its heads', async () => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 2)
  await startNewPeers(cluster, 5)
  await advance(cluster, minute)
  expect(members.flatMap(({ pins }) => pins)).toHaveLength(1)
})

it('does not request a heads announcement once any peer has announced its heads', async () => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 2)
  await startNewPeers(cluster, 1)
  await advance(cluster, 1_000)
  await members[1]?.announce()
  await advance(cluster, minute)
  expect(callsTo(members)).toEqual([])
})

it.each<[string, MemberOptions]>([
  ['follower', { followerMode: true }],
  ['peer that trusts no other peer', { crdt: { trustedPeers: [] } }]
])('a %s does not ask Go peers to announce their heads', async (_, options) => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 2)
  await startNewPeers(cluster, 1, options)
  await advance(cluster, minute)
  expect(callsTo(members)).toEqual([])
})

it('does not write a dummy pin in a cluster without Go peers', async () => {
  const cluster = new TestCluster()
  await startNewPeers(cluster, 3)
  await advance(cluster, minute)
  expect(cluster.members.map(({ peer }) => peer.consensus.progress().height)).toEqual([0, 0, 0])
})

it('stops requesting heads from Go peers after three rejected requests', async () => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 5, { trusts: false })
  await startNewPeers(cluster, 1)
  await advance(cluster, 10 * minute)
  expect(callsTo(members)).toEqual(['refused', 'refused', 'refused'])
})

it('skips Go peers that are still starting, and requests heads from one that is ready', async () => {
  const cluster = new TestCluster()
  const starting = await goMembers(cluster, 2, { isOpen: false })
  const ready = await goMember(cluster, 200)
  await startNewPeers(cluster, 1)
  await advance(cluster, minute)
  expect(callsTo(starting).filter((call) => call !== 'Status')).toEqual([])
  expect(ready.pins).toHaveLength(1)
})

it('requests heads again after a partition, but rate-limits the requests on a flapping connection', async () => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 1)
  await startNewPeers(cluster, 1)
  const counts: number[] = []
  for (let cut = 0; cut < 8; cut++) {
    await advance(cluster, 10_000)
    counts.push(members.flatMap(({ pins }) => pins).length)
    cluster.network.partition([cluster.at(0).id])
    await advance(cluster, 1_000)
    cluster.network.heal()
  }
  expect(counts).toEqual([1, 2, 3, 3, 3, 3, 3, 3])
  cluster.network.partition([cluster.at(0).id])
  await advance(cluster, 10 * minute)
  cluster.network.heal()
  await advance(cluster, 10_000)
  expect(members.flatMap(({ pins }) => pins)).toHaveLength(4)
})
