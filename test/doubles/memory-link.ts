import { onAbort } from '../../src/base/async/signals.ts'
import { StreamResetError } from '../../src/network/transport/errors.ts'
import type { ByteStream } from '../../src/network/transport/transport.ts'

/** A connection between two peers of the in-memory network. Closing it resets its streams. */
export class MemoryLink {
  readonly #streams = new Set<ByteStream>()

  add (stream: ByteStream): void {
    this.#streams.add(stream)
    onAbort(stream.closed, () => {
      this.#streams.delete(stream)
    })
  }

  close (): void {
    for (const stream of this.#streams) stream.abort(new StreamResetError('connection lost'))
  }
}
