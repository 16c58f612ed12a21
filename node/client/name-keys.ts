/**
 * Keeps the keys for hidden file names in the user's state folder. Any key that an identity can open may be used to read.
 * Only the one that the user has accepted for a name may encrypt a new text, because a writer of the name could have
 * chosen any other.
 */
import { hash } from 'node:crypto'
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { JsonClient } from '../../src/api/client/json-client.ts'
import { CodedError } from '../../src/base/error-codes.ts'
import type { Environment } from '../../src/config/config.ts'
import type { Decryption, Encryption } from '../../src/content/encryption/cipher.ts'
import { type NameCipher, type NameKey, namesHidden } from '../../src/content/encryption/hidden-names.ts'
import type { NameVersion } from '../../src/content/versions/names.ts'
import { revealText } from '../features/jobs/hidden-text.ts'
import { writeAtomic } from '../system/files.ts'
import { quoted } from '../system/shell.ts'
import { UsageError } from '../system/usage-error.ts'
import type { ClientContext } from './context.ts'
import { createStateFolder, stateFolder } from './state-folder.ts'

export type KeyContext = Pick<ClientContext, 'client' | 'environment' | 'program'>

/** A version, or another pin with hidden file names. */
export interface HiddenContent {
  readonly name: string
  readonly nameKey: NameKey
}

interface Keyring {
  readonly ciphers: Map<string, NameCipher>
  decryption?: Decryption
}

const keyrings = new WeakMap<JsonClient, Keyring>()
const keyringOf = ({ client }: KeyContext): Keyring =>
  keyrings.getOrInsertComputed(client, () => ({ ciphers: new Map() }))

/** Stands for the ID of the accepted key, if the user has accepted visible file names. */
const visible = 'visible'

const secretFile = (id: string): string => `${id}.name-key`
const acceptedFile = (name: string): string => `${hash('sha256', name).slice(0, 32)}.accepted-key`

async function read ({ environment }: Pick<KeyContext, 'environment'>, file: string): Promise<string | undefined> {
  const folder = stateFolder(environment)
  return folder && await readFile(join(folder, file), 'utf8').catch(() => undefined)
}

/** Ignores failures, because the user can give the identity again. */
async function write (context: KeyContext, file: string, text: string): Promise<void> {
  const folder = stateFolder(context.environment)
  if (folder === undefined || await read(context, file) === text) return
  await createStateFolder(folder).then(async () => await writeAtomic(join(folder, file), text, 0o600)).catch(() => {})
}

const ciphers = async () => await import('../../src/content/encryption/name-cipher.ts')

/** Decrypts the parts of a job's output for which this user has the keys. */
export const revealJobText = async (environment: Environment, text: string): Promise<string> =>
  await revealText(
    text,
    async (id) => (await ciphers()).nameCipherOf(await read({ environment }, secretFile(id)) ?? '', { id, sealed: '' })
  )

export const unlockCommand = ({ program }: KeyContext, name: string): string =>
  `${program} name unlock ${quoted(name)} --identity KEYFILE`

/** Lets the calls with this client open the keys of the versions that they read. */
export function useIdentities (context: KeyContext, decryption: Decryption | undefined): void {
  if (decryption !== undefined) keyringOf(context).decryption = decryption
}

/** Lets this client read with a key, without saving it. */
export function useNameCipher (context: KeyContext, cipher: NameCipher): void {
  keyringOf(context).ciphers.set(cipher.key.id, cipher)
}

/** Creates a key. `saveNameCipher` must keep it before anything is stored with it. */
export async function newNameCipher (context: KeyContext, encryption: Encryption): Promise<NameCipher> {
  const cipher = await (await ciphers()).createNameCipher(encryption).catch((cause: unknown) => {
    throw cause instanceof RangeError ? new UsageError(cause.message, { cause }) : cause
  })
  useNameCipher(context, cipher)
  return cipher
}

/** Saves a key for reading. */
export async function saveNameCipher (context: KeyContext, cipher: NameCipher): Promise<void> {
  useNameCipher(context, cipher)
  await write(context, secretFile(cipher.key.id), cipher.secret)
}

/** Returns the ID of the key with which this user writes to a name. */
export const acceptedKeyOf = async (context: KeyContext, name: string): Promise<string | undefined> =>
  await read(context, acceptedFile(name))

/** Saves the key with which this user writes to a name. Without a cipher, it forgets that key. */
export async function acceptNameCipher (
  context: KeyContext,
  name: string,
  cipher: NameCipher | undefined
): Promise<void> {
  const folder = stateFolder(context.environment)
  if (cipher === undefined) {
    if (folder !== undefined) await rm(join(folder, acceptedFile(name)), { force: true })
    return
  }
  await saveNameCipher(context, cipher)
  await write(context, acceptedFile(name), cipher.key.id)
}

/** Lets this user write visible file names to a name, even from a folder that has a key for it. */
export const acceptVisibleNames = async (context: KeyContext, name: string): Promise<void> =>
  await write(context, acceptedFile(name), visible)

/**
 * Returns the cipher with which to read, or undefined if this user has neither the key nor an identity. Rejects if the
 * identities cannot open the key.
 */
export async function findNameCipher (
  context: KeyContext,
  { nameKey }: HiddenContent
): Promise<NameCipher | undefined> {
  const { ciphers: known, decryption } = keyringOf(context)
  let cipher = known.get(nameKey.id)
    ?? (await ciphers()).nameCipherOf(await read(context, secretFile(nameKey.id)) ?? '', nameKey)
  if (cipher === undefined && decryption !== undefined) {
    cipher = await (await ciphers()).openNameCipher(nameKey, decryption)
    await saveNameCipher(context, cipher)
  }
  if (cipher !== undefined) useNameCipher(context, cipher)
  return cipher
}

export async function requireNameCipher (context: KeyContext, content: HiddenContent): Promise<NameCipher> {
  const cipher = await findNameCipher(context, content)
  if (cipher !== undefined) return cipher
  throw namesHidden(content.name, `To use them on this computer, run: ${unlockCommand(context, content.name)}`)
}

/**
 * Returns the cipher with which to write to a name with this current version, or undefined if its file names are
 * visible. The first key of a name is accepted once an identity has opened it. Throws if the name has another one since.
 * `remembered` is the ID of the key that a folder has for the name.
 */
export async function writingCipher (
  context: KeyContext,
  { name, recipientsHash, nameKey }: Pick<NameVersion, 'name' | 'recipientsHash' | 'nameKey'>,
  remembered?: string
): Promise<NameCipher | undefined> {
  if (recipientsHash === undefined) return undefined
  const ids = [remembered ?? [], await acceptedKeyOf(context, name) ?? []].flat()
  if (ids.length > 0 && !ids.includes(nameKey?.id ?? visible)) {
    throw new CodedError(
      `${JSON.stringify(name)} now has ${
        nameKey === undefined ? 'visible file names' : 'another key for its file names'
      }, so nothing was changed. Whoever published that version can read the names that you add. If you trust it, run: ${
        unlockCommand(context, name)
      }`,
      { errorCode: 'recipients_differ' }
    )
  }
  const cipher = nameKey && await requireNameCipher(context, { name, nameKey })
  if (cipher !== undefined && await acceptedKeyOf(context, name) === undefined) {
    await acceptNameCipher(context, name, cipher)
  }
  return cipher
}
