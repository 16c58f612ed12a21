/** Decides whether a download continues after a file that cannot be decrypted. */
import { DecryptionError } from '../../../src/content/encryption/cipher.ts'

/** The number of files that must reject a key, while none has accepted it, before the key counts as wrong. */
const maxRejections = 20

/** Returns the reason why a file could not be decrypted, or undefined for any other error. */
export const decryptionFailureOf = (error: unknown): DecryptionError['reason'] | undefined =>
  error instanceof Error && error.cause instanceof DecryptionError ? error.cause.reason : undefined

/** A damaged header looks like a wrong key, so only the other files of the download can tell them apart. */
export class KeyCheck {
  readonly #rejections: Error[] = []
  #isAccepted = false

  /** Records that a file was decrypted, or needs no download. */
  accept (): void {
    this.#isAccepted = true
  }

  /** Returns the error if it concerns only its own file. Throws any other error. */
  tolerate (error: unknown): Error {
    const reason = decryptionFailureOf(error)
    if (reason === undefined || !(error instanceof Error)) throw error
    if (reason === 'damaged') this.accept()
    else if (!this.#isAccepted && this.#rejections.push(error) >= maxRejections) throw error
    return error
  }

  /** Throws if files have rejected the key, and none has accepted it. */
  requireAccepted (): void {
    const [first] = this.#rejections
    if (first !== undefined && !this.#isAccepted) throw first
  }
}
