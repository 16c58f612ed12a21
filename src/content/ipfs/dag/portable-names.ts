/** Converts stored names to names that a file system accepts. */
import { sha256 } from '@noble/hashes/sha2.js'
import { toHex } from 'multiformats/bytes'
import { bytesOfName } from '../../../base/encoding/file-names.ts'

const maxNameBytes = 255
/** The maximum length of a substitute. Some encrypting file systems allow only 143 bytes. */
export const maxSubstituteBytes = 128
/** Ends the search for a free name on a file system that maps all substitutes to one name. */
const maxSubstitutes = 100
const forbidden = /[/\\:*?"<>|\p{Cc}\p{Cs}\p{Bidi_Control}]|[. ]$/gu
const forbiddenOnWindows = /[/\\:*?"<>|\p{Cs}]|(?=\p{Cc})[^\x7f-\x9f]|[. ]$/u
const windowsDevice = /^(?:con|prn|aux|nul|com[\d¹²³]|lpt[\d¹²³]|conin\$|conout\$) *(?:\.|$)/i

/**
 * Returns true if Windows allows the name. Trying a name is not enough: `a:b` writes a hidden stream of the file `a`, a
 * backslash leads to another folder, and Node.js can create names such as `aux.c` that Explorer cannot open or delete.
 */
export const isWindowsName = (name: string): boolean => !forbiddenOnWindows.test(name) && !windowsDevice.test(name)

const fits = (name: string): boolean => bytesOfName(name).length <= maxNameBytes

const sanitized = (text: string): string => (windowsDevice.test(text) ? '_' : '') + text.replaceAll(forbidden, '_')

/** Inserts `mark` before the extension, and shortens the part before it until the result fits. */
function marked (name: string, mark: string, maxBytes: number): string {
  const extension = /(?<=.)\.\w{1,16}$/s.exec(name)?.[0] ?? ''
  const stem = name.slice(0, name.length - extension.length)
  const { read } = new TextEncoder().encodeInto(stem, new Uint8Array(maxBytes - mark.length - extension.length))
  return stem.slice(0, read) + mark + extension
}

/** Converts any text to one path segment that all common file systems accept. A shortened name keeps its extension. */
export function safeFileName (text: string): string {
  const name = sanitized(text)
  return fits(name) ? name : marked(name, '_', maxNameBytes)
}

/** Returns a key that is equal for all names that a common file system may treat as the same. */
export const foldedName = (name: string): string =>
  name.normalize('NFKD').toLowerCase().toUpperCase().replace(/(?<![. ])[. ]+$/, '')

/** The names of the entries of one stored folder. */
export class FolderNames {
  /** Counts the stored names, and the substitutes that have been handed out, by their folded form. */
  readonly #counts = new Map<string, number>()

  constructor (names: Iterable<string> = []) {
    for (const name of names) this.#counts.set(foldedName(name), (this.#counts.get(foldedName(name)) ?? 0) + 1)
  }

  /** Returns true if no other entry has a name that a file system could confuse with this one. */
  isUnique (name: string): boolean {
    return this.#counts.get(foldedName(name)) === 1
  }

  /**
   * Adds an entry, and returns a name for it that is valid on all common file systems, and that no earlier entry has.
   * That is its own name if possible. Returns undefined if the name has already been repeated too often.
   */
  addPortably (name: string): string | undefined {
    // Bytes that are not valid UTF-8 are kept, because Windows reads them in its legacy encoding.
    if (name === '' || !isWindowsName(name.toWellFormed()) || !fits(name) || this.#counts.has(foldedName(name))) {
      const [substitute] = this.substitutesOf(name, 0)
      return substitute
    }
    this.#counts.set(foldedName(name), 1)
    return name
  }

  /**
   * Yields the names to try if an entry cannot have its own, such as `a_b~5d41402a.txt` for `a:b.txt`. They are valid on
   * all common file systems, and differ from the names and substitutes of all other entries. Each download computes the
   * same ones. `repetition` counts the earlier entries with the same name, which only a malformed folder has.
   */
  *substitutesOf (name: string, repetition: number): Generator<string> {
    for (let attempt = 0; attempt < maxSubstitutes; attempt++) {
      const hash = toHex(sha256(bytesOfName(`${repetition} ${attempt} ${name}`)))
      const substitute = marked(sanitized(name), `~${hash.slice(0, 8)}`, maxSubstituteBytes)
      if (this.#counts.has(foldedName(substitute))) continue
      this.#counts.set(foldedName(substitute), 1)
      yield substitute
    }
  }
}
