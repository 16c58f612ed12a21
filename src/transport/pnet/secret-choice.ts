/** While a cluster changes its secret, members have several. The first bytes of a caller show which one it uses. */
import { KeyStream } from './key-stream.ts'

/** Every connection opens with the header of multistream-select. */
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
 * Finds the secret with which the remote's first bytes become the opening. Each secret deciphers at most the length of
 * the opening.
 */
export class SecretChoice {
  readonly #candidates: readonly Candidate[]
  #heard = 0

  /** `nonce` is the remote's. */
  constructor (secrets: readonly Uint8Array[], nonce: Uint8Array) {
    this.#candidates = secrets.map((secret) => ({ secret, stream: new KeyStream(secret, nonce), fits: true }))
  }

  /** Takes what has arrived next. It always looks at all bytes with all secrets, so that the time shows nothing. */
  hear (bytes: Uint8Array): Choice {
    const part = bytes.subarray(0, opening.byteLength - this.#heard)
    for (const candidate of this.#candidates) {
      let difference = 0
      for (const [index, byte] of candidate.stream.xor(part).entries()) {
        difference |= byte ^ (opening[this.#heard + index] ?? 0)
      }
      candidate.fits = candidate.fits && difference === 0
    }
    this.#heard += part.byteLength
    const fitting = this.#candidates.filter(({ fits }) => fits)
    const [first] = fitting
    if (first === undefined) return { state: 'none' }
    return this.#heard < opening.byteLength ? { state: 'open' } : { state: 'found', secret: first.secret }
  }
}

/** One of the attempts to dial an address, each with another secret. */
export interface SecretAttempt {
  readonly secret: Uint8Array
  /** Another attempt follows a refusal of this one. */
  readonly isLast: boolean
  /** The remote does not seem to use this secret. */
  refused: boolean
}

/** Options of an upgrade that a dial with several secrets passes on. */
export interface AttemptOptions {
  readonly secretAttempt?: SecretAttempt | undefined
}

/** Dials with the first secret, and with the next where the remote turns out not to use it. */
export async function dialInTurn<T> (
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
  throw new Error('there is no secret to dial with')
}
