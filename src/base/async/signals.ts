/**
 * Helpers for timeouts and abort signals. Most signals live as long as their component, so the helpers remove their
 * listeners and timers when the work ends. Prefer them to `AbortSignal.any`, whose result a long-lived signal keeps
 * in memory while a listener remains on it, as libraries often leave one. Also prefer them to `AbortSignal.timeout`,
 * which cannot use the injected clock.
 */
import { anySignal } from 'any-signal'
import { raceSignal } from 'race-signal'
import type { AbortOptions, Clock } from '../component.ts'
import { longestTimer, systemClock } from '../component.ts'
import type { ErrorCode } from '../error-codes.ts'

/**
 * `anySignal` combines several signals into one; call its `clear()` to remove the listeners. `raceSignal` settles like
 * the given promise, but rejects if the signal aborts first.
 */
export { anySignal, raceSignal }

/** An operation timed out. The default message matches the Go implementation. */
export class TimeoutError extends Error {
  override name = 'TimeoutError'
  readonly errorCode?: ErrorCode = 'timeout'
  constructor (message = 'context deadline exceeded', options?: ErrorOptions) {
    super(message, options)
  }
}

/**
 * The abort reason that all cancelled timers share. Reusing one error avoids capturing a stack trace on every abort.
 */
const cancelled = new Error('the timer was cancelled')

const systemSleep = systemClock.sleep

/**
 * Calls `listener` when the signal aborts, or immediately if it already has. Returns a function that stops listening.
 */
export function onAbort (signal: AbortSignal | undefined, listener: (reason: unknown) => void): () => void {
  const handler = (): void => {
    listener(signal?.reason)
  }
  if (signal?.aborted === true) handler()
  else signal?.addEventListener('abort', handler, { once: true })
  return () => {
    signal?.removeEventListener('abort', handler)
  }
}

/** Aborts the controller when the signal aborts. Returns a function that unlinks them. */
export const abortWith = (controller: AbortController, signal: AbortSignal | undefined): () => void =>
  onAbort(signal, (reason) => {
    controller.abort(reason)
  })

/** Calls `onTimeout` after `ms`. Returns a function that cancels the timer. */
export function startTimer (clock: Clock, ms: number, onTimeout: () => void): () => void {
  // Use `setTimeout` directly: most timers are cancelled, and `clearTimeout` is cheaper than aborting a signal.
  if (clock.sleep === systemSleep) {
    const timer = setTimeout(onTimeout, Math.min(ms, longestTimer))
    return () => clearTimeout(timer)
  }
  const stopped = new AbortController()
  void clock.sleep(ms, { signal: stopped.signal }).then(() => {
    if (!stopped.signal.aborted) onTimeout()
  }, () => {})
  return () => {
    stopped.abort(cancelled)
  }
}

/**
 * Starts a timer like `startTimer`, and also returns a `restart` function for work that reports progress. After `stop`,
 * `restart` does nothing.
 */
export function restartableTimer (
  clock: Clock,
  ms: number,
  onTimeout: () => void
): readonly [stop: () => void, restart: () => void] {
  let stop: (() => void) | undefined = startTimer(clock, ms, onTimeout)
  return [() => {
    stop?.()
    stop = undefined
  }, () => {
    stop?.()
    stop &&= startTimer(clock, ms, onTimeout)
  }]
}

/** Sleeps for `ms`, or until the signal aborts. Never rejects. */
export async function pauseFor (clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  await clock.sleep(ms, { signal }).catch(() => {})
}

/** Runs `work` with a signal that aborts as soon as any of `signals` does. */
export async function withAnySignal<T> (
  signals: ReadonlyArray<AbortSignal | undefined>,
  work: (signal: AbortSignal) => Promise<T>
): Promise<T> {
  const signal = anySignal([...signals])
  try {
    return await work(signal)
  } finally {
    signal.clear()
  }
}

/**
 * Runs `work` with a signal that aborts with a TimeoutError after `ms`, or when the outer signal aborts. `work` must
 * honor that signal.
 */
export async function withTimeout<T> (
  clock: Clock,
  ms: number,
  { signal: outer }: AbortOptions,
  work: (options: { readonly signal: AbortSignal }, restart: () => void) => Promise<T>
): Promise<T> {
  const limit = new AbortController()
  const unlink = abortWith(limit, outer)
  const [stop, restart] = restartableTimer(clock, ms, () => {
    limit.abort(new TimeoutError())
  })
  try {
    return await work({ signal: limit.signal }, restart)
  } finally {
    stop()
    unlink()
  }
}

/**
 * Like `withTimeout`, but rejects on abort even if `work` ignores the signal. Because `work` may then be abandoned, it
 * must not open anything that needs closing.
 */
export const within: typeof withTimeout = async (clock, ms, outer, work) =>
  await withTimeout(
    clock,
    ms,
    outer,
    async ({ signal }, restart) => await raceSignal(work({ signal }, restart), signal)
  )
