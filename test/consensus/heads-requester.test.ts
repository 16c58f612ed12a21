/** Tests which peers prompt silent Go peers to announce their heads, when, and how often. */
import { expect, it } from 'vitest'
import { silentLogger } from '../../src/component.ts'
import { encodeBroadcast } from '../../src/crdt/broadcast.ts'
import { topicOf } from '../../src/crdt/topic.ts'
import type { Pin } from '../../src/pin/pin.ts'
import { serveRpc } from '../../src/rpc/server.ts'
import type { Transport } from '../../src/transport/transport.ts'
import type { MemberOptions } from '../cluster/test-cluster.ts'
import { TestCluster } from '../cluster/test-cluster.ts'
import { testCid, testPeer } from '../contract/values.ts'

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
  { trusts = true, isOpen = true, isHeard = true } = {}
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
        if (isHeard) await announce()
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

async function newcomers (cluster: TestCluster, count: number, options: MemberOptions = {}): Promise<void> {
  for (let index = 0; index < count; index++) await cluster.create(options).peer.start()
  await cluster.network.connectAll()
}

async function pass (cluster: TestCluster, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 500) await cluster.clock.advance(500)
}

const callsTo = (members: readonly GoMember[]): string[] => members.flatMap(({ calls }) => calls)

it('a new peer makes exactly one Go peer add and then remove a dummy pin', async () => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 3)
  await newcomers(cluster, 1)
  await pass(cluster, 2_000)
  expect(callsTo(members)).toEqual([])
  await pass(cluster, 10 * minute)
  const [pin, ...others] = members.flatMap(({ pins }) => pins)
  expect(others).toEqual([])
  expect(callsTo(members)).toEqual(['Status', 'LogPin', `LogUnpin ${pin?.cid.toString()}`])
  expect(pin).toMatchObject({ type: 'meta-pin', name: 'a newcomer asks for the pinset', reference: pin?.cid })
  expect((pin?.expireAt ?? 0) - cluster.clock.now()).toBeLessThan(0)
})

it('if the first announcement is missed, delays removing the dummy pin until gossip can reach the new peer', async () => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 3, { isHeard: false })
  await newcomers(cluster, 1)
  await pass(cluster, 10_000)
  expect(callsTo(members)).toEqual(['Status', 'LogPin'])
  // Set the clock back.
  const { now } = cluster.clock
  cluster.clock.now = () => now() - 60 * minute
  await pass(cluster, minute)
  expect(callsTo(members)).toEqual(['Status', 'LogPin', expect.stringMatching(/^LogUnpin /)])
})

it('only one of several new peers prompts a Go peer', async () => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 2)
  await newcomers(cluster, 5)
  await pass(cluster, minute)
  expect(members.flatMap(({ pins }) => pins)).toHaveLength(1)
})

it('does not prompt a Go peer once any peer has announced its heads', async () => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 2)
  await newcomers(cluster, 1)
  await pass(cluster, 1_000)
  await members[1]?.announce()
  await pass(cluster, minute)
  expect(callsTo(members)).toEqual([])
})

it.each<[string, MemberOptions]>([
  ['follower', { followerMode: true }],
  ['peer that does not trust them', { crdt: { trustedPeers: [] } }]
])('a %s does not prompt Go peers', async (_, options) => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 2)
  await newcomers(cluster, 1, options)
  await pass(cluster, minute)
  expect(callsTo(members)).toEqual([])
})

it('does not prompt pinswarm peers to write', async () => {
  const cluster = new TestCluster()
  await newcomers(cluster, 3)
  await pass(cluster, minute)
  expect(cluster.members.map(({ peer }) => peer.consensus.progress().height)).toEqual([0, 0, 0])
})

it('stops prompting Go peers after three refusals', async () => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 5, { trusts: false })
  await newcomers(cluster, 1)
  await pass(cluster, 10 * minute)
  expect(callsTo(members)).toEqual(['refused', 'refused', 'refused'])
})

it('skips a Go peer whose state is not open yet, and prompts the next one', async () => {
  const cluster = new TestCluster()
  const starting = await goMembers(cluster, 2, { isOpen: false })
  const ready = await goMember(cluster, 200)
  await newcomers(cluster, 1)
  await pass(cluster, minute)
  expect(callsTo(starting).filter((call) => call !== 'Status')).toEqual([])
  expect(ready.pins).toHaveLength(1)
})

it('prompts a Go peer again after a partition, but rate-limits prompts on a flapping connection', async () => {
  const cluster = new TestCluster()
  const members = await goMembers(cluster, 1)
  await newcomers(cluster, 1)
  const counts: number[] = []
  for (let cut = 0; cut < 8; cut++) {
    await pass(cluster, 10_000)
    counts.push(members.flatMap(({ pins }) => pins).length)
    cluster.network.partition([cluster.at(0).id])
    await pass(cluster, 1_000)
    cluster.network.heal()
  }
  expect(counts).toEqual([1, 2, 3, 3, 3, 3, 3, 3])
  cluster.network.partition([cluster.at(0).id])
  await pass(cluster, 10 * minute)
  cluster.network.heal()
  await pass(cluster, 10_000)
  expect(members.flatMap(({ pins }) => pins)).toHaveLength(4)
})
