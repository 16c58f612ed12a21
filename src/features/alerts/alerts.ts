/** Turns problems into alerts that begin and end, and records both in the history. */
import type { AbortOptions, Clock, Logger } from '../../base/component.ts'
import { errorText, every, timeSince } from '../../base/component.ts'
import type { History } from './history.ts'
import { hasShape } from './records.ts'
import type { ActiveAlert } from './types.ts'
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
}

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
const maxTracked = 1000

const keyOf = ({ name, peer = '' }: Finding): string => `${name} ${peer}`
const isTracked = (value: unknown): value is Tracked =>
  hasShape(value, { since: 'string', text: 'string', phase: 'string', at: 'number', raises: 'number' })
  && alertNames.includes((value as Tracked).name)

export class Alerts {
  readonly #components: AlertsComponents
  readonly #interval: number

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
    const before = new Map(this.#tracked().map((alert) => [keyOf(alert), alert]))
    const found = new Map(problems.map((problem) => [keyOf(problem), problem]))
    // The limit does not apply to alerts about pins, so that a flood of failing peers cannot hide them.
    const fresh = problems.filter((problem) => !before.has(keyOf(problem)))
      .filter(({ peer }, index) => peer === undefined || before.size + index < maxTracked)
    const next = [
      ...Array.from(before, ([key, alert]) => {
        const problem = found.get(key)
        return problem === undefined ? this.#absent(alert, resolution(alert)) : this.#present(problem, alert)
      }),
      ...fresh.map((problem) => this.#present(problem))
    ]
    this.#components.history.set(recordKey, next.filter((alert) => alert !== undefined))
  }

  #present (problem: Finding, alert?: Tracked): Tracked {
    const { history, clock, log } = this.#components
    const at = clock.now()
    if (alert === undefined || alert.phase === 'resolved') {
      return { ...problem, since: new Date(at).toISOString(), phase: 'pending', at, raises: alert?.raises ?? 0 }
    }
    if (alert.phase !== 'pending') return { ...alert, ...problem, phase: 'raised' }
    if (timeSince(clock, alert.at) < raiseAfter * this.#interval) return alert
    const { name, peer, text } = problem
    history.add({ kind: 'alert:raised', alert: name, peer, text })
    log.warn('alert:', text)
    return { ...alert, text, phase: 'raised', at, raises: alert.raises + 1 }
  }

  #absent (alert: Tracked, resolution: string | undefined): Tracked | undefined {
    const { history, clock, log } = this.#components
    const { name, peer, phase, raises } = alert
    const [at, elapsed] = [clock.now(), timeSince(clock, alert.at)]
    if (phase === 'pending') return raises === 0 ? undefined : { ...alert, phase: 'resolved', at }
    if (phase === 'resolved') return elapsed < quietTime ? alert : undefined
    if (resolution === undefined) return phase === 'raised' ? alert : { ...alert, at }
    if (phase === 'raised') return { ...alert, phase: 'recovering', at }
    if (elapsed < Math.min(resolveAfter * 4 ** (raises - 1), maxResolveAfter) * this.#interval) return alert
    history.add({ kind: 'alert:resolved', alert: name, peer, text: resolution })
    log.info('alert resolved:', resolution)
    return { ...alert, phase: 'resolved', at }
  }
}
