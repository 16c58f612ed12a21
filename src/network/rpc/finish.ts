/** Ends an RPC call by closing the stream, with a timeout for the remote side. */
import { startTimer } from '../../base/async/signals.ts'
import type { Clock } from '../../base/component.ts'
import { asError } from '../../base/component.ts'
import type { ValueReader } from '../../base/encoding/msgpack/value-reader.ts'
import type { ByteStream } from '../transport/transport.ts'

/**
 * Runs `work` and resets the stream if `work` makes no progress for `ms` milliseconds. Each `onProgress` call restarts
 * the timer. With `deferTimer`, the timer does not start until the first `onProgress` call.
 */
export async function resetOnStall<T> (
  clock: Clock,
  ms: number,
  stream: ByteStream,
  work: (onProgress: () => void) => Promise<T>,
  deferTimer = false
): Promise<T> {
  let stop = (): void => {}
  const onProgress = (): void => {
    stop()
    stop = startTimer(clock, ms, () => {
      stream.abort(new Error(`rpc: no progress for ${ms} ms`))
    })
  }
  if (!deferTimer) onProgress()
  try {
    return await work(onProgress)
  } finally {
    stop()
  }
}

/** Closes the write side and drains the read side. Errors only abort the stream and are not thrown. */
export async function finish (clock: Clock, ms: number, stream: ByteStream, reader: ValueReader): Promise<void> {
  try {
    await resetOnStall(clock, ms, stream, async () => {
      await stream.closeWrite()
      await reader.drain()
    })
  } catch (error) {
    stream.abort(asError(error))
  }
}
