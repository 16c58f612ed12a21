/** `pinswarm keygen`. */
import { open, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { mentionsIdentity } from '../../../../src/content/encryption/key-text.ts'
import { parseName } from '../../../../src/content/versions/syntax.ts'
import { note } from '../../../client/notes.ts'
import { fileError, realPathOf } from '../../../folders/disk/files.ts'
import { statsOf } from '../../../folders/disk/inspect.ts'
import { encryptedNamesOf } from '../../../folders/record/recipients.ts'
import { RecordStore } from '../../../folders/record/store.ts'
import { codeOf, withHandle } from '../../../system/files.ts'
import { syncFolder } from '../../../system/fsync-directory.ts'
import { quoted } from '../../invocation.ts'
import { command, type CtlContext, optional, toggle, UsageError } from '../command.ts'

/** Writes a new key in the format of `age-keygen`. Returns its public key once the file is on disk. */
async function createKeyFile ({ err, program }: CtlContext, path: string, postQuantum: boolean): Promise<string> {
  const { generateKey } = await import('../../../../src/content/encryption/age.ts')
  const { identity, recipient } = await generateKey({ postQuantum })
  const created = new Date().toISOString().replace(/\.\d+/, '')
  const opening = open(path, 'wx', 0o600)
  await opening.catch((cause: unknown) => {
    if (codeOf(cause) !== 'EEXIST') throw fileError('create', path, cause)
    throw new UsageError(
      `${path} already exists, and was not changed. Choose another path. To print its public key, run: ${program} keygen --public ${
        quoted(path)
      }`
    )
  })
  try {
    const { mode } = await withHandle(opening, async (file) => {
      await file.writeFile(`# created: ${created}\n# public key: ${recipient}\n${identity}\n`)
      await file.sync()
      return await file.stat()
    })
    await syncFolder(dirname(path))
    if ((mode & 0o077) !== 0 && process.platform !== 'win32') {
      err('warning: this file system has no permissions, so other users of this computer may read the key\n')
    }
  } catch (cause) {
    await rm(path, { force: true }).catch(() => {})
    throw fileError('write', path, cause)
  }
  return recipient
}

/** Returns the public keys to which a folder is encrypted for a name. Without `given`, it must have one such name. */
async function recipientsOfFolder (
  context: CtlContext,
  folder: string,
  given: string | undefined
): Promise<readonly string[]> {
  const path = realPathOf(folder)
  const names = given === undefined ? await encryptedNamesOf(context, path) : [parseName(given)]
  const [name] = names
  if (names.length > 1) {
    throw new UsageError(`${folder} is encrypted for the names ${shortList(names)}. Choose one with --name`)
  }
  const store = name === undefined ? undefined : await RecordStore.open(context, { name, path })
  if (!store?.record.recipients?.length) {
    throw new UsageError(
      `${folder} remembers no public keys${
        given === undefined ? '. If an earlier release has encrypted it, give' : ' for this name. Check'
      } --name. Otherwise, run this command in a folder that was published or synced with them`
    )
  }
  if (store.origin === 'foreign') {
    note(context, `warning: the record in ${folder} was not written there on this computer, so check these keys`)
  }
  return store.record.recipients
}

async function publicKeysOf (context: CtlContext, path: string, name: string | undefined): Promise<readonly string[]> {
  // The slash makes the system follow a link.
  if (name !== undefined || statsOf(`${path}/`)?.isDirectory() === true) {
    return await recipientsOfFolder(context, path, name)
  }
  return (await (await import('../../../folders/disk/encryption.ts')).decryptionWith([path])).recipients
}

export const keygen = command({
  usage: '<FILE>',
  minArguments: 1,
  description:
    `Creates a key file, and prints its public key. Pass the public key to --encrypt-to, and the file to --identity. An existing file is never changed.

With --public, prints the public key of a key file, or all public keys that a folder is encrypted to. --encrypt-to accepts that output as a file.

Encryption does not hide file sizes, and does not prove who wrote a file. Without the key file, the content that was encrypted to it is lost. No machine of the cluster has the key, and nobody can reset it.

The key file has the format of age-keygen, so the age program can use it too. To protect it with a passphrase, encrypt it with \`age --passphrase\`. Commands then ask for that on the terminal, and jobs cannot use the key.`,
  examples: [
    ['keygen key.txt', 'create a key'],
    ['keygen --public key.txt', 'print its public key again'],
    ['keygen --public ./taxes > recipients.txt', 'save the public keys of an encrypted folder']
  ],
  flags: {
    public: toggle('print the public keys of an existing key file or of an encrypted folder, and create nothing', 'y'),
    name: optional('name', 'with --public, the name for which the folder is encrypted, if it has several', 'n'),
    postQuantum: toggle(
      'create a key that also resists quantum computers; it cannot be mixed with classic keys, and needs age 1.3',
      'pq'
    )
  },
  isOffline: () => true,
  run: async (context) => {
    const { args: [path = ''], flags, out, err } = context
    if (path === '' || path === '-') throw new UsageError('keygen needs the path of a file, as in: keygen key.txt')
    if (mentionsIdentity(path)) throw new UsageError('keygen needs the path of a file, not the key')
    if (flags.public && flags.postQuantum) throw new UsageError('give either --public or --post-quantum')
    if (!flags.public && flags.name !== undefined) throw new UsageError('--name needs --public')
    const recipients = flags.public
      ? await publicKeysOf(context, path, flags.name)
      : [await createKeyFile(context, path, flags.postQuantum)]
    for (const recipient of recipients) await out.value({ recipient }, () => `${recipient}\n`)
    if (flags.public) return
    err(
      `Saved the private key in ${printable(path)}. Keep a copy in a safe place outside the cluster.\n`
        + 'Without this file, the content that you encrypt to it is lost, and nobody can recover it.\n'
    )
  }
})
