/** Helpers that process items with limited concurrency. */

/**
 * Runs `work` on every item, with at most `limit` calls at a time. Rejects with the first error, but the remaining
 * items are still processed.
 */
export async function forEachConcurrently<T> (
  items: Iterable<T> | AsyncIterable<T>,
  limit: number,
  work: (item: T) => Promise<void>
): Promise<void> {
  const left = Symbol.asyncIterator in items ? items[Symbol.asyncIterator]() : items[Symbol.iterator]()
  await Promise.all(Array.from({ length: limit }, async () => {
    for (let next = await left.next(); next.done !== true; next = await left.next()) await work(next.value)
  }))
}

/** The result or the error for one item. */
export type Outcome<I, O> = { readonly item: I, readonly value: O } | { readonly item: I, readonly error: unknown }

/** Yields the outcome of each item, in input order or in completion order. */
export async function* mapConcurrently<I, O> (
  items: Iterable<I> | AsyncIterable<I>,
  limit: number,
  work: (item: I) => Promise<O>,
  order: 'input' | 'completion' = 'input'
): AsyncGenerator<Outcome<I, O>, void> {
  const running: Array<PromiseWithResolvers<Outcome<I, O>>> = []
  const open: typeof running = []
  for await (const item of items) {
    const own = Promise.withResolvers<Outcome<I, O>>()
    running.push(own)
    open.push(own)
    const end = (outcome: Outcome<I, O>): void => {
      const slot = order === 'input' ? own : open.shift()
      slot?.resolve(outcome)
    }
    work(item).then((value) => {
      end({ item, value })
    }, (error: unknown) => {
      end({ item, error })
    })
    if (running.length < limit) continue
    const next = running.shift()
    if (next !== undefined) yield await next.promise
  }
  for (const { promise } of running) yield await promise
}

/**
 * Maximum number of calls that `mapInOrder` runs at a time. It limits the concurrent requests of one caller, and the
 * concurrent requests to one peer.
 */
const maxRequests = 16

/** Like `mapConcurrently`, but yields plain results in input order, and throws when it reaches a failed item. */
export async function* mapInOrder<I, O> (
  items: Iterable<I> | AsyncIterable<I>,
  work: (item: I) => Promise<O>,
  limit = maxRequests
): AsyncGenerator<O> {
  for await (const outcome of mapConcurrently(items, limit, work)) {
    if ('error' in outcome) throw outcome.error
    yield outcome.value
  }
}
