/** A connection of the in-memory network. */
import { onAbort } from '../../src/async/signals.ts'
import { StreamResetError } from '../../src/transport/errors.ts'
import type { ByteStream } from '../../src/transport/transport.ts'

/** One connection between two members; closing it resets its streams. */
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
