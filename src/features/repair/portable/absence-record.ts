/** The stored form of the times from which the quiet weeks of portable servers are counted. */
import { isAmount, isObject } from '../../../base/encoding/object-fields.ts'
import { maxPeers } from '../../../network/transport/transport.ts'

export const absenceKey = '/absences'

/** A moment by two clocks, in ms: the Unix time, and the total running time of this server. */
export type Moment = readonly [time: number, uptime: number]

export interface AbsenceRecord {
  /** The total running time of this server, in ms. */
  readonly uptime: number
  /** When each portable server last had all its files, by peer ID. */
  readonly complete: ReadonlyMap<string, Moment>
  /** On a portable server, when each other server was last online, by peer ID. */
  readonly contact: ReadonlyMap<string, Moment>
}

export const encodeAbsences = ({ uptime, complete, contact }: AbsenceRecord): Uint8Array =>
  new TextEncoder().encode(
    JSON.stringify({ uptime, complete: Object.fromEntries(complete), contact: Object.fromEntries(contact) })
  )

/** Decodes a record, and skips its malformed entries. Throws if the record as a whole is malformed. */
export function decodeAbsences (bytes: Uint8Array): AbsenceRecord {
  const value: unknown = JSON.parse(new TextDecoder().decode(bytes))
  const { uptime, complete, contact } = isObject(value) ? value : {}
  if (!isAmount(uptime)) throw new Error('the record is damaged')
  const isMoment = (each: unknown): each is Moment =>
    Array.isArray(each) && each.length === 2 && each.every(isAmount) && Number(each[1]) <= uptime
  const momentsOf = (moments: unknown): ReadonlyMap<string, Moment> =>
    new Map(
      Object.entries<unknown>(isObject(moments) ? moments : {}).slice(0, maxPeers)
        .filter((entry): entry is [string, Moment] => isMoment(entry[1]))
    )
  return { uptime, complete: momentsOf(complete), contact: momentsOf(contact) }
}
