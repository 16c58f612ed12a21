/**
 * Time limits and abort signals. These helpers remove their listeners and timers when the work ends, because most
 * signals live as long as their component. Use them instead of `AbortSignal.any`, which leaks about 2 KB on such a
 * signal in Node 22 (nodejs/node#54614). `AbortSignal.timeout` cannot use the injected clock.
 */
import { anySignal } from 'any-signal'
import { raceSignal } from 'race-signal'
import type { AbortOptions, Clock } from '../component.ts'

/**
 * `anySignal` combines signals until its `clear()` is called. `raceSignal` gives the result of a promise, or rejects if
 * the signal fires first.
 */
export { anySignal, raceSignal }

/** The time for some work is over. The text is the one Go gives. */
export class TimeoutError extends Error {
  override name = 'TimeoutError'
  constructor () {
    super('context deadline exceeded')
  }
}

/** Ends a wait that nobody needs any more. One for all: each error, and each abort without one, costs a stack. */
const over = new Error('the work has ended')

/** Calls `listener` when the signal fires, at once where it has fired. Returns the way to stop listening. */
export function onAbort (signal: AbortSignal | undefined, listener: (reason: unknown) => void): () => void {
  const hear = (): void => {
    listener(signal?.reason)
  }
  if (signal?.aborted === true) hear()
  else signal?.addEventListener('abort', hear, { once: true })
  return () => {
    signal?.removeEventListener('abort', hear)
  }
}

/** Aborts the controller with the signal. Returns the way to part them again. */
export const abortWith = (controller: AbortController, signal: AbortSignal | undefined): () => void =>
  onAbort(signal, (reason) => {
    controller.abort(reason)
  })

/** Calls `ring` after `ms`. Returns the way to prevent that. */
export function alarm (clock: Clock, ms: number, ring: () => void): () => void {
  const stopped = new AbortController()
  void clock.sleep(ms, { signal: stopped.signal }).then(() => {
    if (!stopped.signal.aborted) ring()
  }, () => {})
  return () => {
    stopped.abort(over)
  }
}

/** A pause that the signal ends early; never rejects. */
export async function pauseFor (clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  await clock.sleep(ms, { signal }).catch(() => {})
}

/** Runs `work` with a signal that fires with the first of these. */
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
 * Runs `work` with a signal that fires after `ms`, with a TimeoutError as its reason, or with the outer signal. The
 * work itself has to end then.
 */
export async function withTimeout<T> (
  clock: Clock,
  ms: number,
  { signal: outer }: AbortOptions,
  work: (options: { readonly signal: AbortSignal }) => Promise<T>
): Promise<T> {
  const limit = new AbortController()
  const part = abortWith(limit, outer)
  const stop = alarm(clock, ms, () => {
    limit.abort(new TimeoutError())
  })
  try {
    return await work({ signal: limit.signal })
  } finally {
    stop()
    part()
  }
}

/** The same for work that may not end with its signal: it is left at once. What it opens must not need to be closed. */
export const within: typeof withTimeout = async (clock, ms, outer, work) =>
  await withTimeout(clock, ms, outer, async ({ signal }) => await raceSignal(work({ signal }), signal))
