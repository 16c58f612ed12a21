/**
 * A mock cluster of 2,000 machines named `home-N`. Machines 100 to 199 are offline, and 150 has the last copy of some
 * files. The storage of 300 and 301 has failed, 400 is behind, 500 drains, and 600 is full.
 */
import type { CID } from 'multiformats/cid'
import { historyApi } from '../../../src/api/definitions/history.ts'
import { memberListApi } from '../../../src/api/definitions/member-list.ts'
import { replicationApi } from '../../../src/api/definitions/replication.ts'
import { handle } from '../../../src/api/routes/handle.ts'
import type { LocalOptions, Member } from '../../../src/cluster/types.ts'
import type { ActiveAlert } from '../../../src/features/alerts/types.ts'
import type { Inventory } from '../../../src/features/repair/inventory/report.ts'
import type { ReplicationReport } from '../../../src/features/repair/reconciler/report.ts'
import type { GlobalPinInfo } from '../../../src/model/pin/pin-info.ts'
import { testMetric, testPeer } from '../../contract/values.ts'
import { alpha, MemoryCluster } from './memory-cluster.ts'

const now = Date.now()
const time = new Date(now).toISOString()
const total = (files = 0) => ({ files, bytes: files * 1e8 })

const machines = Array.from({ length: 2000 }, (_, number) => {
  const [peer, isOffline] = [number === 0 ? alpha : testPeer(number), number >= 100 && number < 200]
  const hasFailed = number === 300 || number === 301
  return { number, peer, id: peer.toString(), name: `home-${number}`, isOffline, hasFailed, pins: 10 }
})
const down = machines.filter(({ isOffline, hasFailed }) => isOffline || hasFailed)
/** Online members have also not pinged for eight minutes. */
const lastSeen = now - 480_000

const inventory: Inventory = {
  source: alpha.toString(),
  version: 1,
  scanned_at: time,
  caveats: [],
  unsized: 0,
  measuring: false,
  single_copy: 0,
  ...total(10_000),
  states: { unavailable: total(2), at_risk: total(998), unknown: total(), pending: total(), safe: total(9000) },
  peers: machines.map(({ number, id, name, isOffline, hasFailed }) => ({
    id,
    peername: name,
    problem: isOffline ? 'offline' : hasFailed ? 'unresponsive' : null,
    storage_failed: hasFailed,
    last_seen: new Date(lastSeen).toISOString(),
    fetching: number >= 1700 ? 1 : 0,
    failed: 0,
    ...total(10),
    only_copy: total(),
    unavailable: total(number === 150 ? 2 : 0),
    at_risk: total(isOffline || hasFailed ? 8 : 0)
  }))
}

const report: ReplicationReport = {
  reconciler: machines[0],
  basis: 'statuses',
  scannedAt: now,
  pins: 10_000,
  counts: { under_replicated: 1000, unavailable: 2, blocked: 0, unverified: 0, reappeared: 0 },
  blocked: { 'no source': 0, 'no eligible peer': 0, 'too many failed replicas': 0 },
  overdue: 0,
  gracePeriod: 3_600_000,
  repair: 'on',
  caveats: [],
  queued: 0,
  offline: down.map(({ id, name, pins, hasFailed }) => ({ id, name, pins, lastSeen, storageFailed: hasFailed })),
  behind: machines.slice(400, 401),
  draining: machines.slice(500, 501),
  transfers: machines.slice(1700)
}

const alerts = machines.flatMap(({ number, id, name, isOffline }): readonly ActiveAlert[] =>
  isOffline
    ? [{ name: 'offline', peer: id, since: time, text: `${name} is offline` }]
    : number === 600
    ? [{ name: 'storage_full', peer: id, since: time, text: `${name} is full. Raise its storage limit` }]
    : []
)

export const largeClusterRoutes = [
  handle(replicationApi.inventory, () => inventory),
  handle(replicationApi.replication, () => report),
  handle(historyApi.activeAlerts, () => alerts),
  handle(memberListApi.memberList, () => ({
    key: 'key',
    mode: 'closed' as const,
    isManager: true,
    peers: machines.map(({ number, id, name, isOffline }) =>
      ({
        id,
        name,
        role: number === 0 ? 'manager' : 'reader',
        access: 'read',
        online: !isOffline,
        list: 'current'
      }) as const
    )
  }))
]

export class LargeCluster extends MemoryCluster {
  /** The number of calls that would send a request to every member. */
  broadcasts = 0

  members = (): Member[] =>
    machines.map(({ peer, name, isOffline }) => ({
      id: peer,
      name,
      kind: 'server',
      state: isOffline ? 'silent' : 'present',
      lastSeen
    }))

  override metrics = () =>
    machines.filter(({ number, isOffline }) => !isOffline && number !== 600)
      .map(({ peer }) => testMetric('freespace', peer, { value: '1000000000' }))

  override storage = async () => ({ kind: 'helia', repoSize: 10n ** 9n, storageMax: 2n * 10n ** 9n }) as const

  peerStorage = async () => {
    this.broadcasts++
    return new Map()
  }

  override async status (cid: CID, options?: LocalOptions): Promise<GlobalPinInfo> {
    const status = await super.status(cid, { local: true })
    const [own] = status.peerMap.values()
    if (options?.local === true || own === undefined) return status
    this.broadcasts++
    const infos = machines.filter(({ isOffline }) => !isOffline).map(({ id, name, hasFailed }) =>
      [id, { ...own, peerName: name, ...hasFailed && { status: 'pin_error', error: 'disk failed' } as const }] as const
    )
    return { ...status, peerMap: new Map(infos) }
  }
}
