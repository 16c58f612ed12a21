/** JSON codecs for the replication report. */
import { formatTime, timeOf } from '../encoding/go/json-time.ts'
import type { Json, JsonObject } from '../encoding/go/json.ts'
import { asInteger, asList, asNumber, asObject, asText } from '../encoding/go/json.ts'
import { fileStates } from './assessment.ts'
import type {
  BlockedReason,
  NamedPeer,
  PeerPins,
  PinReplication,
  ReplicationCaveat,
  ReplicationReport
} from './report.ts'
import { blockedReasons, replicationStates } from './report.ts'

const peerToJson = ({ id, name }: NamedPeer): JsonObject => ({ id, peername: name })
const peerPinsToJson = (peer: PeerPins): JsonObject => ({ ...peerToJson(peer), pins: peer.pins })

export const replicationToJson = (report: ReplicationReport): JsonObject => ({
  scanned_at: formatTime(report.scannedAt),
  reconciler: report.reconciler === undefined ? null : peerToJson(report.reconciler),
  basis: report.basis,
  pins: report.pins,
  counts: report.counts,
  ...report.states && { states: report.states },
  blocked: report.blocked,
  overdue: report.overdue,
  grace_period_seconds: report.gracePeriod / 1000,
  repair: report.repair,
  caveats: report.caveats,
  ...report.missingChanges !== undefined && { missing_changes: report.missingChanges },
  offline: report.offline.map((peer) => ({
    ...peerPinsToJson(peer),
    last_seen: peer.lastSeen === undefined ? null : formatTime(peer.lastSeen),
    ...peer.storageFailed === true && { storage_failed: true }
  })),
  transfers: report.transfers.map(peerPinsToJson),
  queued: report.queued,
  draining: report.draining.map(peerPinsToJson)
})

export const pinReplicationToJson = ({ reason, ...pin }: PinReplication): JsonObject =>
  reason === undefined ? pin : { ...pin, reason }

const integer = (object: JsonObject, key: string): number => asInteger(object[key], key)
const text = (object: JsonObject, key: string): string => asText(object[key], key)
const texts = (object: JsonObject, key: string): string[] => asList(object[key], key).map((item) => asText(item, key))

const objects = (object: JsonObject, key: string): JsonObject[] =>
  asList(object[key], key).map((item) => asObject(item, key))
const peerOf = (peer: JsonObject): NamedPeer => ({ id: text(peer, 'id'), name: text(peer, 'peername') })
const peerPinsOf = (peer: JsonObject): PeerPins => ({ ...peerOf(peer), pins: integer(peer, 'pins') })

function countsOf<Key extends string> (object: JsonObject, key: string, names: readonly Key[]): Record<Key, number> {
  const counts = asObject(object[key], key)
  return Object.fromEntries(names.map((name) => [name, integer(counts, name)])) as Record<Key, number>
}

/** Passes unknown values of `basis`, `repair` and `caveats` through, so that a newer peer's report stays readable. */
export function replicationFromJson (report: JsonObject): ReplicationReport {
  const reconciler = report['reconciler'] ?? undefined
  return {
    scannedAt: timeOf(report['scanned_at'], 'scanned_at') ?? 0,
    reconciler: reconciler === undefined ? undefined : peerOf(asObject(reconciler, 'reconciler')),
    basis: text(report, 'basis') as ReplicationReport['basis'],
    pins: integer(report, 'pins'),
    counts: countsOf(report, 'counts', replicationStates),
    states: report['states'] === undefined ? undefined : countsOf(report, 'states', fileStates),
    missingChanges: report['missing_changes'] === undefined ? undefined : integer(report, 'missing_changes'),
    blocked: countsOf(report, 'blocked', blockedReasons),
    overdue: integer(report, 'overdue'),
    gracePeriod: asNumber(report['grace_period_seconds'], 'grace_period_seconds') * 1000,
    repair: text(report, 'repair') as ReplicationReport['repair'],
    caveats: texts(report, 'caveats') as ReplicationCaveat[],
    offline: objects(report, 'offline').map((peer) => ({
      ...peerPinsOf(peer),
      lastSeen: timeOf(peer['last_seen'], 'last_seen'),
      storageFailed: peer['storage_failed'] === true || undefined
    })),
    transfers: objects(report, 'transfers').map(peerPinsOf),
    queued: integer(report, 'queued'),
    draining: objects(report, 'draining').map(peerPinsOf)
  }
}

export function pinReplicationFromJson (value: Json): PinReplication {
  const pin = asObject(value, 'pin')
  return {
    cid: text(pin, 'cid'),
    name: text(pin, 'name'),
    healthy: integer(pin, 'healthy'),
    minimum: integer(pin, 'minimum'),
    allocations: texts(pin, 'allocations'),
    offline: texts(pin, 'offline'),
    ...pin['reason'] === undefined ? {} : { reason: text(pin, 'reason') as BlockedReason }
  }
}
