/** Turns problems into alerts that begin and end, and records both in the history. */
import type { AbortOptions, Clock, Logger } from '../../base/component.ts'
import { errorText, every, timeSince } from '../../base/component.ts'
import { formatCount } from '../../base/encoding/format-number.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import type { Member } from '../../cluster/types.ts'
import { groupTitle, isLarge, someNames } from './groups.ts'
import type { History, NewEntry } from './history.ts'
import { hasShape } from './records.ts'
import type { ActiveAlert, AlertName } from './types.ts'
import { alertNames } from './types.ts'

/** A problem that a check has found. It becomes an alert if it persists. */
export type Finding = Omit<ActiveAlert, 'since'>

export interface Survey {
  readonly problems: readonly Finding[]
  /** Returns the text that resolves a problem that was not found, or undefined if it may still exist. */
  readonly resolution: (problem: Finding) => string | undefined
}

export interface AlertsComponents {
  readonly survey: (options: AbortOptions) => Promise<Survey>
  readonly history: History
  readonly clock: Clock
  readonly log: Logger
  /** Returns the members. If they are many, the history gets one entry for the machines that share a problem. */
  readonly members?: () => ReadonlyArray<Pick<Member, 'id' | 'name'>>
}

/** The history entry for the beginning or the end of an alert. */
type AlertEvent = NewEntry & { readonly alert: AlertName }
/** Returns false if the event must wait for the next entry of its group. The alert then keeps its phase. */
type Announce = (event: AlertEvent) => boolean

/**
 * - `pending`: the problem is too recent for an alert.
 * - `raised`: the alert is active.
 * - `recovering`: the problem is gone, but the resolution is held back in case it returns.
 * - `resolved`: only the number of recurrences is remembered.
 */
type Phase = 'pending' | 'raised' | 'recovering' | 'resolved'

interface Tracked extends ActiveAlert {
  readonly phase: Phase
  /** When the phase began, in Unix ms. */
  readonly at: number
  /** The number of times that the alert was raised. It is reset after the alert has been resolved for a day. */
  readonly raises: number
}

const recordKey = 'alerts'
/** A problem must last this many intervals, so that a restart of a peer raises no alert. */
const raiseAfter = 4
/** A problem must be gone for this many intervals. The time is quadrupled with each recurrence, up to the maximum. */
const resolveAfter = 2
const maxResolveAfter = 240
/** Intervals after the start in which a peer that seems offline may just not have sent its ping yet. */
const startupIntervals = 4
const quietTime = 24 * 3_600_000
/** The number of resolved alerts whose recurrences are remembered. The other alerts have no limit. */
const maxResolved = 1000
/**
 * In a large cluster, the intervals between two entries about the same problem of machines. Its members ping at
 * different times, so a common failure is noticed over several minutes.
 */
const groupIntervals = 20

const keyOf = ({ name, peer = '' }: Finding): string => `${name} ${peer}`
const isTracked = (value: unknown): value is Tracked =>
  hasShape(value, { since: 'string', text: 'string', phase: 'string', at: 'number', raises: 'number' })
  && alertNames.includes((value as Tracked).name)

const groupOf = ({ kind, alert }: AlertEvent): string => `${kind} ${alert}`

/** Replaces the events of the machines that share a problem with one event. `names` maps peer IDs to peer names. */
const grouped = (events: readonly AlertEvent[], names: ReadonlyMap<string, string>): readonly AlertEvent[] =>
  [...Map.groupBy(events, groupOf).values()].flatMap((group) => {
    const [first, second] = group
    if (first === undefined || second === undefined) return group
    const { kind, alert } = first
    const machines = group.map(({ peer = '' }) => machineName(peer, names.get(peer)))
    const text = kind === 'alert:raised'
      ? `${groupTitle(alert, machines)}. For the next steps, run "pinswarm status"`
      : `The alert "${alert}" has ended for ${formatCount(machines.length)} machines: ${someNames(machines)}`
    return { kind, alert, count: group.length, text }
  })

export class Alerts {
  readonly #components: AlertsComponents
  readonly #interval: number
  /** When each group of events was last recorded, in Unix ms. */
  readonly #announcedAt = new Map<string, number>()

  /** `interval` is the time between surveys in ms, usually the ping interval. */
  constructor (components: AlertsComponents, interval: number) {
    this.#components = components
    this.#interval = interval
  }

