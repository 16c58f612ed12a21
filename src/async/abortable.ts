import { onAbort } from './signals.ts'

/**
 * Yields the items of the source until the signal fires. It also stops while it waits for an item, which may never
 * come.
 */
export async function* interruptible<T> (source: AsyncIterable<T>, signal: AbortSignal): AsyncGenerator<T> {
  const iterator = source[Symbol.asyncIterator]()
  let isOwed = false
  let leave = (): void => {}
  const part = onAbort(signal, () => {
    leave()
  })
  try {
    for (;;) {
      signal.throwIfAborted()
      isOwed = true
      const next = await new Promise<IteratorResult<T>>((resolve, reject) => {
        leave = () => {
          reject(signal.reason as Error)
        }
        iterator.next().then(resolve, reject)
      })
      isOwed = false
      if (next.done === true) return
      yield next.value
    }
  } finally {
    part()
    const leaving = iterator.return?.()
    if (isOwed) leaving?.catch(() => {})
    else await leaving
  }
}
