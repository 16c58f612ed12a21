/** The interface through which clients hide the file names of an encrypted name. It does not import the cipher itself. */
import { CodedError } from '../../base/error-codes.ts'

/** The key for the file names of a version, in the form that everyone can see. */
export interface NameKey {
  /** 32 hex digits, which follow from the key. */
  readonly id: string
  /** The key, encrypted with age to the recipients of the version, in base64url. */
  readonly sealed: string
}

/** Encrypts path segments and the targets of symbolic links. Equal texts give equal results. */
export interface NameCipher {
  readonly key: NameKey
  /** The key itself, in hex. Whoever has it can read the file names, but not the files. */
  readonly secret: string
  readonly encrypt: (text: string) => string
  /** Throws DecodeError unless `encrypt` has produced the text. */
  readonly decrypt: (text: string) => string
}

/** A text is padded to a multiple of `paddedBytes`, and AES-SIV adds `tagBytes`. */
export const [paddedBytes, tagBytes] = [32, 16]
/** The longest `sealed`, which fits into the URL of a request. It holds 5 post-quantum recipients, or 90 others. */
export const maxSealedLength = 12_000

export function isNameKey (value: unknown): value is NameKey {
  const { id, sealed }: Readonly<Record<string, unknown>> = { ...value as object }
  return typeof id === 'string' && /^[\da-f]{32}$/.test(id)
    && typeof sealed === 'string' && sealed.length <= maxSealedLength && /^[\w-]+$/.test(sealed)
}

/** Returns true if a text has the form of an encrypted one. That is all that a server can check. */
export function looksHidden (text: string): boolean {
  const bytes = Math.floor(text.length * 5 / 8)
  return bytes > tagBytes && (bytes - tagBytes) % paddedBytes === 0 && /^[a-z2-7]+$/.test(text)
}

/** Encrypts each segment of a relative path. Empty segments, `.` and `..` keep their meaning. */
export const hiddenPath = ({ encrypt }: NameCipher, path: string): string =>
  path.split('/').map((segment) => /^\.{0,2}$/.test(segment) ? segment : encrypt(segment)).join('/')

/** Decrypts the segments in the message of an error, and returns that error. */
export function withPlainNames<T> ({ decrypt }: NameCipher, error: T): T {
  if (!(error instanceof Error)) return error
  const message = error.message.replaceAll(/[a-z2-7]{77,}/g, (text) => {
    try {
      return decrypt(text).toWellFormed()
    } catch {
      return text
    }
  })
  return message === error.message ? error : Object.assign(error, { message })
}

/** Returns the error for an operation on paths that lacks the key. `remedy` is a sentence without its final period. */
export const namesHidden = (name: string, remedy: string): Error =>
  new CodedError(`the file names in ${JSON.stringify(name)} are hidden. ${remedy}`, { errorCode: 'names_hidden' })
