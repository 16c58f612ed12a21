/** Encodes the record that is stored for each known server, so that the list of members survives a restart. */
import { maxTime } from '../../base/encoding/go/time.ts'
import { type ServerTrait, traitsIn } from '../../network/monitor/metric.ts'

export interface MemberRecord {
  readonly name: string
  /** Unix time in ms. Undefined if no ping was ever received. */
  readonly lastSeen?: number | undefined
  /** Unix time in ms of the first ping. Records of 0.4.0 and earlier do not have it. */
  readonly firstSeen?: number | undefined
  /** True if pins were allocated to the peer. */
  readonly isHolder: boolean
  /** True if an operator removed the peer. */
  readonly isRemoved?: boolean | undefined
  /** The traits in its last ping. */
  readonly traits?: readonly ServerTrait[] | undefined
}

/** Maximum length of a peer name, in UTF-16 code units. */
export const maxName = 256

export const encodeMember = (
  { name, lastSeen, firstSeen, isHolder, isRemoved, traits = [] }: MemberRecord
): Uint8Array =>
  new TextEncoder().encode(
    JSON.stringify({
      name,
      seen: lastSeen,
      first: firstSeen,
      ...isHolder ? { holder: true } : {},
      ...isRemoved === true ? { removed: true } : {},
      ...traits.length > 0 && { traits }
    })
  )

const timeOf = (value: unknown): number | undefined =>
  typeof value === 'number' && value > 0 && value <= maxTime ? value : undefined

/**
 * Decodes a record, or returns undefined if it is malformed. Skipping a record is safe, because the next ping of a live
 * peer recreates it.
 */
export function decodeMember (bytes: Uint8Array): MemberRecord | undefined {
  let value: unknown
  try {
    value = JSON.parse(new TextDecoder().decode(bytes))
  } catch {
    return undefined
  }
  if (typeof value !== 'object' || value === null) return undefined
  const { name, seen, first, holder, removed, traits } = value as Readonly<Record<string, unknown>>
  if (typeof name !== 'string') return undefined
  return {
    name: name.slice(0, maxName),
    lastSeen: timeOf(seen),
    firstSeen: timeOf(first),
    isHolder: holder === true,
    isRemoved: removed === true,
    ...traits !== undefined && { traits: traitsIn(traits) }
  }
}
