/** Basics shared by all modules: lifecycle, cancellation, time and logging. */

/** A component that is started once and stopped once. `stop` is idempotent. */
export interface Startable {
  start: (options?: AbortOptions) => Promise<void>
  stop: () => Promise<void>
}

export interface AbortOptions {
  /** Aborts the operation, which then rejects with the signal's reason. */
  signal?: AbortSignal | undefined
}

/** The logger of one component. Extra arguments are appended to the message, so they must never contain secrets. */
export interface Logger {
  debug: (message: string, ...values: unknown[]) => void
  info: (message: string, ...values: unknown[]) => void
  warn: (message: string, ...values: unknown[]) => void
  error: (message: string, ...values: unknown[]) => void
}

/** Creates a logger for each component, named by its facility (cluster, crdt, pintracker…). */
export interface ComponentLogger {
  forComponent: (facility: string) => Logger
}

/** The peer's time source. Tests inject their own. */
export interface Clock {
  /** Unix time, in ms. */
  now: () => number
  /** Returns a monotonic time in ms, which never jumps. Use it only to measure durations. @default `now` */
  monotonic?: (() => number) | undefined
  /** Resolves after `ms`. Rejects with the signal's reason if it aborts first. */
  sleep: (ms: number, options?: AbortOptions) => Promise<void>
}

/**
 * Returns the absolute difference in ms between now and `then`. If the clock is set back, a timeout based on this value
 * expires early rather than hanging.
 */
export const timeSince = (clock: Pick<Clock, 'now'>, then: number): number => Math.abs(clock.now() - then)

/** Returns a time in ms for measuring durations, which setting the system clock does not affect. */
export const monotonicTime = (clock: Pick<Clock, 'now' | 'monotonic'>): number => clock.monotonic?.() ?? clock.now()

/** The maximum timer delay, in ms. A timer with a longer delay fires immediately. */
export const longestTimer = 2 ** 31 - 1

export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  sleep: async (ms, { signal } = {}) => {
    signal?.throwIfAborted()
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const timer = setTimeout(resolve, Math.min(ms, longestTimer))
    const onAbort = (): void => {
      clearTimeout(timer)
      reject(signal?.reason as Error)
    }
    signal?.addEventListener('abort', onAbort, { once: true })
    try {
      await promise
    } finally {
      signal?.removeEventListener('abort', onAbort)
    }
  }
}

const noop = (): void => {}
const silent: Logger = { debug: noop, info: noop, warn: noop, error: noop }
export const silentLogger: ComponentLogger = { forComponent: () => silent }

/** Starts the components in order. If one fails, stops the started ones in reverse order and rethrows. */
export async function startAll (components: readonly Startable[], options?: AbortOptions): Promise<void> {
  const started: Startable[] = []
  for (const component of components) {
    try {
      await component.start(options)
      started.push(component)
    } catch (error) {
      await stopAll([...started, component]).catch(noop)
      throw error
    }
  }
}

/** Stops the components in reverse order, continuing after failures. */
export async function stopAll (components: readonly Startable[]): Promise<void> {
  const failures: unknown[] = []
  for (const component of components.toReversed()) {
    try {
      await component.stop()
    } catch (error) {
      failures.push(error)
    }
  }
  if (failures.length > 0) throw new AggregateError(failures, 'peer did not stop cleanly')
}

/**
 * Returns a message for any thrown value. The message is never empty, even for the AggregateError without a message
 * that Node.js throws when all addresses of a host are unreachable.
 */
export function errorText (error: unknown): string {
  if (typeof error !== 'object' || error === null) return String(error) || 'unknown error'
  if (!(error instanceof Error)) return objectText(error)
  if (error.message !== '') return error.message
  if (error instanceof AggregateError && error.errors.length > 0) {
    return [...new Set(error.errors.map(errorText))].join('; ')
  }
  return error.name === 'Error' ? 'unknown error' : error.name
}

/**
 * The fields from which the error message of a thrown object is built. The object may be an event, because WebRTC
 * and IndexedDB report failures as events.
 */
interface Thrown {
  readonly message?: unknown
  readonly error?: unknown
  readonly type?: unknown
  readonly target?: { readonly error?: unknown } | null
}

function objectText ({ message, type, target, error = target?.error }: Thrown): string {
  if (typeof message === 'string' && message !== '') return message
  if (error instanceof Error) return errorText(error)
  return typeof type === 'string' ? `unexpected ${type} event` : 'unknown error'
}

export interface EveryOptions {
  /** Stops the loop when it aborts. The promise returned by `every` then resolves. */
  readonly signal: AbortSignal
  /** Called when a run fails. The loop continues. */
  readonly onError: (error: unknown) => void
}

/**
 * Runs `task` repeatedly until the signal aborts, waiting before each run. `wait` is the delay in ms, or a function
 * that returns the delay. Runs never overlap.
 */
export async function every (
  clock: Clock,
  wait: number | (() => number),
  task: (options: AbortOptions) => void | Promise<void>,
  { signal, onError }: EveryOptions
): Promise<void> {
  const stopped = (): boolean => signal.aborted
  while (!stopped()) {
    try {
      await clock.sleep(typeof wait === 'number' ? wait : wait(), { signal })
    } catch {
      return
    }
    try {
      await task({ signal })
    } catch (error) {
      if (!stopped()) onError(error)
    }
  }
}

export const asError = (reason: unknown): Error => reason instanceof Error ? reason : new Error(errorText(reason))
