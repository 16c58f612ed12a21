/** Owns the background work of a component, so that the component can cancel it and wait for it when it stops. */
import { type Clock, errorText, every, type Logger, systemClock } from '../component.ts'

export interface TaskGroupComponents {
  /** The clock that schedules the runs of `repeat`. @default systemClock */
  readonly clock?: Clock | undefined
  /** Receives the failures of `spawn` and `repeat`. Without it, they are unhandled rejections. */
  readonly log?: Logger | undefined
}

/** Work that must end soon after the signal aborts. */
type Task<T = unknown> = (options: { readonly signal: AbortSignal }) => T

/** A set of cancellable tasks. A group can be passed as `AbortOptions`. It cannot be restarted after it has stopped. */
export class TaskGroup {
  readonly #controller = new AbortController()
  readonly signal = this.#controller.signal
  readonly #components: TaskGroupComponents
  readonly #level: keyof Logger
  readonly #tasks = new Set<Promise<unknown>>()
  readonly #flights = new Map<unknown, Promise<unknown>>()

  /** `level` is the log level of failures. */
  constructor (components: TaskGroupComponents = {}, level: keyof Logger = 'error') {
    this.#components = components
    this.#level = level
  }

  /** The number of running tasks. */
  get taskCount (): number {
    return this.#tasks.size
  }

  /** Runs a task in the background, unless the group has stopped. Logs a failure as "NAME failed". */
  spawn (name: string, task: Task): void {
    if (!this.signal.aborted) void this.track(this.#attempt(name, task))
  }

  /**
   * Runs a task until the group stops, with a delay of `interval` ms before each run. With `now`, the first run has no
   * delay. Runs never overlap, and continue after a failure.
   */
  repeat (
    name: string,
    interval: number | (() => number),
    task: Task<void | Promise<void>>,
    { now = false } = {}
  ): void {
    this.spawn(name, async ({ signal }) => {
      if (now) await this.#attempt(name, task)
      const onError = (error: unknown): void => this.#report(name, error)
      await every(this.#components.clock ?? systemClock, interval, () => task(this), { signal, onError })
    })
  }

  /** Adds work that is already running to the group, so that `stop` waits for it. The caller must handle its result. */
  track<T> (work: Promise<T>): Promise<T> {
    this.#tasks.add(work)
    return work.finally(() => this.#tasks.delete(work))
  }

  /**
   * Runs a task, unless one with the same key is already running, in which case its promise is returned. All tasks with
   * the same key must have the same result type.
   */
  singleFlight<T> (key: unknown, task: Task<Promise<T>>): Promise<T> {
    const flight = this.#flights.get(key) ?? this.track(task(this).finally(() => this.#flights.delete(key)))
    this.#flights.set(key, flight)
    return flight as Promise<T>
  }

  /** Returns true if a `singleFlight` task with this key is running. */
  isRunning (key: unknown): boolean {
    return this.#flights.has(key)
  }

  /**
   * Aborts the signal without waiting for the tasks. Call `abort` and later `idle`, instead of `stop`, if other
   * shutdown steps must run between the two.
   */
  abort (reason: unknown = new Error('the peer is stopping')): void {
    this.#controller.abort(reason)
  }

  /**
   * Resolves when all tasks have ended, including tasks that start during the wait. Never rejects. A task must not
   * await this method.
   */
  async idle (): Promise<void> {
    while (this.#tasks.size > 0) await Promise.allSettled(this.#tasks)
  }

  async stop (reason?: unknown): Promise<void> {
    this.abort(reason)
    await this.idle()
  }

  async #attempt (name: string, task: Task): Promise<void> {
    try {
      await task(this)
    } catch (error) {
      this.#report(name, error)
    }
  }

  #report (name: string, error: unknown): void {
    if (this.signal.aborted) return
    if (this.#components.log === undefined) throw error
    this.#components.log[this.#level](`${name} failed:`, errorText(error))
  }
}
