/** JSON codecs for the replication report. */
import type { Json, JsonObject } from '../../encoding/go/json.ts'
import { asInteger, asList, asNumber, asObject, asText } from '../../encoding/go/json.ts'
import type { PinReplication, ReplicationCaveat, ReplicationReport } from '../../replication/report.ts'
import { formatTime, timeOf } from './time.ts'

export const replicationToJson = (report: ReplicationReport): JsonObject => ({
  scanned_at: formatTime(report.scannedAt),
  basis: 'pings',
  pins: report.pins,
  counts: report.counts,
  overdue: report.overdue,
  grace_period_seconds: report.gracePeriod / 1000,
  repinning: report.repinning,
  caveats: report.caveats,
  offline: report.offline.map(({ id, name, lastSeen, pins }) => ({
    id,
    peername: name,
    last_seen: lastSeen === undefined ? null : formatTime(lastSeen),
    pins
  }))
})

const integer = (object: JsonObject, key: string): number => asInteger(object[key], key)
const text = (object: JsonObject, key: string): string => asText(object[key], key)
const texts = (object: JsonObject, key: string): string[] => asList(object[key], key).map((item) => asText(item, key))

/** Passes unknown values of `repinning` and `caveats` through, so that the report of a newer peer stays readable. */
export function replicationFromJson (report: JsonObject): ReplicationReport {
  const counts = asObject(report['counts'], 'counts')
  return {
    scannedAt: timeOf(report['scanned_at'], 'scanned_at') ?? 0,
    pins: integer(report, 'pins'),
    counts: { under_replicated: integer(counts, 'under_replicated'), unavailable: integer(counts, 'unavailable') },
    overdue: integer(report, 'overdue'),
    gracePeriod: asNumber(report['grace_period_seconds'], 'grace_period_seconds') * 1000,
    repinning: text(report, 'repinning') as ReplicationReport['repinning'],
    caveats: texts(report, 'caveats') as ReplicationCaveat[],
    offline: asList(report['offline'], 'offline').map((value) => {
      const peer = asObject(value, 'offline')
      return {
        id: text(peer, 'id'),
        name: text(peer, 'peername'),
        lastSeen: timeOf(peer['last_seen'], 'last_seen'),
        pins: integer(peer, 'pins')
      }
    })
  }
}

export function pinReplicationFromJson (value: Json): PinReplication {
  const pin = asObject(value, 'pin')
  return {
    cid: text(pin, 'cid'),
    name: text(pin, 'name'),
    healthy: integer(pin, 'healthy'),
    minimum: integer(pin, 'minimum'),
    offline: texts(pin, 'offline')
  }
}
