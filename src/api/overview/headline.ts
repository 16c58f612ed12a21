/** Answers "are my files safe?" in one sentence. Only a current inventory without doubts may say "safe". */
import { errorText } from '../../base/component.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import { offlineText, type TimeFormat } from '../../features/alerts/machines.ts'
import type { FileTotal, Inventory, InventoryPeer } from '../../features/repair/inventory/report.ts'
import { hasStatus } from '../errors.ts'
import { absenceText, absentOf, awayNote, deadlineNote, waitingText } from './absence.ts'
import { formatCount, plural } from './format.ts'
import type { Machine } from './machines.ts'
import { files, filesWithSize, machinesAre, type Noun, unsteadyText } from './phrases.ts'

export interface Headline {
  readonly tone: 'good' | 'busy' | 'bad' | 'idle'
  readonly sentence: string
  /** The clause that follows the sentence after a colon. */
  readonly cause?: string | undefined
  /** The form for the header of the other pages. */
  readonly short: string
  readonly notes: readonly string[]
  /** The filter of the file list that shows the files in question. */
  readonly filter?: 'at-risk' | 'unavailable' | 'unknown' | 'pending' | 'one-copy' | 'waiting' | undefined
  /** True if it describes a normal absence. */
  readonly isAbsence?: boolean
  /** True if the remedy is to add a machine. */
  readonly needsMachine?: boolean
}

/** Adds a problem that the inventory does not know. The headline then no longer looks good. */
export const withCaveat = (headline: Headline, short: string): Headline =>
  headline.tone === 'good'
    ? { ...headline, tone: 'busy', sentence: `${headline.sentence}, but ${short}`, short }
    : { ...headline, notes: [...headline.notes, `${short}.`] }

/** `outdated`: the peer has not responded recently, so the last inventory proves nothing. */
export type Knowledge =
  | { readonly kind: 'loading' | 'unsupported' | 'outdated' }
  | { readonly kind: 'failed', readonly error: unknown }
  | { readonly kind: 'loaded', readonly inventory: Inventory }

const unknown = (note: string): Headline => ({
  tone: 'idle',
  sentence: 'The state of your files is unknown',
  short: 'State of files unknown',
  notes: [note]
})

/** Returns a phrase such as `Another item has` or `Another 2 items have`. */
const another = (count: number, one: string, many: string, noun: Noun): string =>
  `Another ${count === 1 ? `${noun} ${one}` : files(count, one, many, noun)}`

/** Returns a clause such as `a has been offline since 18:49` about the peers that lack copies. */
function causeOf (
  peers: readonly InventoryPeer[],
  state: 'unavailable' | 'at_risk',
  formatTime?: TimeFormat
): string | undefined {
  const namesOf = (some: readonly InventoryPeer[]): string =>
    machinesAre(some.map(({ id, peername }) => machineName(id, peername)))
  const offline = peers.filter(({ problem }) => problem === 'offline')
  const [first] = offline
  if (first !== undefined && offline.length === 1) {
    const lastSeen = first.last_seen === null ? undefined : Date.parse(first.last_seen)
    return offlineText({ name: machineName(first.id, first.peername), lastSeen, isMember: !first.removed }, formatTime)
  }
  if (offline.length > 0) return `${namesOf(offline)} offline`
  const unresponsive = peers.filter(({ problem }) => problem === 'unresponsive')
  if (unresponsive.length > 0) {
    return `${namesOf(unresponsive)} ${
      unresponsive.every((peer) => peer.storage_failed) ? 'without working storage' : 'not responding'
    }`
  }
  // A holder cannot fetch content that nobody has, which is not its fault.
  const failing = peers.filter(({ failed, full = 0 }) => (state === 'at_risk' ? failed : full) > 0)
  if (failing.length === 0) return undefined
  return `${namesOf(failing)} ${
    failing.every(({ failed, full }) => failed === full) ? 'out of space' : 'failing to store files'
  }`
}

/** Counts the files that wait for a portable server that is away. */
const waitingOf = (inventory: Inventory): number =>
  absentOf(inventory, 'away').length === 0 ? 0 : inventory.waiting?.files ?? 0

