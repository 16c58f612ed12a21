/** Runs the module from salsa-module.ts. All streams share one instance, and each call passes its own state. */
import { groupSize, salsaModule, stateSize } from './salsa-module.ts'

/** XORs bytes with the keystream, starting at any position. */
export interface Salsa {
  /**
   * XORs the concatenated `parts` with the keystream and writes the result to `into`. `words` is the cipher state, and
   * `position` is the byte offset in the keystream.
   */
  readonly xor: (words: Uint32Array, position: number, parts: Iterable<Uint8Array>, into: Uint8Array) => void
}

const pages = 2
const pageSize = 65_536
/**
 * Number of bytes processed per WebAssembly call. This amount fits in the CPU cache, and leaves room in the module's
 * memory for a partial block at each end.
 */
const windowSize = pageSize
const blockSize = 64

interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer }
  readonly xor: (at: number, groups: number) => void
}

class WasmSalsa implements Salsa {
  readonly #exports: Exports
  readonly #state: DataView
  readonly #bytes: Uint8Array

  constructor (exports: Exports) {
    this.#exports = exports
    this.#state = new DataView(exports.memory.buffer, 0, stateSize)
    this.#bytes = new Uint8Array(exports.memory.buffer, stateSize)
  }

  xor (words: Uint32Array, position: number, parts: Iterable<Uint8Array>, into: Uint8Array): void {
    let done = 0
    let filled = 0
    for (const part of parts) {
      for (let start = 0; start < part.length;) {
        const piece = part.subarray(start, start + windowSize - filled)
        this.#bytes.set(piece, (position + done) % blockSize + filled)
        start += piece.length
        filled += piece.length
        if (filled < windowSize) continue
        this.#run(words, position + done, filled, into, done)
        done += filled
        filled = 0
      }
    }
    if (filled > 0) this.#run(words, position + done, filled, into, done)
  }

  #run (words: Uint32Array, position: number, length: number, into: Uint8Array, offset: number): void {
    for (let index = 0; index < 16; index++) this.#state.setUint32(4 * index, words[index] ?? 0, true)
    const block = Math.floor(position / blockSize)
    this.#state.setUint32(32, block % 2 ** 32, true)
    this.#state.setUint32(36, Math.floor(block / 2 ** 32), true)
    const skip = position % blockSize
    this.#exports.xor(stateSize, Math.ceil((skip + length) / groupSize))
    into.set(this.#bytes.subarray(skip, skip + length), offset)
  }
}

let cached: { readonly salsa: Salsa | undefined } | undefined

/** Returns the shared instance, or undefined if WebAssembly or SIMD is unavailable or blocked. */
export function wasmSalsa (): Salsa | undefined {
  cached ??= { salsa: instantiate() }
  return cached.salsa
}

function instantiate (): Salsa | undefined {
  try {
    return new WasmSalsa(
      new WebAssembly.Instance(new WebAssembly.Module(salsaModule(pages))).exports as unknown as Exports
    )
  } catch {
    return undefined
  }
}
