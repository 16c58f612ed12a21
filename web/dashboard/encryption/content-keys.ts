/** Reads encrypted content with one private key, or with none. Any key for file names that it opens may be used to read. */
import { DecodeError } from '../../../src/base/errors.ts'
import type { Decryption } from '../../../src/content/encryption/cipher.ts'
import type { NameCipher, NameKey } from '../../../src/content/encryption/hidden-names.ts'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import type { Path } from '../content/location.ts'
import { HiddenNamesError, type Reader } from '../content/read.ts'
import { decryptingReader, withPlainListings } from './decrypting-reader.ts'

/** A version, or the encryption mark of another pin. Plaintext has neither field. */
export type Marked = Pick<NameVersion, 'recipientsHash' | 'nameKey'>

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
  readerOf ({ recipientsHash, nameKey }: Marked): Reader {
    if (nameKey === undefined) return recipientsHash === undefined ? this.#client : this.#reader
    const key = `${nameKey.id}.${nameKey.sealed}`
    const reader = this.#readers.get(key) ?? withPlainListings(this.#reader, async () => await this.open(nameKey))
    this.#readers.set(key, reader)
    return reader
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
