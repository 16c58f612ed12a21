/**
 * Detects that this peer lacks changes of the pinset that other servers have applied. In a busy cluster, every peer
 * lacks the latest changes, so a direct comparison would always show lag. Instead, the watch takes each server's
 * position (the changes that it has applied) as a goal, and measures how long this peer takes to reach that goal.
 */
import { TaskGroup } from '../../../base/async/task-group.ts'
import { type AbortOptions, errorText, monotonicTime, type Startable } from '../../../base/component.ts'
import { StoreError } from '../../../base/store/errors.ts'
import type { PeerContext } from '../../../cluster/components.ts'
import { isSynchronized, type Lag, type LagCause } from '../../../model/log-progress.ts'
import { type PositionComponents, Positions, type ServerPosition } from './positions.ts'

export interface LagWatchComponents extends PositionComponents, Pick<PeerContext, 'options' | 'freshness' | 'log'> {
  /** Called when the state or the cause of the lag has changed. */
  readonly onLagChange?: ((options: AbortOptions) => Promise<void>) | undefined
}

interface Goal {
  readonly position: ServerPosition
  readonly since: number
  /**
   * True if this peer counts as lagging until it reaches this goal. It is set when this peer has just started, or took
   * too long to reach the previous goal.
   */
  readonly isDoubtful: boolean
}

/** How long a peer may take to apply a change before it counts as lagging, in ms. Independent of the grace period. */
const allowedLag = 60_000
/** The intervals between checks, in ms. The short one applies after the start, and while this peer lags. */
const [shortInterval, longInterval] = [1000, 15_000]

const causeOf = (failure: Error): LagCause =>
  failure instanceof StoreError && failure.reason === 'full' ? 'disk_full' : 'write_failed'

export class LagWatch implements Startable {
  readonly #positions: Positions
  readonly #components: LagWatchComponents
  readonly #tasks: TaskGroup
  /** The goal for each server, by peer ID: the server's oldest position that this peer has not reached yet. */
  #goals = new Map<string, Goal>()
  #progress = { value: '', at: 0 }
  #hasReachedAny = false
  #fetchedAt = -Infinity
  #unlisten: (() => void) | undefined

  constructor (components: LagWatchComponents) {
    this.#components = components
    this.#tasks = new TaskGroup(components)
    this.#positions = new Positions(components)
  }

  /** The result of the last check. Undefined if this peer keeps up. */
  get lag (): Lag | undefined {
    return this.#components.freshness.lag
  }

  /** True if this peer has reached the position of another server, and does not lag. */
  get hasCaughtUp (): boolean {
    return this.#hasReachedAny && this.lag === undefined
  }

  async start (): Promise<void> {
    const { clock, options } = this.#components
    const startedAt = monotonicTime(clock)
    const interval = (): number => {
      const isStarting = !this.#hasReachedAny && monotonicTime(clock) - startedAt < allowedLag
      return Math.min(options.monitorPingInterval, isStarting || this.lag !== undefined ? shortInterval : longInterval)
    }
    this.#unlisten = this.#positions.listen()
    this.#tasks.repeat('comparing the pinset with those of other servers', interval, async () => await this.check())
  }

  async stop (): Promise<void> {
    this.#unlisten?.()
    await this.#tasks.stop()
  }

  /** Updates `lag`. */
  async check (): Promise<void> {
    await this.#tasks.singleFlight('check', async (options) => {
      const failure = await this.#components.consensus.writeFailure?.()
      await this.#updateGoals(failure !== undefined, options)
      this.#setLag(this.#lagOf(failure), failure)
    })
  }

  async #updateGoals (cannotWrite: boolean, options: AbortOptions): Promise<void> {
    const positions = this.#positions
    const now = monotonicTime(this.#components.clock)
    const [isFirst, mayFetch] = [!this.#hasReachedAny, now - this.#fetchedAt >= longInterval]
    // The goal for a server that has left is normally dropped, because that server's changes may be lost for good.
    // While this peer cannot write, keep such goals: it could not store the changes even if they were available.
    const former = cannotWrite ? Array.from(this.#goals.values(), ({ position }) => position) : []
    const latest = new Map([...former, ...positions.ofServers(cannotWrite)].map((each) => [each.peer.toString(), each]))
    const goals = new Map<string, Goal>()
    for (const [id, position] of latest) {
      const goal = this.#goals.get(id)
      if (await positions.hasReached(position, options)) this.#hasReachedAny = true
      else if (goal === undefined) goals.set(id, { position, since: now, isDoubtful: isFirst })
      else if (await positions.hasReached(goal.position, options)) {
        this.#hasReachedAny = true
        goals.set(id, { position, since: now, isDoubtful: now - goal.since >= allowedLag })
      } else {
        goals.set(id, goal)
        if (!mayFetch) continue
        this.#fetchedAt = now
        positions.fetch(position)
      }
    }
    this.#goals = goals
  }

  #lagOf (failure: Error | undefined): Lag | undefined {
    const { clock, consensus } = this.#components
    const [now, value] = [monotonicTime(clock), this.#positions.progress()]
    const hasProgressed = value !== this.#progress.value
    if (hasProgressed) this.#progress = { value, at: now }
    const goals = [...this.#goals.values()]
    const isOverdue = goals.some(({ since }) => now - since >= allowedLag)
    const progress = consensus.progress()
    // A write failure counts as lag if there are changes to apply. Goals alone do not show that: the only voter of a
    // Raft cluster has no goals, but may have committed entries that it cannot apply. So check the local progress too.
    const isBlocked = failure !== undefined && (goals.length > 0 || !isSynchronized(progress))
    if (!isOverdue && !isBlocked && !goals.some(({ isDoubtful }) => isDoubtful)) return undefined
    return {
      state: isOverdue && now - this.#progress.at >= allowedLag ? 'behind' : 'catching_up',
      missing: goals.reduce((most, { position }) => Math.max(most, position.applied - progress.synced), 1),
      // Keep the previous cause until this peer makes progress: a small write may succeed while larger ones still fail.
      cause: failure === undefined ? hasProgressed ? undefined : this.lag?.cause : causeOf(failure)
    }
  }

  #setLag (lag: Lag | undefined, failure: Error | undefined): void {
    const { freshness, log, onLagChange } = this.#components
    const before = freshness.lag
    freshness.reportLag(lag)
    if (lag?.state === before?.state && lag?.cause === before?.cause) return
    if (lag?.state === 'behind') {
      const cause = failure === undefined ? 'they do not arrive' : errorText(failure)
      log.warn('this peer has applied none of the changes of other servers for a minute:', cause)
    } else if (before?.state === 'behind') log.info('this peer is no longer behind the other online servers')
    if (onLagChange !== undefined) this.#tasks.spawn('announcing the lag', onLagChange)
  }
}
