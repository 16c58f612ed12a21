/** `ipfs-cluster-ctl get`. */
import { lstat } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { errorText } from '../../../../src/base/component.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import { safeFileName } from '../../../../src/content/ipfs/dag/portable-names.ts'
import { type ContentSource, sourceOf } from '../../../client/content-source.ts'
import { enclosingPin, isEncrypted, storedPath, type Target } from '../../../client/named-pins.ts'
import { note } from '../../../client/notes.ts'
import { nameCipherOfPin, splitInside, targetSource } from '../../../client/target-source.ts'
import { requireOutsideRecords } from '../../../folders/receive/create.ts'
import { DownloadBase, isCopyOf } from '../../../folders/receive/download-base.ts'
import { download } from '../../../folders/receive/download.ts'
import { EntryReader } from '../../../folders/receive/entry-reader.ts'
import type { Deviation } from '../../../folders/receive/entry.ts'
import { createNew } from '../../../folders/receive/new-file.ts'
import { backupFlags, readingBackup } from '../backup/backup-flags.ts'
import { command, type CommandContext, isForPerson, text, toggle, UsageError } from '../command.ts'
import { ciphertextWarning, decryptFlags, requireDecryptFlags, useIdentityFlag } from '../decrypt-flags.ts'
import { requireExact } from '../download/report.ts'
import { searchTimeout, timeoutOf } from '../flags/duration.ts'
import { namesNote, resolveReadable } from '../lookup/resolve.ts'
import { explainUnreadable } from '../lookup/unavailable.ts'
import { printFile } from './cat.ts'

/** Returns the last segment of a path. Replaces `.` and `..`, so that the name cannot escape the output folder. */
function nameOf (target: string): string {
  const name = target.split('/').findLast((segment) => segment !== '') ?? ''
  return name === '.' || name === '..' ? '_' : name
}

const isFolder = async (path: string): Promise<boolean> =>
  await lstat(path).then((found) => found.isDirectory(), () => false)

/** Returns the file name for a download: the name of the pin, or else the last segment of the path. */
const newNameOf = ({ path, pin }: Target, extension = ''): string =>
  safeFileName(
    (pin !== undefined && pin.name !== '' && path === storedPath(pin) ? pin.name : nameOf(path)) + extension
  )

/** Identifies a target across the versions of its name. */
const originOf = ({ path, pin }: Target): string =>
  pin === undefined ? path : `${pin.name || pin.cid}/${path.slice(storedPath(pin).length)}`

/** Returns the source for a download. Without the key, `--ciphertext` also leaves the file names as they are stored. */
async function sourceFor (context: CommandContext<typeof getFlags>, target: Target): Promise<ContentSource> {
  const pin = enclosingPin(target)
  const isWhole = pin !== undefined && (splitInside(pin, target.path)?.[1].length ?? 0) === 0
  try {
    if (context.flags.ciphertext && isWhole) await nameCipherOfPin(context, pin)
    return targetSource(context, target)
  } catch (error) {
    if (errorCodeOf(error) !== 'names_hidden') throw error
    note(context, `warning: any file names and link targets are saved encrypted, because ${errorText(error)}`)
    return sourceOf(context, target.reader)
  }
}

/** The record of a version is not encrypted, so a download that decrypts takes only the content from its CID. */
const toDecrypt = (target: Target): Target =>
  target.around?.version !== undefined && target.path === `/ipfs/${target.around.cid}`
    ? { ...target, path: storedPath(target.around) }
    : target

const getFlags = {
  output: text(
    'path',
    'output path, or - for stdout; if it is an existing directory, the content is saved inside it',
    'o'
  ),
  format: text('format', 'unixfs for files and directories (default), or car for one CAR file'),
  update: toggle('update an existing copy or continue a download, fetching only the files that differ'),
  overwrite: toggle('with --update or a CID, also replace local files that match no stored version'),
  emptyTrash: toggle('with --update, first delete the replaced files that a folder which merges has kept'),
  dryRun: toggle('with --update, list what would change, and change nothing'),
  ...decryptFlags,
  searchTimeout,
  ...backupFlags
} as const

