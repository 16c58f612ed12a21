/** Keeps the connection of a slow response active, because proxies close connections that are idle for a minute. */
import type { Clock } from '../../base/component.ts'
import { timeSince } from '../../base/component.ts'

const encoder = new TextEncoder()
const lineEnd = encoder.encode('\n')

/**
 * Encodes fragments of JSON text as bytes, and sends a newline whenever no data has arrived for `interval` ms.
 * Fragments must end between JSON tokens, where a newline is harmless.
 */
export async function* withKeepAlive (
  pieces: AsyncIterable<string>,
  clock: Clock,
  interval = 20_000
): AsyncGenerator<Uint8Array> {
  const iterator = pieces[Symbol.asyncIterator]()
  const ended = new AbortController()
  let last = clock.now()
  let wake = (): void => {}
  // Check for idle periods in one long-running loop, because starting a timer for each fragment would cost more than
  // encoding the fragment.
  const watch = async (): Promise<void> => {
    for (;;) {
      await clock.sleep(Math.max(1, interval - timeSince(clock, last)), { signal: ended.signal })
      if (timeSince(clock, last) < interval) continue
      last = clock.now()
      wake()
    }
  }
  watch().catch(() => {})
  try {
    for (;;) {
      const pending = iterator.next()
      const nextOrTimeout = async (): Promise<IteratorResult<string> | undefined> =>
        await new Promise((resolve, reject) => {
          wake = () => {
            resolve(undefined)
          }
          pending.then(resolve, reject)
        })
      let next: IteratorResult<string> | undefined
      while ((next = await nextOrTimeout()) === undefined) yield lineEnd
      if (next.done === true) return
      last = clock.now()
      yield encoder.encode(next.value)
    }
  } finally {
    ended.abort(endReason)
    await iterator.return?.()
  }
}

const endReason = new Error('done')
