/** XSalsa20 as a continuous keystream, as used by libp2p private networks. */
import { hsalsa, xsalsa20 } from '@noble/ciphers/salsa.js'
import { concat } from '../../../base/encoding/bytes.ts'
import { quarters } from './salsa-module.ts'
import type { Salsa } from './salsa-wasm.ts'
import { wasmSalsa } from './salsa-wasm.ts'

const blockSize = 64
/**
 * Number of keystream blocks that the cipher library's 32-bit counter can address (256 GiB). This module computes later
 * blocks itself.
 */
const libraryBlocks = 2 ** 32 - 1

/** XORs consecutive chunks with the keystream. */
export class KeyStream {
  readonly #key: Uint8Array
  readonly #nonce: Uint8Array
  readonly #words: Uint32Array
  readonly #salsa: Salsa | null
  /** Bytes of keystream already used. */
  #position: number

  /**
   * `salsa` is the cipher implementation, and defaults to WebAssembly if that is available. Pass null to use the
   * JavaScript library, which is four times slower.
   */
  constructor (key: Uint8Array, nonce: Uint8Array, position = 0, salsa: Salsa | null = wasmSalsa() ?? null) {
    this.#key = key
    this.#nonce = nonce
    this.#position = position
    this.#salsa = salsa
    this.#words = initialState(key, nonce)
  }

  /** Returns the XORed bytes in a new array. */
  xor (bytes: Uint8Array): Uint8Array {
    return this.xorParts([bytes], new Uint8Array(bytes.length))
  }

  /**
   * Concatenates `parts`, XORs them with the keystream and writes the result to `into`, whose length must equal their
   * total length. If there is only one part, it may be the same array as `into`.
   */
  xorParts (parts: Iterable<Uint8Array>, into: Uint8Array): Uint8Array {
    if (this.#salsa === null) into.set(this.#byLibrary(concat([...parts])))
    else this.#salsa.xor(this.#words, this.#position, parts, into)
    this.#position += into.length
    return into
  }

  #byLibrary (bytes: Uint8Array): Uint8Array {
    const skip = this.#position % blockSize
    const block = Math.floor(this.#position / blockSize)
    let input = bytes
    if (skip > 0) {
      input = new Uint8Array(skip + bytes.byteLength)
      input.set(bytes, skip)
    }
    const output = block + Math.ceil(input.byteLength / blockSize) < libraryBlocks
      ? xsalsa20(this.#key, this.#nonce, input, undefined, block)
      : xorFar(this.#words, input, block)
    return skip > 0 ? output.subarray(skip) : output
  }
}

const sigma = Uint32Array.of(0x61707865, 0x3320646e, 0x79622d32, 0x6b206574)

const words = (bytes: Uint8Array): Uint32Array => {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  return Uint32Array.from({ length: bytes.byteLength / 4 }, (_, index) => view.getUint32(index * 4, true))
}

const at = (list: Uint32Array, index: number): number => list[index] ?? 0

/**
 * Returns the initial 16-word Salsa20 state, with a subkey derived from the key and the first 16 bytes of the nonce.
 */
export function initialState (key: Uint8Array, nonce: Uint8Array): Uint32Array {
  const subkey = new Uint32Array(8)
  hsalsa(sigma, words(key), words(nonce.subarray(0, 16)), subkey)
  const rest = words(nonce.subarray(16))
  return Uint32Array.of(
    at(sigma, 0),
    at(subkey, 0),
    at(subkey, 1),
    at(subkey, 2),
    at(subkey, 3),
    at(sigma, 1),
    at(rest, 0),
    at(rest, 1),
    0,
    0,
    at(sigma, 2),
    at(subkey, 4),
    at(subkey, 5),
    at(subkey, 6),
    at(subkey, 7),
    at(sigma, 3)
  )
}

/** XORs bytes with the keystream using a 64-bit block counter. */
export function xorFar (first: Uint32Array, bytes: Uint8Array, firstBlock: number): Uint8Array {
  const output = new Uint8Array(bytes.byteLength)
  for (let start = 0; start < bytes.byteLength; start += blockSize) {
    const keystream = salsaBlock(first, firstBlock + start / blockSize)
    const end = Math.min(start + blockSize, bytes.byteLength)
    for (let index = start; index < end; index++) output[index] = (bytes[index] ?? 0) ^ (keystream[index - start] ?? 0)
  }
  return output
}

function salsaBlock (first: Uint32Array, block: number): Uint8Array {
  const start = first.slice()
  start[8] = block % 2 ** 32
  start[9] = Math.floor(block / 2 ** 32)
  const state = start.slice()
  const mix = (target: number, one: number, other: number, bits: number): void => {
    const sum = (at(state, one) + at(state, other)) | 0
    state[target] = at(state, target) ^ ((sum << bits) | (sum >>> (32 - bits)))
  }
  for (let round = 0; round < 10; round++) {
    for (const [a, b, c, d] of quarters) {
      mix(b, a, d, 7)
      mix(c, b, a, 9)
      mix(d, c, b, 13)
      mix(a, d, c, 18)
    }
  }
  const output = new DataView(new ArrayBuffer(blockSize))
  for (const [index, word] of state.entries()) output.setUint32(index * 4, (word + at(start, index)) | 0, true)
  return new Uint8Array(output.buffer)
}