function absenceOf (inventory: Inventory, noun: Noun, formatTime?: TimeFormat): Headline | undefined {
  const [away, waiting, safe] = [absentOf(inventory, 'away'), waitingOf(inventory), inventory.states.safe.files]
  if (waiting === 0) return undefined
  return {
    tone: 'idle',
    sentence: absenceText(away, 'away', formatTime),
    cause: waitingText(inventory, noun),
    short: `${machinesAre(away.map(({ id, peername }) => machineName(id, peername)))} away`,
    notes: [
      `${waiting === 1 ? `That ${noun}` : 'Each'} has a reachable copy, but fewer copies than its minimum.`,
      ...safe > 0 ? [`${another(safe, 'has', 'have', noun)} enough copies.`] : [],
      deadlineNote(away, formatTime)
    ],
    filter: 'waiting',
    isAbsence: true
  }
}

function dangerOf (inventory: Inventory, noun: Noun, formatTime?: TimeFormat): Headline | undefined {
  const { states, peers } = inventory
  const [unavailable, atRisk] = [states.unavailable.files, states.at_risk.files - waitingOf(inventory)]
  if (unavailable > 0) {
    const short = `${files(unavailable, 'has', 'have', noun)} no reachable copy`
    return {
      tone: 'bad',
      sentence: short,
      cause: causeOf(peers.filter((peer) => peer.unavailable.files > 0), 'unavailable', formatTime),
      short,
      notes: atRisk > 0 ? [`${another(atRisk, 'has', 'have', noun)} too few copies.`] : [],
      filter: 'unavailable'
    }
  }
  if (atRisk === 0) return undefined
  const short = `${files(atRisk, 'has', 'have', noun)} too few copies`
  const cause = causeOf(peers.filter((peer) => peer.at_risk.files > 0), 'at_risk', formatTime)
  return {
    tone: 'busy',
    sentence: short,
    cause,
    short,
    notes: ['Each still has a reachable copy.'],
    filter: 'at-risk'
  }
}

/** Describes what an untrusted follower holds, which is all that it can know. */
function holdingsOf ({ source, peers }: Inventory, noun: Noun): Headline {
  const { held = { files: 0, bytes: 0 } } = peers.find(({ id }) => id === source) ?? {}
  return {
    tone: 'idle',
    sentence: `This machine holds ${filesWithSize(held, noun)}`,
    short: `Holds ${plural(held.files, noun)}`,
    notes: ["Only the operator's servers can check whether the files have enough copies."]
  }
}

function doubtOf (inventory: Inventory, noun: Noun): Headline | undefined {
  const { states, peers, caveats } = inventory
  if (caveats.includes('behind')) {
    return unknown('This report comes from a machine that lacks recent changes. Check another machine.')
  }
  if (caveats.includes('pinset_lost')) {
    return unknown(
      'The list of files has lost changes, so it may lack stored files. For the remedy, run “pinswarm health replication”.'
    )
  }
  if (caveats.includes('syncing')) {
    const note = 'Their state is unknown until the list is complete.'
    const hints = peers.some(({ problem }) => problem === 'offline')
      ? ['If only an offline machine has the rest, “pinswarm health sync” shows the remedy.']
      : []
    return { tone: 'idle', sentence: 'Receiving the list of files…', short: 'Syncing…', notes: [note, ...hints] }
  }
  if (inventory.untrusted === true && inventory.files > 0) return holdingsOf(inventory, noun)
  if (states.unknown.files > 0) {
    const short = `${plural(states.unknown.files, noun)} could not be checked`
    const names = peers.filter(({ problem }) => problem === 'unverified').map((peer) =>
      machineName(peer.id, peer.peername)
    )
    const notes = names.length === 0 ? [] : [`${machinesAre(names)} not reporting to this machine.`]
    return { tone: 'idle', sentence: short, short, notes, filter: 'unknown' }
  }
  if (states.pending.files === 0) return undefined
  const short = `${files(states.pending.files, 'is', 'are', noun)} being copied`
  const notes = states.safe.files > 0
    ? [`The other ${files(states.safe.files, 'has', 'have', noun)} enough copies.`]
    : []
  return { tone: 'busy', sentence: short, short, notes, filter: 'pending' }
}

