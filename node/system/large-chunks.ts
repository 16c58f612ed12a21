/**
 * Reads a Node.js stream in large chunks. Sockets deliver 16 to 64 KiB at a time, and passing each piece through several
 * async generators costs more than joining them.
 */
import type { Readable } from 'node:stream'
import { finished } from 'node:stream'

/** The stream is paused while this many bytes are waiting. */
const limit = 1_048_576

/**
 * Yields all that has arrived, at most once per event loop turn. If the consumer stops early, the stream is
 * paused, not destroyed.
 */
export async function* largeChunks (stream: Readable): AsyncGenerator<Uint8Array> {
  let parts: Buffer[] = []
  let size = 0
  let end: { readonly error: Error | null | undefined } | undefined
  let wake = (): void => {}
  const onData = (part: Buffer): void => {
    if (parts.push(part) === 1) setImmediate(wake)
    size += part.length
    if (size >= limit) stream.pause()
  }
  const unwatch = finished(stream, { writable: false }, (error) => {
    end = { error }
    wake()
  })
  stream.on('data', onData).resume()
  try {
    while (size > 0 || end === undefined) {
      if (size === 0) {
        await new Promise<void>((resolve) => wake = resolve)
        continue
      }
      const { buffer, byteOffset } = parts.length === 1 ? parts[0] as Buffer : Buffer.concat(parts, size)
      const chunk = new Uint8Array(buffer, byteOffset, size)
      parts = []
      size = 0
      stream.resume()
      yield chunk
    }
    if (end.error != null) throw end.error
  } finally {
    stream.pause().off('data', onData)
    unwatch()
  }
}
