/** Buffers items from a source into batches while the consumer is busy. Reading pauses when the buffer is full. */

/** A source that can return already buffered items synchronously, which avoids one await per item. */
interface Ready<T> {
  readonly takeReady?: () => T | undefined
}

interface Buffered<T> {
  items: T[]
  size: number
  pending: boolean
  ended: boolean
  failure: { readonly error: unknown } | undefined
}

/**
 * Yields the items of `source` in batches. Each batch holds all items that have arrived since the previous batch, and
 * is never empty. Reading from the source pauses while the total `sizeOf` of the waiting items is `limit` or more.
 */
export async function* batches<T> (
  source: AsyncIterable<T> & Ready<T>,
  sizeOf: (item: T) => number,
  limit: number
): AsyncGenerator<readonly T[]> {
  const iterator = source[Symbol.asyncIterator]()
  const state: Buffered<T> = { items: [], size: 0, pending: false, ended: false, failure: undefined }
  let arrived = Promise.withResolvers<void>()
  let taken = Promise.withResolvers<void>()
  let stopped = false
  const pump = async (): Promise<void> => {
    try {
      while (!stopped) {
        state.pending = true
        const next = await iterator.next()
        state.pending = false
        if (next.done === true) break
        for (
          let item: T | undefined = next.value;
          item !== undefined;
          item = state.size < limit ? source.takeReady?.() : undefined
        ) {
          state.items.push(item)
          state.size += sizeOf(item)
        }
        arrived.resolve()
        if (state.size >= limit) await taken.promise
      }
    } catch (error) {
      state.failure = { error }
    }
    state.ended = true
    arrived.resolve()
  }
  const pumping = pump()
  try {
    for (;;) {
      await arrived.promise
      const { items } = state
      if (items.length === 0 && state.ended) break
      state.items = []
      state.size = 0
      if (!state.ended) arrived = Promise.withResolvers<void>()
      taken.resolve()
      taken = Promise.withResolvers<void>()
      if (items.length > 0) yield items
    }
    if (state.failure !== undefined) throw state.failure.error
  } finally {
    stopped = true
    taken.resolve()
    const closing = state.ended ? pumping : iterator.return?.()
    // If a `next()` call is still pending, do not wait for the source to close, because that call may never settle.
    if (state.pending && !state.ended) closing?.catch(() => {})
    else await closing
  }
}