export const get = command<typeof getFlags>({
  usage: '<NAME|CID>[/path]',
  notes: namesNote,
  description:
    `Downloads a file or directory from the cluster or from a backup, under its name, its CID or the last segment of its path.
A file appears only once it is complete. Names and link targets are preserved byte for byte, and stored modes and modification times are
restored. An entry that the file system cannot create is renamed or skipped. The command then lists it, and exits with 1.

With a NAME or with --format car, an existing file or directory is never changed, unless you add --update. With a CID, a file
that differs is kept and listed, unless you add --overwrite.

With --update, -o names the folder to update. Missing files are added, and a file that differs is replaced if a stored version has its content.
Any other file that differs is kept and listed, and the exit code is 1. In a folder that publishes with --merge, a file is also
replaced if someone else has replaced it in the name, and it goes to .pinswarm/trash for 30 days. No local file is deleted, and no symbolic link is followed.

An encrypted name, and a pin with files from one, needs --identity, or --ciphertext, which does not work with --update. A file that cannot be decrypted
completely is not saved, and is listed. A folder that was decrypted is never published as plaintext. With --ciphertext,
hidden file names are decrypted if this computer has their key. A CAR file includes that key, encrypted to the recipients.

With --backup, \`ls\` lists the files of a backup, and \`name log\` all versions of a name with their dates. For a file that was
removed before the last backup, add --snapshot.`,
  examples: [
    ['get photos', 'save a directory as ./photos'],
    ['get photos/2024/cat.jpg', 'save one of its files as ./cat.jpg'],
    ['get photos@k3x7qa -o old', 'save an earlier version as ./old'],
    ['get photos@2027-01-06 -o old', 'save the newest kept version up to the end of that day, in local time'],
    ['get --update photos -o Pictures', 'bring that folder up to date, or continue its download'],
    ['get --backup /mnt/usb/cluster photos@k3x7qa/cat.jpg', 'save one file of a version from a backup'],
    ['get QmZ5Ya… -o restored', 'save a CID as ./restored'],
    ['get --identity key.txt taxes', 'decrypt what was stored with --encrypt-to'],
    ['get --format car photos', 'save all blocks as ./photos.car']
  ],
  flags: getFlags,
  onlyPrints: ({ output }) => output === '-',
  ...readingBackup<typeof getFlags>(async (context) => {
    const { args, flags, signal, out, err } = context
    if (!['', 'unixfs', 'car'].includes(flags.format)) throw new UsageError('--format must be unixfs or car')
    if (flags.format === 'car' && flags.identity.length > 0) {
      throw new UsageError('--identity cannot be combined with --format car, which saves the blocks as they are stored')
    }
    if (!flags.update && (flags.emptyTrash || flags.dryRun)) {
      throw new UsageError(`${flags.emptyTrash ? '--empty-trash' : '--dry-run'} needs --update`)
    }
    if (flags.update && (flags.format === 'car' || flags.output === '-')) {
      throw new UsageError('--update changes files and folders, so it cannot be combined with --format car or -o -')
    }
    if (flags.update && flags.ciphertext) {
      throw new UsageError('--update cannot be combined with --ciphertext, which could replace readable files')
    }
    const decryption = await useIdentityFlag(context)
    const [given] = await resolveReadable(context, args)
    if (given === undefined) throw new UsageError('get needs a name, CID or path, as in: get bafy… -o photos')
    const [target, inspect] = [decryption === undefined ? given : toDecrypt(given), ciphertextWarning(context, given)]
    const decrypt = decryption?.decrypt ?? inspect
    const [isCar, timeout, wanted] = [flags.format === 'car', timeoutOf(flags), flags.output || '.']
    const updateRemedy = flags.update ? 'To update a folder from it, add --identity KEYFILE' : undefined
    requireDecryptFlags(flags, target, isCar ? 'To save its encrypted blocks, add --ciphertext' : updateRemedy)
    const explain = async (error: unknown) => await explainUnreadable(context, 'get', error, target, args[0])
    if (flags.update) {
      const { runUpdate } = await import('../download/update.ts')
      // `get CID/path` keeps the last segment as it is, wherever the system allows that.
      const name = target.pin === undefined && process.platform !== 'win32' ? nameOf(given.path) : newNameOf(given)
      return await runUpdate(context, {
        ...flags,
        target,
        name,
        origin: originOf(target),
        timeout,
        decryption,
        inspect
      })
        .catch(explain)
    }
    const cars = async () => await import('../download/car.ts')
    const openCar = async () => await (await cars()).openCar(context, target, timeout)
    if (wanted === '-') {
      const remedy = 'Give a path to -o, or use --format car'
      if (!isCar) return await printFile(context, target, { argument: args[0] ?? '', remedy, timeout, decrypt })
      for await (const chunk of await openCar().catch(explain)) await out.bytes(chunk)
      return
    }
    const isNew = isCar || target.pin !== undefined
    if (isNew && flags.overwrite) throw new UsageError('--overwrite needs --update')
    const isInside = await isFolder(wanted)
    if (isInside && !isCar && flags.output !== '' && await isCopyOf(context, target, wanted)) {
      throw new UsageError(
        `${wanted} is already a copy of ${
          JSON.stringify(target.pin?.name)
        }. To bring it up to date, add --update. For a second copy, give -o a new path`
      )
    }
    const path = isNew && isInside ? join(wanted, newNameOf(target, isCar ? '.car' : '')) : wanted
    const name = !isNew && isInside ? nameOf(given.path) : undefined
    requireOutsideRecords(join(path, name ?? ''))
    const save = async (to: string): Promise<readonly Deviation[]> => {
      if (isCar) return await (await cars()).saveCar(await openCar(), to, signal).then(() => [])
      const [byPath, { overwrite }] = [target.reader !== undefined, flags]
      const reader = new EntryReader(context, target, await sourceFor(context, target))
      const rootIn = (folder: string): string => name === undefined ? folder : join(folder, name)
      const base = await DownloadBase.open(context, target, rootIn(path), { decryption, temporary: rootIn(to) })
      const found = await download(reader, target.path, to, {
        signal,
        timeout,
        decrypt,
        isEncrypted: isEncrypted(enclosingPin(target)),
        byPath,
        name,
        base,
        overwrite
      })
      await base?.save()
      return found.map((each) => 'path' in each ? { ...each, path: join(path, relative(to, each.path)) } : each)
    }
    const deviations =
      await (isNew ? createNew(path, save, err, isCar || flags.ciphertext ? '' : originOf(target)) : save(path))
        .catch(explain)
    if (isNew && isForPerson(context)) err(`Saved as ${printable(path)}\n`)
    requireExact(deviations, err)
  })
})
