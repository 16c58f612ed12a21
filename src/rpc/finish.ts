/** The end of a call: both sides close the stream, and the wait for the other side is limited. */
import { alarm } from '../async/signals.ts'
import type { Clock } from '../component.ts'
import { asError } from '../component.ts'
import type { ValueReader } from '../encoding/msgpack/value-reader.ts'
import type { ByteStream } from '../transport/transport.ts'

/**
 * Resets the stream when `work` makes no progress for `ms`. Time begins anew with each call of what it gets. It begins
 * with the first one where `isPatient` is set.
 */
export async function orReset<T> (
  clock: Clock,
  ms: number,
  stream: ByteStream,
  work: (onProgress: () => void) => Promise<T>,
  isPatient = false
): Promise<T> {
  let stop = (): void => {}
  const onProgress = (): void => {
    stop()
    stop = alarm(clock, ms, () => {
      stream.abort(new Error(`rpc: no progress for ${ms} ms`))
    })
  }
  if (!isPatient) onProgress()
  try {
    return await work(onProgress)
  } finally {
    stop()
  }
}

/** Closes our side and reads the other to its end. A failure now only ends the stream sooner. */
export async function finish (clock: Clock, ms: number, stream: ByteStream, reader: ValueReader): Promise<void> {
  try {
    await orReset(clock, ms, stream, async () => {
      await stream.closeWrite()
      await reader.drain()
    })
  } catch (error) {
    stream.abort(asError(error))
  }
}
