/** Reads encrypted content with one private key, or with none. Any key for file names that it opens may be used to read. */
import type { AbortOptions } from '../../../src/base/component.ts'
import { DecodeError } from '../../../src/base/errors.ts'
import type { Decryption } from '../../../src/content/encryption/cipher.ts'
import type { NameCipher, NameKey } from '../../../src/content/encryption/hidden-names.ts'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import type { Path } from '../content/location.ts'
import { HiddenNamesError, inspect, type Reader } from '../content/read.ts'
import { decryptingReader, withPlainListings } from './decrypting-reader.ts'

/** A version, or the encryption mark of another pin. Plaintext has neither field. */
export type Marked = Pick<NameVersion, 'recipientsHash' | 'nameKey'> & Partial<Pick<NameVersion, 'cid' | 'content'>>

export class ContentKeys {
  readonly decryption: Decryption | undefined
  readonly #client: Reader
  readonly #onOpened: () => void
  readonly #reader: Reader
  /** The opened keys for file names, by their IDs. */
  readonly #ciphers = new Map<string, NameCipher>()
  readonly #readers = new Map<string, Reader>()

  constructor (client: Reader, decryption: Decryption | undefined, onOpened: () => void) {
    this.decryption = decryption
    this.#client = client
    this.#onOpened = onOpened
    this.#reader = decryptingReader(client, decryption)
  }

  isOpen ({ id }: NameKey): boolean {
    return this.#ciphers.has(id)
  }

  /** Throws HiddenNamesError if the private key is missing, or cannot open the key. */
  async open (key: NameKey): Promise<NameCipher> {
    const known = this.#ciphers.get(key.id)
    if (known !== undefined) return known
    if (this.decryption === undefined) throw new HiddenNamesError('enter the key to see the file names')
    const { openNameCipher } = await import('../../../src/content/encryption/name-cipher.ts')
    const cipher = await openNameCipher(key, this.decryption).catch((error: unknown) => {
      throw error instanceof DecodeError ? new HiddenNamesError(error.message) : error
    })
    this.#ciphers.set(key.id, cipher)
    this.#onOpened()
    return cipher
  }

  /** Returns the reader for content, which never yields ciphertext. It is the same object for the same keys. */
  readerOf ({ recipientsHash, nameKey, cid, content }: Marked): Reader {
    if (cid !== undefined && content !== undefined) this.locate(content, `${cid}/content`)
    if (nameKey === undefined) return recipientsHash === undefined ? this.#client : this.#reader
    const key = `${nameKey.id}.${nameKey.sealed}`
    const reader = this.#readers.get(key) ?? withPlainListings(this.#reader, async () => await this.open(nameKey))
    this.#readers.set(key, reader)
    return reader
  }

  /** Tells all readers the stored path of a CID, which begins with the CID of a version. */
  locate (cid: string, path: string): void {
    this.#client.locate?.(cid, path)
  }

  /** Returns true if the private key opens neither the file names nor the first files of the content at `root`. */
  async isWrongFor (marked: Marked, root: string, options: AbortOptions): Promise<boolean> {
    const [reader, unread] = [this.readerOf(marked), [root]]
    let failures = 0
    // One file may be damaged, so several are tried.
    for (let cid = unread.pop(); cid !== undefined && failures < 3; cid = unread.pop()) {
      const content = await inspect(reader, cid, { ...options, limit: 100 })
      if (content.kind === 'hidden') return true
      if (content.kind === 'file' || (content.kind === 'directory' && marked.nameKey !== undefined)) return false
      if (content.kind === 'unreadable') failures++
      if (content.kind === 'directory') unread.push(...content.entries.map((entry) => entry.cid))
    }
    return failures > 0
  }

  /** Returns a path as it is stored. URLs have this form, because browsers save and synchronize their history. */
  storedPath (content: Marked, plain: Path): Path {
    return this.#translate(content, plain, 'encrypt')
  }

  plainPath (content: Marked, stored: Path): Path {
    return this.#translate(content, stored, 'decrypt')
  }

  /** Returns the root while the key is not open, and for a path that was encrypted with another key. */
  #translate ({ nameKey }: Marked, path: Path, direction: 'encrypt' | 'decrypt'): Path {
    if (nameKey === undefined) return path
    const cipher = this.#ciphers.get(nameKey.id)
    try {
      return cipher === undefined ? [] : path.map((segment) => cipher[direction](segment))
    } catch {
      return []
    }
  }
}
