/**
 * Supports secret rotation, during which peers have several secrets. The first bytes that a dialer sends identify which
 * secret it uses.
 */
import { KeyStream } from './key-stream.ts'

/** The multistream-select header, with which every connection starts. */
export const opening: Uint8Array = new TextEncoder().encode('\u0013/multistream/1.0.0\n')

interface Candidate {
  readonly secret: Uint8Array
  readonly stream: KeyStream
  fits: boolean
}

export type Choice = { readonly state: 'open' } | { readonly state: 'none' } | {
  readonly state: 'found',
  readonly secret: Uint8Array
}

/**
 * Finds out which secret the remote peer uses. It decrypts the first bytes from that peer with each candidate secret,
 * and checks which result is the multistream header.
 */
export class SecretChoice {
  readonly #candidates: readonly Candidate[]
  #received = 0

  /** `nonce` is the remote peer's nonce. */
  constructor (secrets: readonly Uint8Array[], nonce: Uint8Array) {
    this.#candidates = secrets.map((secret) => ({ secret, stream: new KeyStream(secret, nonce), fits: true }))
  }

  /** Processes received bytes. Always checks every byte against every secret to avoid a timing side channel. */
  push (bytes: Uint8Array): Choice {
    const part = bytes.subarray(0, opening.byteLength - this.#received)
    for (const candidate of this.#candidates) {
      let difference = 0
      for (const [index, byte] of candidate.stream.xor(part).entries()) {
        difference |= byte ^ (opening[this.#received + index] ?? 0)
      }
      candidate.fits = candidate.fits && difference === 0
    }
    this.#received += part.byteLength
    const fitting = this.#candidates.filter(({ fits }) => fits)
    const [first] = fitting
    if (first === undefined) return { state: 'none' }
    return this.#received < opening.byteLength ? { state: 'open' } : { state: 'found', secret: first.secret }
  }
}

/** One attempt to dial an address with a particular secret. */
export interface SecretAttempt {
  readonly secret: Uint8Array
  /** Whether this is the last secret to try. */
  readonly isLast: boolean
  /** Set to true when the remote peer appears to use a different secret. */
  refused: boolean
}

/** Connection upgrade options that carry the current attempt when dialing with several secrets. */
export interface AttemptOptions {
  readonly secretAttempt?: SecretAttempt | undefined
}

/** Dials with each secret in order until the remote peer accepts one. */
export async function dialWithSecrets<T> (
  secrets: readonly Uint8Array[],
  dial: (attempt: SecretAttempt | undefined) => Promise<T>,
  signal: AbortSignal | undefined
): Promise<T> {
  if (secrets.length < 2) return await dial(undefined)
  for (const [index, secret] of secrets.entries()) {
    const attempt: SecretAttempt = { secret, isLast: index === secrets.length - 1, refused: false }
    try {
      return await dial(attempt)
    } catch (error) {
      if (!attempt.refused || attempt.isLast || signal?.aborted === true) throw error
    }
  }
  throw new Error('no cluster secret to dial with')
}
