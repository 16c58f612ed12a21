/** Describes the portable servers that are away. The files that wait for them are never called safe. */
import { machineName } from '../../cluster/members/machine-name.ts'
import { moment, type TimeFormat } from '../../features/alerts/machines.ts'
import type { AbsentPeer, Inventory } from '../../features/repair/inventory/report.ts'
import { files, machinesAre, type Noun } from './phrases.ts'

/** Lists the absent servers that have this excuse. */
export const absentOf = (inventory: Inventory | undefined, excuse: AbsentPeer['excuse']): readonly AbsentPeer[] =>
  inventory?.absent?.filter((peer) => peer.excuse === excuse) ?? []

/** Returns a clause such as `laptop has been away since 18:49`. `state` is the word after the verb. */
export function absenceText (peers: readonly AbsentPeer[], state: string, formatTime: TimeFormat = moment): string {
  const names = peers.map(({ id, peername }) => machineName(id, peername))
  const seen = peers[0]?.last_seen ?? null
  return peers.length > 1 || seen === null
    ? `${machinesAre(names)} ${state}`
    : `${names.join()} has been ${state} since ${formatTime(Date.parse(seen))}`
}

/** Returns a clause such as `2 items wait for it`. */
export function waitingText (inventory: Inventory, noun: Noun): string {
  const count = inventory.waiting?.files ?? 0
  const subject = count === 0 ? `no ${noun} waits` : files(count, 'waits', 'wait', noun)
  return `${subject} for ${absentOf(inventory, 'away').length > 1 ? 'them' : 'it'}`
}

/** Returns one sentence about the portable servers that are away, or undefined if none is. */
export function awayNote (inventory: Inventory, noun: Noun, formatTime?: TimeFormat): string | undefined {
  const away = absentOf(inventory, 'away')
  if (away.length === 0) return undefined
  // A file that has not been checked yet may be waiting.
  const isKnown = inventory.waiting !== undefined || inventory.states.unknown.files === 0
  return `${absenceText(away, 'away', formatTime)}${isKnown ? `, and ${waitingText(inventory, noun)}` : ''}.`
}

/** Says when the first of these absences raises an alert. */
export const deadlineNote = (peers: readonly AbsentPeer[], formatTime: TimeFormat = moment): string =>
  `The absence raises no alert before ${formatTime(Math.min(...peers.map(({ until }) => Date.parse(until))))}.`
