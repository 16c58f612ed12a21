/** Holds the key that the user has entered. It stays in this page's memory, and is never stored or sent. */
import { ApiError } from '../../../src/api/errors.ts'
import type { Decryption, Encryption } from '../../../src/content/encryption/cipher.ts'
import type { NameCipher } from '../../../src/content/encryption/hidden-names.ts'
import { headsOf } from '../../../src/content/versions/history.ts'
import type { NameState, NameVersion } from '../../../src/content/versions/names.ts'
import { pathReader } from '../content/path-reader.ts'
import { HiddenNamesError, type Reader } from '../content/read.ts'
import { subscribeTo } from '../listeners.ts'
import { rememberedNameKey, rememberNameKey } from '../session/saved-settings.ts'
import type { Session } from '../session/session.ts'
import { ContentKeys, type Marked } from './content-keys.ts'

/** Returns the head whose keys a new version of the name must have, or undefined if no head is encrypted. */
export const encryptedHeadOf = (state: NameState | undefined): NameVersion | undefined =>
  headsOf(state).find(({ recipientsHash }) => recipientsHash !== undefined)

export const recipientsHashOf = (state: NameState | undefined): string | undefined =>
  encryptedHeadOf(state)?.recipientsHash

const loadCipher = async () => await import('../../../src/content/encryption/age.ts')

/** The content that a key must open. */
export interface EncryptedContent {
  readonly mark: Marked
  /** The CID of its top folder or its file. */
  readonly root: string
}

/** How long the check of a key waits for the content, in ms. */
const checkTimeout = 10_000

export class Keyring {
  readonly #client: Reader
  readonly #listeners = new Set<() => void>()
  /** The lists of recipients that the user has supplied, by their hash. */
  readonly #encryptions = new Map<string, Encryption>()
  /** The IDs of the accepted keys for file names, by name, in case the browser blocks its storage. */
  readonly #accepted = new Map<string, string | undefined>()
  #keys: ContentKeys
  #revision = 0

  constructor (client: Reader) {
    this.#client = client
    this.#keys = new ContentKeys(client, undefined, () => this.#notify())
  }

