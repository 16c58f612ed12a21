/** Tests when a tab rests, what it then sends and receives, and what it knows after waking. */
import { describe, expect, it } from 'vitest'
import { createLocalApi } from '../../../../src/api/api.ts'
import { ClusterClient } from '../../../../src/api/client.ts'
import { localTransport } from '../../../../src/api/client/requests/transport.ts'
import type { ApiRequest } from '../../../../src/api/http/response.ts'
import { serveAwake } from '../../../../src/api/waking.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { metricSyncProtocol } from '../../../../src/network/monitor/metric-sync-protocol.ts'
import { testCid } from '../../../contract/values.ts'
import type { Member } from '../test-cluster.ts'
import { expiriesAt, LeafCluster, receivedBy, withTab } from './leaf-cluster.ts'

type Setup = Awaited<ReturnType<typeof withTab>>

async function resting (servers = 3): Promise<Setup> {
  const { cluster, tab } = await withTab(servers)
  await cluster.until(() => expect(tab.rest.isResting).toBe(true))
  return { cluster, tab }
}

function clientOf ({ peer, rest }: Setup['tab']): ClusterClient {
  const api = createLocalApi(peer, {})
  const fetch = async (request: ApiRequest) => await serveAwake(rest, request, async () => await api.fetch(request))
  return new ClusterClient({ url: 'http://tab.invalid', transport: localTransport({ ...api, fetch }) })
}

const online = ({ peer }: Setup['tab']): string[] => peer.metrics('ping').map((ping) => ping.peer.toString()).toSorted()

describe('a resting tab', () => {
  it('receives no metrics, publishes each of its own once a minute, and nobody expires', async () => {
    const { cluster, tab } = await resting()
    const expiries = expiriesAt(cluster.members)
    await cluster.pass(60_000)
    const [atTab, atServer] = [receivedBy(tab), receivedBy(cluster.at(0))]
    const bytes = (): unknown =>
      [...tab.transport.bandwidth()].find(([name]) => name === metricSyncProtocol)?.[1].totalIn
    const before = bytes()
    await cluster.pass(300_000)
    expect([atTab, bytes(), expiries]).toEqual([[], before, []])
    expect(atServer.filter(({ peer }) => peer === tab.id.toString()).map(({ name }) => name).toSorted())
      .toEqual(['freespace', 'ping', 'tag:group'].flatMap((name) => Array.from({ length: 5 }, () => name)))
    await cluster.complete(tab.rest.wakesCurrent())
    await cluster.pass(25_000)
    expect(expiries).toEqual([])
    expect(atTab.length).toBeGreaterThan(0)
  })

  it('allocates by the metrics of the moment of a call', async () => {
    const { cluster, tab } = await resting(2)
    const [kept, gone, added] = [cluster.at(0), cluster.at(1), await cluster.server()]
    await added.peer.start()
    await added.transport.connect(kept.id)
    await gone.peer.stop()
    await cluster.pass(60_000)
    expect([tab.rest.isResting, online(tab).includes(added.id.toString())]).toEqual([true, false])
    const pin = await cluster.complete(
      clientOf(tab).pin(testCid(1), { replicationFactorMin: 1, replicationFactorMax: 3 })
    )
    expect(pin.allocations.map(String).toSorted()).toEqual([kept.id, added.id].map(String).toSorted())
  })

  it('delivers the events of pins without waking', async () => {
    const { cluster, tab } = await resting()
    const stop = new AbortController()
    const event = clientOf(tab).events({ types: ['pin:added'], signal: stop.signal })[Symbol.asyncIterator]().next()
    await cluster.pass(5000)
    await cluster.complete(cluster.at(0).peer.pin(testCid(1)))
    expect((await cluster.complete(event)).value).toMatchObject({ type: 'pin:added' })
    expect(tab.rest.isResting).toBe(true)
    stop.abort()
  })

  it('wakes for a subscriber of members, and rests again when it has left', async () => {
    const { cluster, tab } = await resting()
    const stop = new AbortController()
    const events = clientOf(tab).events({ types: ['member:changed'], signal: stop.signal })
    const reading = events[Symbol.asyncIterator]().next().catch(() => {})
    await cluster.pass(90_000)
    expect(tab.rest.isResting).toBe(false)
    stop.abort()
    await reading
    await cluster.until(() => expect(tab.rest.isResting).toBe(true))
  })

  it('does not rely on its metrics or its clock, until a server or new pings confirm them', async () => {
    const { cluster, tab } = await resting(2)
    expect([tab.rest.hasCurrentMetrics, tab.peer.context.monitor.clocks()]).toEqual([false, undefined])
    await cluster.pass(120_000)
    const expiries = expiriesAt([tab])
    for (const { transport } of cluster.servers) await transport.unhandle(metricSyncProtocol)
    expect(await cluster.complete(tab.rest.wakesCurrent())).toBe(false)
    await cluster.pass(35_000)
    expect([tab.rest.hasCurrentMetrics, online(tab).length, expiries]).toEqual([true, 3, []])
  })

  it('keeps a copy that has moved to a server, until it has current metrics', async () => {
    const cluster = new LeafCluster()
    const [server, tab] = [await cluster.server({ allowLightPeers: true }), await cluster.tab()]
    await cluster.start()
    const cid = testCid(1)
    const allocate = async ({ id }: Member): Promise<void> => {
      const pin = { ...pinWith(cid), replicationFactorMin: 1, replicationFactorMax: 1, allocations: [id] }
      await cluster.complete(server.peer.consensus.log.put(pin))
    }
    await allocate(tab)
    await cluster.until(async () => expect((await tab.peer.context.tracker.status(cid)).status).toBe('pinned'))
    await cluster.until(() => expect(tab.rest.isResting).toBe(true))
    await server.transport.unhandle(metricSyncProtocol)
    await allocate(server)
    await cluster.until(() =>
      expect([...tab.peer.retained()]).toMatchObject([{
        reason: 'retained: this tab does not know which peers are online'
      }])
    )
    await cluster.until(() => expect([...tab.peer.retained()]).toEqual([]), 900_000)
  })

  it('wakes when it loses its servers, and sees them expire', async () => {
    const { cluster, tab } = await resting(2)
    cluster.network.partition([tab.id])
    await cluster.pass(35_000)
    expect([tab.rest.isResting, online(tab)]).toEqual([false, [tab.id.toString()]])
  })
})

describe('a tab does not rest', () => {
  it('while a call runs', async () => {
    const { cluster, tab } = await withTab(1)
    const call = tab.rest.during(async () => await cluster.clock.sleep(100_000))
    await cluster.pass(95_000)
    expect(tab.rest.isResting).toBe(false)
    await cluster.complete(call)
  })

  it('if no server sends its metrics on request', async () => {
    const cluster = new LeafCluster()
    const [server, tab] = [await cluster.server(), await cluster.tab()]
    await server.peer.start()
    await server.transport.unhandle(metricSyncProtocol)
    await tab.peer.start()
    await cluster.network.connectAll()
    await cluster.pass(120_000)
    expect([tab.rest.isResting, online(tab).length]).toEqual([false, 2])
  })
})
