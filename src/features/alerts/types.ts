/** The history, the daily storage use and the active alerts of a peer, as the REST API presents and the peer stores them. */
import type { Infer } from '../../base/encoding/json-codec.ts'
import { choice, cid, integer, object, optional, text, timeText } from '../../base/encoding/json-codec.ts'

const historyKinds = [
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
 * - `reappeared`: pins were probably removed while repair changed them, and are therefore still in the pinset.
 * - `clock`: a peer's clock is wrong.
 * - `identity`: two machines use the same identity.
 * - `history_gap`: no peer has supplied a change of the pinset for the grace period.
 * - `behind`: a server has applied none of the changes of other servers for a minute.
 * - `no_reconciler`: repair is enabled, but no peer repairs.
 * - `untrusted`: no trusted peer takes the changes that this peer made while it was offline.
 * - `diverged`: this reader has changes that no member has.
 * - `site`: this peer's gateway does not serve a configured website.
 * - `disk`: this peer's store still works, but one of its disks is missing or needs attention.
 * - `unclaimed`: this peer's store has blocks that none of its records explains.
 * - `pinset_lost`: this peer's pinset has lost changes that no other server has supplied.
 * - `shared_node`: two servers use the same IPFS node.
 * - `retention`: this peer could not remove old versions for a day.
 * - `plaintext`: an encrypted name has plaintext versions from a server that was apart.
 * - `denylist`: a denylist of this peer cannot be read, or has invalid lines.
 * - `member_limit`: this peer ignores some machines, because there are too many or their metrics are too large.
 * - `ipns`: this peer cannot publish an IPNS record, or a record that it keeps will expire.
 * - `job`: a job of this peer is overdue.
 * - `job_silent`: another server has reported no success of a job for at least a week.
 */
export const alertNames = [
  'offline',
  'storage_failed',
  'storage_full',
  'storage_low',
  'unavailable',
  'under_replicated',
  'reappeared',
  'clock',
  'identity',
  'history_gap',
  'no_reconciler',
  'untrusted',
  'diverged',
  'site',
  'disk',
  'unclaimed',
  'behind',
  'pinset_lost',
  'shared_node',
  'retention',
  'member_limit',
  'ipns',
  'job',
  'job_silent',
  'plaintext',
  'denylist'
] as const
export type AlertName = typeof alertNames[number]

export const historyEntryJson = object({
  id: integer.about('increases with each entry'),
  time: timeText,
  kind: choice(historyKinds),
  text: text.about('one sentence'),
  count: optional(integer).about(
    'the number of pins or machines; changes in quick succession share one entry, which grows'
  ),
  cid: optional(cid).about('set if the entry is about exactly one pin'),
  peer: optional(text).about('a peer ID'),
  alert: optional(choice(alertNames))
})
export type HistoryEntry = Infer<typeof historyEntryJson>

/** The storage use on one day, as last measured on that day. */
export const storageDayJson = object({
  date: text.about({ description: 'in UTC', format: 'date' }),
  used: integer.about('in bytes, without the bin and garbage'),
  capacity: integer.about('the storage limit in bytes, or less if the disk is smaller'),
  pins: integer,
  cluster_used: optional(integer).about("the day's highest total of all servers that responded, in bytes")
})
export type StorageDay = Infer<typeof storageDayJson>

/** A problem that exists now. */
export const activeAlertJson = object({
  name: choice(alertNames),
  peer: optional(text).about('a peer ID; absent if the alert is about pins or repair'),
  since: timeText,
  text
})
export type ActiveAlert = Infer<typeof activeAlertJson>

export const webhookStateJson = object({
  pending: integer.about('events not delivered yet'),
  error: optional(text).about('why the last delivery failed')
})
export type WebhookState = Infer<typeof webhookStateJson>

export const heartbeatStateJson = object({
  last_sent: optional(timeText).about('when the URL last accepted a request, since the peer started'),
  withheld: optional(text).about('why the files are not known to be safe, so that no request is sent'),
  error: optional(text).about('why the last request failed')
})
export type HeartbeatState = Infer<typeof heartbeatStateJson>