  readonly onChange = subscribeTo(this.#listeners)

  /** Reads with the entered key. */
  get keys (): ContentKeys {
    return this.#keys
  }

  /** The public keys of the entered key. Empty if there is none. */
  get recipients (): readonly string[] {
    return this.#keys.decryption?.recipients ?? []
  }

  /** Changes whenever a key is entered or forgotten. */
  get revision (): number {
    return this.#revision
  }

  /**
   * Replaces the key. `text` is a private key or a key file, whose line breaks an input field may have removed. Returns
   * false, and changes nothing, if the key does not open `wanted`.
   */
  async enter (text: string, wanted?: EncryptedContent): Promise<boolean> {
    const { decryptionWith, encryptionTo } = await loadCipher()
    const decryption = await decryptionWith(text.match(/AGE-SECRET-KEY-[\dA-Z-]+/g) ?? [text])
    const own = await encryptionTo(decryption.recipients)
    const isWrong = wanted !== undefined && wanted.mark.recipientsHash !== own.recipientsHash
      && await new ContentKeys(this.#client, decryption, () => {})
        .isWrongFor(wanted.mark, wanted.root, { signal: AbortSignal.timeout(checkTimeout) })
        // Content that is unavailable says nothing about the key.
        .catch(() => false)
    if (!isWrong) this.#use(decryption, own)
    return !isWrong
  }

  /** Returns the keys for a new name, which only the entered key opens. Throws if there is none. */
  async keysForNewName (): Promise<{ readonly encryption: Encryption, readonly nameCipher: NameCipher }> {
    if (this.recipients.length === 0) throw new ApiError(409, 'a new encrypted folder needs your key. Enter it first')
    const [{ encryptionTo }, { createNameCipher }] = await Promise.all([
      loadCipher(),
      import('../../../src/content/encryption/name-cipher.ts')
    ])
    const encryption = await encryptionTo(this.recipients)
    return { encryption, nameCipher: await createNameCipher(encryption) }
  }

  forget (): void {
    this.#use()
  }

  /** Allows uploads to the key's own public keys and `others`. Returns false unless that list has the given hash. */
  async addRecipients (others: readonly string[], recipientsHash: string): Promise<boolean> {
    const { encryptionTo } = await loadCipher()
    const revision = this.#revision
    const encryption = await encryptionTo([...others, ...this.recipients])
    if (encryption.recipientsHash !== recipientsHash || revision !== this.#revision) return false
    this.#encryptions.set(recipientsHash, encryption)
    this.#notify()
    return true
  }

  /** Returns false if the name is encrypted to recipients that the user has not supplied. */
  canUpload (state: NameState): boolean {
    const hash = recipientsHashOf(state)
    return hash === undefined || this.#encryptions.has(hash)
  }

  /** Returns the encryption for uploads to a name, or undefined for a plaintext name. Throws unless `canUpload`. */
  encryptionFor (state: NameState | undefined): Encryption | undefined {
    if (state === undefined || this.canUpload(state)) return this.#encryptions.get(recipientsHashOf(state) ?? '')
    const missing = this.#keys.decryption === undefined ? 'key' : 'other recipients'
    throw new ApiError(409, `“${state.name}” is encrypted. Enter its ${missing} on its page first`)
  }

  /** Returns true if the name is encrypted, and no longer has the key for file names that the user has accepted. */
  hasOtherNameKey (state: NameState): boolean {
    const [head, accepted] = [encryptedHeadOf(state), this.#acceptedFor(state.name)]
    return head !== undefined && accepted !== undefined && accepted !== head.nameKey?.id
  }

  /** Accepts the key for file names that the name has in `state`, or that its file names are visible. */
  acceptNameKey (state: NameState): void {
    const id = encryptedHeadOf(state)?.nameKey?.id
    this.#accepted.set(state.name, id)
    rememberNameKey(state.name, id)
    this.#notify()
  }

  /** Returns true if the user may change the paths of the name. A new key counts once `nameCipherFor` has opened it. */
  canChangePaths (state: NameState): boolean {
    const key = encryptedHeadOf(state)?.nameKey
    return !this.hasOtherNameKey(state) && (key === undefined || this.#keys.isOpen(key))
  }

  /**
   * Returns the cipher with which to write to a name, or undefined if its file names are visible. The first key of a
   * name is accepted once it is open. Throws for any other one, because a writer of the name may have chosen it.
   */
  async nameCipherFor (state: NameState | undefined): Promise<NameCipher | undefined> {
    if (state === undefined) return undefined
    const key = encryptedHeadOf(state)?.nameKey
    const cipher = key && await this.#keys.open(key).catch((cause: unknown) => {
      const message = `the file names in “${state.name}” are hidden. Enter its key on its page first`
      throw cause instanceof HiddenNamesError ? new ApiError(409, message, { errorCode: 'names_hidden' }) : cause
    })
    if (this.hasOtherNameKey(state)) {
      const problem = key === undefined ? 'visible file names' : 'another key for its file names'
      throw new ApiError(409, `“${state.name}” now has ${problem}. If you trust that change, accept it on its page`)
    }
    if (cipher !== undefined && this.#acceptedFor(state.name) === undefined) this.acceptNameKey(state)
    return cipher
  }

  #acceptedFor (name: string): string | undefined {
    return rememberedNameKey(name) ?? this.#accepted.get(name)
  }

  #use (decryption?: Decryption, own?: Encryption): void {
    this.#keys = new ContentKeys(this.#client, decryption, () => this.#notify())
    this.#encryptions.clear()
    if (own !== undefined) this.#encryptions.set(own.recipientsHash, own)
    this.#revision++
    this.#notify()
  }

  #notify (): void {
    for (const listener of this.#listeners) listener()
  }
}

const known = new WeakMap<Session, Keyring>()

export function keyringOf (session: Session): Keyring {
  const keyring = known.get(session)
    ?? new Keyring(session.account === undefined ? session.client : pathReader(session.client))
  known.set(session, keyring)
  return keyring
}
