/** The history, the daily storage use and the active alerts of a peer, as the REST API presents and the peer stores them. */

export const historyKinds = [
  'pins:added',
  'pins:changed',
  'pins:removed',
  'peer:joined',
  'peer:renamed',
  'peer:left',
  'alert:raised',
  'alert:resolved',
  'notice:raised',
  'settings:changed'
] as const
export type HistoryKind = typeof historyKinds[number]

/**
 * - `offline`: a server does not respond.
 * - `storage_failed`: a server responds, but its disk or its kubo does not.
 * - `storage_full`: a server has reached its storage limit, or its disk is full.
 * - `storage_low`: a server has used 85% of its capacity.
 * - `unavailable`: pins have no reachable copy.
 * - `under_replicated`: pins have had too few copies for the grace period.
 * - `clock`: a peer's clock is wrong.
 * - `identity`: two machines use the same identity.
 * - `history_gap`: no peer has supplied a change of the pinset for the grace period.
 * - `no_reconciler`: repair is enabled, but no peer repairs.
 * - `untrusted`: no trusted peer takes the changes that this peer made while it was offline.
 */
export const alertNames = [
  'offline',
  'storage_failed',
  'storage_full',
  'storage_low',
  'unavailable',
  'under_replicated',
  'clock',
  'identity',
  'history_gap',
  'no_reconciler',
  'untrusted'
] as const
export type AlertName = typeof alertNames[number]

export type HistoryEntry = {
  /** Increases with each entry. */
  readonly id: number,
  /** RFC 3339. */
  readonly time: string,
  readonly kind: HistoryKind,
  /** One sentence, with the names of pins and peers. */
  readonly text: string,
  /** The number of pins. Changes in quick succession share one entry, which grows. */
  readonly count?: number | undefined,
  /** Set if the entry is about exactly one pin. */
  readonly cid?: string | undefined,
  /** Set if the entry is about one peer. */
  readonly peer?: string | undefined,
  readonly alert?: AlertName | undefined
}

/** The last measurement of a day. Sizes are in bytes. */
export type StorageDay = {
  /** The date in UTC, such as `2026-12-26`. */
  readonly date: string,
  /** Without the bin and the garbage of the embedded store. */
  readonly used: number,
  /** The storage limit, or less if the disk is smaller. */
  readonly capacity: number,
  readonly pins: number,
  /** The day's highest total of all peers that responded, with every copy counted. A tab does not measure it. */
  readonly cluster_used?: number | undefined
}

/** A problem that exists now. */
export type ActiveAlert = {
  readonly name: AlertName,
  /** Absent if the alert is about pins or repair. */
  readonly peer?: string | undefined,
  /** When the problem was first seen, in RFC 3339. */
  readonly since: string,
  readonly text: string
}
