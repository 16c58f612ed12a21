/** Tests the data that views compute before rendering: the network graph, the peer rows and the event log. */
import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import type { Alert } from '../../../src/monitor/metric.ts'
import type { Member } from '../../../web/dashboard/session/members.ts'
import { EventLog, lineOf, maxLines, shownAlerts } from '../../../web/dashboard/views/activity/log.ts'
import { networkOf, place } from '../../../web/dashboard/views/network/layout.ts'
import { rowsOf } from '../../../web/dashboard/views/network/peer-rows.ts'
import { alpha, beta, MemoryCluster } from '../../api/memory-cluster.ts'

const cluster = new MemoryCluster()
const ghost = peerIdFromString('12D3KooWDebwamDbFt1AppfvtogvC1PJXFxMGYxY8LnvmJ31gXBs')

describe('network graph', () => {
  it('lists each peer and connection once, and records whether both ends report it', () => {
    const names = new Map([[alpha.toString(), 'alpha'], [beta.toString(), 'beta'], [ghost.toString(), '']])
    const { nodes, links } = networkOf({
      idToPeerName: names,
      clusterLinks: new Map([[alpha.toString(), [beta, alpha, ghost]], [beta.toString(), [alpha]]])
    })
    expect(nodes.map(({ id }) => id).toSorted()).toEqual([alpha, beta, ghost].map(String).toSorted())
    expect(links).toHaveLength(2)
    expect(links.find(({ to, from }) => [to, from].includes(beta.toString()))?.both).toBe(true)
    expect(links.find(({ to, from }) => [to, from].includes(ghost.toString()))?.both).toBe(false)
  })

  it('lays out peers deterministically, inside the frame and without overlap', () => {
    const nodes = Array.from({ length: 24 }, (_, index) => ({ id: `peer ${index}`, name: '' }))
    const links = nodes.slice(1).map(({ id }) => ({ from: 'peer 0', to: id, both: true }))
    const frame = { width: 720, height: 340 }
    const placed = place({ nodes, links }, frame)
    expect(place({ nodes, links }, frame)).toEqual(placed)
    for (const { x, y } of placed) expect([x > 0 && x < 720, y > 0 && y < 340]).toEqual([true, true])
    expect(new Set(placed.map(({ x, y }) => `${Math.round(x)} ${Math.round(y)}`)).size).toBeGreaterThan(20)
  })
})

describe('peer rows', () => {
  it('combine peer info with metrics, and also list peers that stopped sending pings', async () => {
    const infos = []
    for await (const info of cluster.peers()) infos.push(info)
    const member = (id: PeerId, name: string): Member => ({ id: id.toString(), name, isTab: false, state: 'present' })
    const members: readonly Member[] = [member(alpha, 'alpha'), member(beta, 'beta'), {
      id: ghost.toString(),
      name: 'ghost',
      isTab: false,
      state: 'silent',
      lastSeen: 5
    }]
    const parts = {
      self: beta.toString(),
      members,
      metrics: { freespace: cluster.metrics('freespace'), pinqueue: cluster.metrics('pinqueue') },
      graph: await cluster.graph()
    }
    const rows = rowsOf({ ...parts, infos })
    expect(rows.map(({ name, isSelf, state }) => [name, isSelf, state])).toEqual([
      ['beta', true, 'present'],
      ['alpha', false, 'present'],
      ['ghost', false, 'silent']
    ])
    expect(rows[1]).toMatchObject({ free: 4999978492, queue: 0, links: [beta.toString()] })
    expect(rows[2]).toMatchObject({ free: undefined, queue: undefined, seen: 5 })
    expect(rowsOf({ ...parts, infos: [] }).map(({ name, version }) => [name, version])).toEqual([
      ['beta', ''],
      ['alpha', ''],
      ['ghost', '']
    ])
  })
})

describe('event log', () => {
  const cid = 'bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky'

  it('describes events using peer names if they are known', () => {
    const nameOf = (id: string): string => id === alpha.toString() ? 'alpha' : ''
    expect(lineOf({ type: 'peer:connected', data: alpha.toString() }, nameOf)).toEqual({
      tone: 'good',
      text: 'alpha connected'
    })
    expect(lineOf({ type: 'peer:disconnected', data: beta.toString() }, nameOf)?.text).toContain(
      beta.toString().slice(-8)
    )
    expect(lineOf({ type: 'events:dropped', data: 10_000 }, nameOf)?.text).toBe('10,000 events were missed')
    expect(lineOf({ type: 'pin:progressed', data: { cid: CID.parse(cid), blocks: 1 } }, nameOf)).toBeUndefined()
  })

  it('describes alerts for servers only, with one alert per unreachable peer', () => {
    const alert = (peer: PeerId, name: string, value: string, triggeredAt: number): Alert => ({
      peer,
      name,
      value,
      triggeredAt,
      expire: 0n,
      receivedAt: 0n,
      valid: true,
      weight: 0n,
      partitionable: false
    })
    const alerts = [
      alert(alpha, 'freespace', '5', 1),
      alert(alpha, 'ping', '{"peer_name":"one"}', 2),
      alert(beta, 'ping', '{"peer_name":"phone","light":true}', 3),
      alert(beta, 'freespace', '5', 3),
      alert(ghost, 'pinqueue', '0', 4)
    ]
    expect(shownAlerts(alerts, () => '', () => false).map(({ text }) => text)).toEqual([
      `Peer …${ghost.toString().slice(-8)} stopped reporting its pin queue length`,
      'one stopped responding'
    ])
  })

  it('keeps the newest lines, newest first', () => {
    const log = new EventLog()
    for (let n = 0; n < 3 * maxLines + 7; n++) log.add({ tone: 'idle', text: String(n) }, n)
    expect(log.lines).toHaveLength(maxLines)
    expect(log.lines[0]?.text).toBe(String(3 * maxLines + 6))
    log.clear()
    expect(log.lines).toEqual([])
  })
})
