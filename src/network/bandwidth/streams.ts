/** Applies bandwidth limits to streams. */
import { Uint8ArrayList } from 'uint8arraylist'
import { blockStreamDetector } from '../rpc/block-stream-detector.ts'
import { resetOnStall } from '../rpc/finish.ts'
import { StreamResetError } from '../transport/errors.ts'
import type { ByteStream } from '../transport/transport.ts'
import type { Throttle } from './throttle.ts'

/** Timeout in ms for the remote peer to read the bytes that were written in one turn of the `Throttle`. */
const sendTimeout = 300_000

const membersOf = (stream: ByteStream): Omit<ByteStream, 'write'> => ({
  remotePeer: stream.remotePeer,
  source: stream.source,
  closed: stream.closed,
  closeWrite: async (options) => await stream.closeWrite(options),
  abort: (reason) => stream.abort(reason)
})

/**
 * Wraps a stream so that `throttle` limits its writes, except for the first `freeBytes` bytes. The caller must await
 * each write before it starts the next.
 */
export function pacedWrites (stream: ByteStream, throttle: Throttle, freeBytes = 0): ByteStream {
  let written = 0
  const isPaced = (): boolean => throttle.rate > 0 && written >= freeBytes
  return {
    ...membersOf(stream),
    get isPaced () {
      return isPaced()
    },
    write: async (bytes, options) => {
      if (!isPaced()) {
        written += bytes.byteLength
        return await stream.write(bytes, options)
      }
      for (const rest = new Uint8ArrayList(bytes); rest.length > 0;) {
        const size = await throttle.take(rest.length, stream.closed).catch((cause: unknown) => {
          throw new StreamResetError(undefined, { cause })
        })
        const part = rest.sublist(0, size)
        rest.consume(size)
        await resetOnStall(throttle.clock, sendTimeout, stream, async () => await stream.write(part, options))
      }
    }
  }
}

/** Limits an outgoing RPC call if it sends blocks. */
export function pacedCall (stream: ByteStream, upload: Throttle): ByteStream {
  const hasBlocks = blockStreamDetector()
  let paced: ByteStream | undefined
  return {
    ...membersOf(stream),
    write: async (bytes, options) =>
      await (hasBlocks(bytes) ? paced ??= pacedWrites(stream, upload) : stream).write(bytes, options)
  }
}

/** Limits an incoming RPC call if it sends blocks. The sender pushes them, so the limit works by reading slowly. */
export function pacedIncomingCall (stream: ByteStream, download: Throttle): ByteStream {
  const hasBlocks = blockStreamDetector()
  async function* read (): AsyncGenerator<Uint8Array> {
    for await (const chunk of stream.source) {
      if (hasBlocks(chunk)) yield* download.paced(chunk, stream.closed)
      else yield chunk
    }
  }
  return { ...membersOf(stream), source: read(), write: async (bytes, options) => await stream.write(bytes, options) }
}
