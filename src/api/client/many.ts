/** Many calls to one API. */
import type { Outcome } from '../../async/concurrently.ts'
import { mapConcurrently } from '../../async/concurrently.ts'

/** A server writes what comes together at once. */
const atOnce = 64

const codeOf = (error: unknown): number | undefined =>
  error instanceof Error && error.name === 'ApiError' && 'code' in error ? Number(error.code) : undefined
/** No other call would fare better: nobody answers, or nobody is let in. */
const endsAll = (error: unknown): boolean => [0, 401, 403].includes(codeOf(error) ?? -1)

/** What became of each item, in their order. Throws what would meet all the others, too. */
export async function* outcomes<I, O> (
  items: Iterable<I>,
  work: (item: I) => Promise<O>,
  signal: AbortSignal
): AsyncGenerator<Outcome<I, O>> {
  for await (const outcome of mapConcurrently(items, atOnce, work)) {
    signal.throwIfAborted()
    if ('error' in outcome && endsAll(outcome.error)) throw outcome.error
    yield outcome
  }
  signal.throwIfAborted()
}

/** Undefined for what is not in the pinset; throws any other failure. */
export function absent (error: unknown): undefined {
  if (codeOf(error) !== 404) throw error
}
