import { onAbort } from './signals.ts'

/**
 * Yields the items of `source` until the signal aborts. An abort takes effect immediately, even if the source is still
 * waiting for its next item.
 */
export async function* interruptible<T> (source: AsyncIterable<T>, signal: AbortSignal): AsyncGenerator<T> {
  const iterator = source[Symbol.asyncIterator]()
  let isPending = false
  let interrupt = (): void => {}
  const unlisten = onAbort(signal, () => {
    interrupt()
  })
  try {
    for (;;) {
      signal.throwIfAborted()
      isPending = true
      const next = await new Promise<IteratorResult<T>>((resolve, reject) => {
        interrupt = () => {
          reject(signal.reason as Error)
        }
        iterator.next().then(resolve, reject)
      })
      isPending = false
      if (next.done === true) return
      yield next.value
    }
  } finally {
    unlisten()
    const closing = iterator.return?.()
    if (isPending) closing?.catch(() => {})
    else await closing
  }
}