/** Describes an inventory in which every file has its minimum. A file on only one computer is not called safe. */
function safetyOf (
  {
    files: count,
    bytes,
    single_copy: single,
    single_host: local = { files: 0, bytes: 0 },
    safe_copies: copies = [],
    unsized,
    peers
  }: Inventory,
  noun: Noun
): Headline {
  if (count === 0) return { tone: 'idle', sentence: 'No files yet', short: 'No files yet', notes: [] }
  const notes = unsized > 0 && bytes > 0 ? [`The size of ${plural(unsized, noun)} is unknown.`] : []
  if (single === count) {
    return {
      tone: 'busy',
      sentence: `${filesWithSize({ files: count, bytes }, noun)} ${count === 1 ? 'has' : 'have'} only one copy`,
      short: `${files(count, 'has', 'have', noun)} one copy`,
      notes: ['A file with one copy is lost if its disk fails.', ...notes],
      filter: 'one-copy'
    }
  }
  const rangeFor = (total: FileTotal): string => `${copies.join(' to ')} copies${total.files === 1 ? '' : ' each'}`
  if (single > 0) notes.unshift(`${another(single, 'is', 'are', noun)} set to keep only one copy.`)
  if (single + local.files === count) {
    return {
      tone: 'busy',
      sentence: `${filesWithSize(local, noun)} ${local.files === 1 ? 'has' : 'have'} ${
        rangeFor(local)
      }, but all on one computer`,
      short: `${files(local.files, 'is', 'are', noun)} on one computer`,
      notes: ['If that computer fails, all of these copies are lost. Add a machine on another computer.', ...notes],
      needsMachine: true
    }
  }
  const safe = {
    files: count - single - local.files,
    bytes: peers.reduce((left, peer) => left - peer.only_copy.bytes, bytes - local.bytes)
  }
  const range = copies.length === 0 ? '' : `, with ${rangeFor(safe)}`
  return {
    tone: 'good',
    sentence: `${filesWithSize(safe, noun)} ${safe.files === 1 ? 'is' : 'are'} safe${range}`,
    short: safe.files === count
      ? `${files(count, 'is', 'are', noun)} safe`
      : `${formatCount(safe.files)} of ${plural(count, noun)} safe`,
    notes: [
      ...local.files > 0 ? [`${another(local.files, 'has', 'have', noun)} all copies on one computer.`] : [],
      ...notes
    ]
  }
}

const checking: Headline = { tone: 'idle', sentence: 'Checking your files…', short: 'Checking files…', notes: [] }

/** Returns true if a machine is offline, but the inventory is older and still counts its copies. */
const isStale = (machines: readonly Machine[]): boolean =>
  machines.some(({ state, holdings }) => state === 'offline' && holdings?.problem === null && holdings.files > 0)

export interface HeadlineOptions {
  /** Formats the error of a failed check. @default the message of the error */
  readonly describe?: (error: unknown) => string
  /** The word that the headline uses for pins. @default 'item' */
  readonly noun?: Noun
  /** @default the format of the locale */
  readonly formatTime?: TimeFormat
}

export function headlineOf (
  knowledge: Knowledge,
  machines: readonly Machine[] = [],
  { describe = errorText, noun = 'item', formatTime }: HeadlineOptions = {}
): Headline {
  switch (knowledge.kind) {
    case 'loading':
      return checking
    case 'unsupported':
      return unknown('This machine cannot count copies. Use one that runs a newer pinswarm.')
    case 'outdated':
      return unknown('No machine has responded recently.')
    case 'failed':
      return unknown(
        hasStatus(knowledge.error, 503)
          ? 'No machine that can count copies is reachable.'
          : `The check failed: ${describe(knowledge.error)}.`
      )
    case 'loaded': {
      const { inventory } = knowledge
      const headline = dangerOf(inventory, noun, formatTime) ?? doubtOf(inventory, noun)
        ?? absenceOf(inventory, noun, formatTime) ?? (isStale(machines) ? checking : safetyOf(inventory, noun))
      const away = headline.isAbsence === true ? undefined : awayNote(inventory, noun, formatTime)
      const count = inventory.without_steady_holder?.files ?? 0
      const notes = [...away === undefined ? [] : [away], ...count === 0 ? [] : [unsteadyText(count, noun)]]
      return { ...headline, notes: [...headline.notes, ...notes] }
    }
  }
}