  /** Returns the alerts whose problem exists now, oldest first. */
  active (): readonly ActiveAlert[] {
    return this.#tracked().filter(({ phase }) => phase === 'raised')
      .map(({ name, peer, since, text }) => ({ name, peer, since, text }))
      .sort((one, other) => Date.parse(one.since) - Date.parse(other.since))
  }

  /** Runs until the signal aborts. */
  async run (signal: AbortSignal): Promise<void> {
    const { survey, clock, log } = this.#components
    let rounds = 0
    await every(clock, this.#interval, async (options) => {
      if (++rounds >= startupIntervals) this.#update(await survey(options))
    }, { signal, onError: (error) => log.warn('failed to check for problems:', errorText(error)) })
  }

  #tracked (): readonly Tracked[] {
    const stored = this.#components.history.get(recordKey)
    return Array.isArray(stored) ? stored.filter(isTracked) : []
  }

  #update ({ problems, resolution }: Survey): void {
    const { history, clock, members } = this.#components
    const all = members?.() ?? []
    const names = isLarge(all.length) ? new Map(all.map(({ id, name }) => [id.toString(), name])) : undefined
    const before = new Map(this.#tracked().map((alert) => [keyOf(alert), alert]))
    const found = new Map(problems.map((problem) => [keyOf(problem), problem]))
    const events: AlertEvent[] = []
    const announce: Announce = (event) => {
      const last = this.#announcedAt.get(groupOf(event))
      const isHeldBack = names !== undefined && event.peer !== undefined && last !== undefined
        && timeSince(clock, last) < groupIntervals * this.#interval
      if (!isHeldBack) events.push(event)
      return !isHeldBack
    }
    const next = [
      ...Array.from(before, ([key, alert]) => {
        const problem = found.get(key)
        return problem === undefined
          ? this.#absent(alert, resolution(alert), announce)
          : this.#present(problem, alert, announce)
      }),
      ...problems.filter((problem) => !before.has(keyOf(problem))).map((problem) => this.#pending(problem))
    ].filter((alert) => alert !== undefined)
    const forgotten = new Set(next.filter(({ phase }) => phase === 'resolved').slice(0, -maxResolved))
    history.set(recordKey, next.filter((alert) => !forgotten.has(alert)))
    for (const event of names === undefined ? events : grouped(events, names)) this.#record(event)
  }

  #record (event: AlertEvent): void {
    const { history, clock, log } = this.#components
    this.#announcedAt.set(groupOf(event), clock.now())
    history.add(event)
    if (event.kind === 'alert:raised') log.warn('alert:', event.text)
    else log.info('alert resolved:', event.text)
  }

  #pending (problem: Finding, raises = 0): Tracked {
    const at = this.#components.clock.now()
    return { ...problem, since: new Date(at).toISOString(), phase: 'pending', at, raises }
  }

  #present (problem: Finding, alert: Tracked, announce: Announce): Tracked {
    const { clock } = this.#components
    if (alert.phase === 'resolved') return this.#pending(problem, alert.raises)
    if (alert.phase !== 'pending') return { ...alert, ...problem, phase: 'raised' }
    if (timeSince(clock, alert.at) < raiseAfter * this.#interval) return alert
    const { name, peer, text } = problem
    if (!announce({ kind: 'alert:raised', alert: name, peer, text })) return alert
    return { ...alert, text, phase: 'raised', at: clock.now(), raises: alert.raises + 1 }
  }

  #absent (alert: Tracked, resolution: string | undefined, announce: Announce): Tracked | undefined {
    const { clock } = this.#components
    const { name, peer, phase, raises } = alert
    const [at, elapsed] = [clock.now(), timeSince(clock, alert.at)]
    const resolved = { ...alert, text: '', phase: 'resolved', at } as const
    if (phase === 'pending') return raises === 0 ? undefined : resolved
    if (phase === 'resolved') return elapsed < quietTime ? alert : undefined
    if (resolution === undefined) return phase === 'raised' ? alert : { ...alert, at }
    if (phase === 'raised') return { ...alert, phase: 'recovering', at }
    if (elapsed < Math.min(resolveAfter * 4 ** (raises - 1), maxResolveAfter) * this.#interval) return alert
    return announce({ kind: 'alert:resolved', alert: name, peer, text: resolution }) ? resolved : alert
  }
}
