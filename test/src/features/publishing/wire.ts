/** Counts and cuts the uploads of a client, and creates their content. */
import { chacha20 } from '@noble/ciphers/chacha.js'
import type { Transport } from '../../../../src/api/client.ts'
import { contentChunks } from '../../../../src/api/client/sparse/sparse-content.ts'

export const mib = 2 ** 20

/** Returns bytes that depend only on the seed, and have no repeated block. */
export const noise = (length: number, seed = 0): Uint8Array<ArrayBuffer> =>
  chacha20(new Uint8Array(32).fill(seed), new Uint8Array(12), new Uint8Array(length))

export class Wire {
  /** The bytes of all request bodies since the last call of `take`. */
  #sent = 0
  /** The next upload ends after this many bytes, by calling `onCut`. */
  cutAt = Infinity
  onCut = (): void => {
    throw new Error('the connection was lost')
  }
  readonly transport: Transport

  constructor (next: Transport) {
    this.transport = async (request) => {
      const { body } = request
      return await next(typeof body === 'object' ? { ...request, body: this.#counted(contentChunks(body)) } : request)
    }
  }

  take (): number {
    const sent = this.#sent
    this.#sent = 0
    return sent
  }

  async *#counted (body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of body) {
      for (let at = 0; at < chunk.length; at += 65_536) {
        const part = chunk.subarray(at, at + 65_536)
        if ((this.cutAt -= part.length) < 0) {
          this.cutAt = Infinity
          this.onCut()
        }
        this.#sent += part.length
        yield part
      }
    }
  }
}
