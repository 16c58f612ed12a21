/** Runs many calls against one API concurrently. */
import type { Outcome } from '../../base/async/concurrently.ts'
import { mapConcurrently } from '../../base/async/concurrently.ts'

/** Number of concurrent calls. The server batches writes that arrive together. */
const concurrency = 64

const codeOf = (error: unknown): number | undefined =>
  error instanceof Error && error.name === 'ApiError' && 'code' in error ? Number(error.code) : undefined
/** Returns true if the server is unreachable or denies access, in which case all other calls would fail too. */
const isFatal = (error: unknown): boolean => [0, 401, 403].includes(codeOf(error) ?? -1)

/**
 * Runs `work` on the items concurrently and yields each result or error in input order. An error that would affect
 * every item, such as an unreachable server, is thrown instead.
 */
export async function* outcomes<I, O> (
  items: Iterable<I>,
  work: (item: I) => Promise<O>,
  signal: AbortSignal
): AsyncGenerator<Outcome<I, O>> {
  for await (const outcome of mapConcurrently(items, concurrency, work)) {
    signal.throwIfAborted()
    if ('error' in outcome && isFatal(outcome.error)) throw outcome.error
    yield outcome
  }
  signal.throwIfAborted()
}

/** Ignores a 404 error, which means that the CID is not in the pinset, and rethrows any other error. */
export function absent (error: unknown): undefined {
  if (codeOf(error) !== 404) throw error
}
