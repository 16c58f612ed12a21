/** Checks what a hub sends to the neighbors that its mesh has no room for, with real libp2p nodes. */
import { expect, it } from 'vitest'
import { decodeMetric } from '../../../src/network/monitor/metric-codec.ts'
import { metricsTopic } from '../../../src/network/monitor/pubsub-monitor.ts'
import { type Member, messagesOf, MetricsCluster } from './metrics-cluster.ts'

const topic = 'heads'

/** Connects four neighbors to a hub. Two of them are in its meshes, and `go` and `member` are in none. */
async function setUp (scale: { readonly isLarge: boolean, readonly isHub: boolean }) {
  const cluster = new MetricsCluster()
  const add = async (): Promise<Member> => await cluster.add({ kind: 'plain' })
  const [hub, writer, stranger, go, member] = [await cluster.add(), await add(), await add(), await add(), await add()]
  for (const { transport } of cluster.members) {
    transport.pubsub.subscribe(topic, () => {}, ({ from }) => String(from) !== stranger.id)
  }
  await cluster.connect(hub, writer, stranger, go, member)
  const mayBeGo = (peer: unknown): boolean => String(peer) !== member.id
  hub.transport.adaptTo?.({ ...scale, size: 2000, mainHubs: [], mayBeGo })
  const inner = hub.gossip as unknown as { readonly mesh: Map<string, Set<string>>, readonly opts: { D: number } }
  /** Fills the meshes, and returns the messages that `writer`, `go` and `member` receive after `publish`. */
  const after = async (publish: () => Promise<void>): Promise<ReadonlyArray<ReturnType<typeof messagesOf>>> => {
    inner.opts.D = 2
    for (const name of [topic, metricsTopic]) inner.mesh.set(name, new Set([writer.id, stranger.id]))
    for (const { frames } of cluster.members) frames.length = 0
    await publish()
    await cluster.settle()
    expect([...inner.mesh.values()].map(({ size }) => size)).toEqual([2, 2])
    return [writer, go, member].map(messagesOf)
  }
  const countsAfter = async ({ transport }: Member): Promise<readonly number[]> =>
    (await after(async () => await transport.pubsub.publish(topic, Uint8Array.of(1)))).map(({ length }) => length)
  return { cluster, hub, writer, stranger, go, after, countsAfter }
}

it('a hub sends a Go peer outside its mesh the heads that it publishes or accepts, and its own ping', async () => {
  const { cluster, hub, writer, stranger, go, after, countsAfter } = await setUp({ isLarge: true, isHub: true })
  expect(await countsAfter(hub)).toEqual([1, 1, 0])
  expect(await countsAfter(writer)).toEqual([0, 1, 0])
  expect(await countsAfter(go)).toEqual([1, 0, 0])
  expect(await countsAfter(stranger)).toEqual([0, 0, 0])
  const [, ofGo = []] = await after(async () => {
    for (const author of [hub, writer]) await cluster.publish(author)
  })
  const metrics = ofGo.map(({ data = new Uint8Array(0) }) => decodeMetric(data))
  expect(metrics.map(({ name, peer }) => [name, String(peer)])).toEqual([['ping', hub.id]])
  expect(go.monitor.latestValid('ping')).toHaveLength(1)
})

it('another member of a large cluster sends heads only to its mesh', async () => {
  const { hub, countsAfter } = await setUp({ isLarge: true, isHub: false })
  expect(await countsAfter(hub)).toEqual([1, 0, 0])
})

it('a peer knows whether it is in the mesh of a topic', async () => {
  const cluster = new MetricsCluster()
  const [one, other] = [await cluster.add(), await cluster.add()]
  const isInMesh = (): boolean | undefined => one.transport.pubsub.isInMesh?.(topic)
  for (const { transport } of cluster.members) transport.pubsub.subscribe(topic, () => {})
  expect(isInMesh()).toBe(false)
  await cluster.connect(one, other)
  await one.gossip.heartbeat()
  expect(isInMesh()).toBe(true)
})
