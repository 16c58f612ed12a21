/** `pinswarm keygen`. */
import { open, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { fileError } from '../../../folders/disk/files.ts'
import { codeOf, withHandle } from '../../../system/files.ts'
import { syncFolder } from '../../../system/fsync-directory.ts'
import { quoted } from '../../invocation.ts'
import { command, type CtlContext, toggle, UsageError } from '../command.ts'

/** Writes a new key in the format of `age-keygen`. Returns its public key once the file is on disk. */
async function createKeyFile ({ err, program }: CtlContext, path: string): Promise<string> {
  const { identity, recipient } = await (await import('../../../../src/content/encryption/age.ts')).generateKey()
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

export const keygen = command({
  usage: '<FILE>',
  minArguments: 1,
  description:
    `Creates a key file, and prints its public key. Pass the public key to --encrypt-to, and the file to --identity. An existing file is never changed.

Encryption does not hide file names or sizes, and does not prove who wrote a file. Without the key file, the content that was encrypted to it is lost. No machine of the cluster has the key, and nobody can reset it.

The key file has the format of age-keygen, so the age program can use it too.`,
  examples: [
    ['keygen key.txt', 'create a key'],
    ['keygen --public key.txt', 'print its public key again']
  ],
  flags: { public: toggle('print the public key of an existing key file, and create nothing', 'y') },
  isOffline: () => true,
  run: async (context) => {
    const { args: [path = ''], flags, out, err } = context
    if (path === '' || path === '-') throw new UsageError('keygen needs the path of a file, as in: keygen key.txt')
    const recipients = flags.public
      ? (await (await import('../../../folders/disk/encryption.ts')).decryptionWith([path])).recipients
      : [await createKeyFile(context, path)]
    for (const recipient of recipients) await out.value({ recipient }, () => `${recipient}\n`)
    if (flags.public) return
    err(
      `Saved the private key in ${printable(path)}. Keep a copy in a safe place outside the cluster.\n`
        + 'Without this file, the content that you encrypt to it is lost, and nobody can recover it.\n'
    )
  }
})
