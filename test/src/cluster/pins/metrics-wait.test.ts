/**
 * Tests which allocations wait for metrics. The clock advances only within `cluster.run`, so a request outside it would
 * never end if it waited.
 */
import { expect, it, vi } from 'vitest'
import { balancedAllocator } from '../../../../src/cluster/allocator/balanced.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { decodeMetric } from '../../../../src/network/monitor/metric-codec.ts'
import { metricsTopic } from '../../../../src/network/monitor/pubsub-monitor.ts'
import { each, rawBlock } from '../../../contract/ipfs-connector.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { EditingCluster, editorOf, factors, holdersOf, ids } from '../../features/editing/editing-cluster.ts'
import type { Member, MemberOptions } from '../test-cluster.ts'

const tab = { lightPeer: { keepEverywhere: false } }
const tooFew = { name: 'InsufficientAllocationsError' }

/** Starts a server, and then a second peer whose ping arrives, but not its metrics in `withheld`. */
async function setUp (withheld: readonly string[], options: MemberOptions = {}, firstOptions: MemberOptions = {}) {
  const cluster = await EditingCluster.of(firstOptions)
  await cluster.clock.advance(60_000)
  const [first, second] = [cluster.at(0), cluster.create(options)]
  const { pubsub } = second.transport
  const { publish } = pubsub
  const dropping = vi.spyOn(pubsub, 'publish').mockImplementation(async (topic, data) => {
    if (topic !== metricsTopic || !withheld.includes(decodeMetric(data).name)) await publish(topic, data)
  })
  await second.peer.start()
  await cluster.network.connectAll()
  await cluster.until(() => expect(first.peer.metrics('ping')).toHaveLength(2))
  await cluster.clock.advance(2000)
  const pin = async (copies: number, signal?: AbortSignal) =>
    await first.peer.pin(testCid(1), factors(copies), { signal })
  return { cluster, first, second, pin, release: () => dropping.mockRestore() }
}

const block = await rawBlock('block')
const requests: Record<string, (cluster: EditingCluster, member: Member) => Promise<unknown>> = {
  'an add': async (cluster) => await cluster.add('text', factors(2)),
  'a pin': async (_, { peer }) => await peer.pin(testCid(1), factors(2)),
  'a publish': async (_, { peer }) => await peer.names?.publish('name', { kind: 'folder', entries: [] }, factors(2)),
  'a restore of a backup': async (_, { peer }) =>
    await peer.backup?.pinImport({ pin: pinWith(block.cid, factors(2)), size: 1, blocks: each([block]) }),
  'a change of the copies': async (_, member) => {
    const { cid } = await member.peer.pin(testCid(1), factors(1))
    return await collect(editorOf(member).pinSet([cid], factors(2)))
  }
}

it.each(Object.entries(requests))('%s waits for the metrics of a new server', async (_, request) => {
  const { cluster, first, second, release } = await setUp(['freespace', 'tag:group'])
  release()
  await cluster.run(request(cluster, first))
  expect((await collect(first.peer.pins())).map(holdersOf)).toEqual([ids(first, second)])
})

it('waits for the free space of a server that has some', async () => {
  const { cluster, pin, release } = await setUp(['freespace'])
  release()
  expect((await cluster.run(pin(2))).allocations).toHaveLength(2)
})

it('lets a new tab allocate to a server that only its neighbor knows', async () => {
  const cluster = await EditingCluster.of({}, {})
  const [near, far, { peer, transport }] = [cluster.at(0), cluster.at(1), cluster.create(tab)]
  await peer.start()
  await transport.connect(near.id)
  const pinning = peer.pin(testCid(1), factors(2))
  // This is enough for the announcements that follow new connections, but not for the regular ones.
  await vi.waitFor(() => expect(transport.connectedPeers()).toHaveLength(2))
  await cluster.clock.advance(2000)
  expect(holdersOf(await pinning)).toEqual(ids(near, far))
})

it('does not wait if the other servers are enough, or if the new one would not be', async () => {
  const { pin } = await setUp(['freespace', 'tag:group'])
  await expect(pin(3)).rejects.toMatchObject(tooFew)
  expect((await pin(1)).allocations).toHaveLength(1)
})

it.each<[string, MemberOptions]>([
  ['a full server', { storageMax: 0n }],
  ['a tab', tab]
])('does not wait for %s', async (_, options) => {
  const { pin } = await setUp(['freespace'], options)
  await expect(pin(2)).rejects.toMatchObject(tooFew)
})

it('does not wait for a server whose IPFS node fails, or that has stopped', async () => {
  const { cluster, second, pin } = await setUp(['freespace'])
  second.connector.fail('repoStat', new Error('connection refused'))
  await expect(pin(2)).rejects.toMatchObject(tooFew)
  cluster.network.partition([second.id])
  await cluster.clock.advance(3000)
  await expect(pin(2)).rejects.toMatchObject(tooFew)
})

it('gives up on a metric that a server does not publish, and does not wait for it again', async () => {
  const allocator = balancedAllocator({ allocateBy: ['tag:region'] })
  const { cluster, pin } = await setUp([], {}, { tags: { region: 'eu' }, components: { allocator } })
  await expect(cluster.run(pin(2))).rejects.toMatchObject(tooFew)
  await expect(pin(2)).rejects.toMatchObject(tooFew)
})

it('stops waiting when the request is canceled or the peer stops', async () => {
  const { cluster, first, pin } = await setUp(['tag:group'])
  const request = new AbortController()
  const results = Promise.allSettled([pin(2, request.signal), pin(2)])
  await cluster.clock.advance(1000)
  request.abort(new Error('canceled'))
  await first.peer.stop()
  expect(await results).toMatchObject([
    { reason: { message: 'canceled' } },
    { reason: { message: 'the peer is stopping' } }
  ])
})
