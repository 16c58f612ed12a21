/**
 * Finds and reads the files of records. A record is in the folder `.pinswarm`, or in the user's state folder, where its
 * file name starts with the hash of the folder's path.
 *
 * The rest of the name is `NAME-SERVER.record`, with the hashes of the name and of a server that has written one of its
 * versions. Every later version records that server, so it identifies the cluster. `-encrypted` before the extension
 * keeps a folder from being published as plaintext even if the file is damaged.
 */
import { hash } from 'node:crypto'
import { constants, readdirSync } from 'node:fs'
import { chmod, lchown, lutimes, mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Environment } from '../../../src/config/config.ts'
import { recordFolder } from '../../../src/features/folders/record-folder.ts'
import { basesMarker, createStateFolder, stateFolder } from '../../client/state-folder.ts'
import { ownerOf } from '../../system/chown.ts'
import { codeOf, isNotWritable } from '../../system/files.ts'
import { UsageError } from '../../system/usage-error.ts'
import { fileError, onDisk } from '../disk/files.ts'
import { statsOf } from '../disk/inspect.ts'

export const sha256 = (text: string): string => hash('sha256', text)
export const shortHash = (text: string): string => sha256(text).slice(0, 32)

/** Prepends the line with the SHA-256 of the text. */
export const withChecksum = (text: string): string => `${sha256(text)}\n${text}`

/** Returns the text after the checksum, or undefined if the checksum does not match it. */
export function withoutChecksum (stored: string): string | undefined {
  const text = stored.slice(stored.indexOf('\n') + 1)
  return stored.startsWith(sha256(text)) ? text : undefined
}

/** Stands for the server while the name does not exist, or cannot be read. Such a record has no base. */
export const noServer = 'new'

export interface RecordFile {
  readonly path: string
  /** The hash of the folder's path. It is empty for a file in `.pinswarm`. */
  readonly folder: string
  readonly name: string
  readonly server: string
  readonly isEncrypted: boolean
}

export const fileNameOf = ({ folder, name, server, isEncrypted }: Omit<RecordFile, 'path'>): string =>
  `${folder && `${folder}-`}${name}-${server}${isEncrypted ? '-encrypted' : ''}.record`

/** Lists the regular files of a folder, or none if it cannot be read. */
export function filesIn (folder: string | undefined): readonly string[] {
  try {
    const entries = folder === undefined ? [] : readdirSync(onDisk(folder), { withFileTypes: true })
    return entries.flatMap((entry) => entry.isFile() ? entry.name : [])
  } catch (cause) {
    if (['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM'].includes(codeOf(cause) ?? '')) return []
    throw fileError('open', folder ?? '', cause)
  }
}

/** Returns the records among the files of a folder. */
export const recordsAmong = (files: readonly string[], parent = ''): readonly RecordFile[] =>
  files.flatMap((file) => {
    const [, folder = '', name, server = '', mark] =
      /^(?:([\da-f]{32})-)?([\da-f]{32})-([\da-f]{32}|new)(-encrypted)?\.record$/.exec(file) ?? []
    return name === undefined ? [] : { path: join(parent, file), folder, name, server, isEncrypted: mark !== undefined }
  })

/** Lists the records inside a folder. It does not follow a link named `.pinswarm`. */
export function recordsInside (folder: string): readonly RecordFile[] {
  const path = join(folder, recordFolder)
  return statsOf(path)?.isDirectory() === true
    ? recordsAmong(filesIn(path), path).filter((each) => each.folder === '')
    : []
}

/** Reads a file without following a link. */
export const readOwnFile = async (path: string): Promise<string> =>
  await readFile(onDisk(path), {
    encoding: 'utf8',
    flag: constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK
  })

/** Writes a file unless it exists. */
async function create (
  path: string,
  text: string,
  owner?: { readonly uid: number, readonly gid: number }
): Promise<void> {
  try {
    await writeFile(onDisk(path), text, { flag: 'wx', mode: 0o600, flush: true })
    if (owner !== undefined) await lchown(onDisk(path), owner.uid, owner.gid).catch(() => {})
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error
  }
}

/** Creates the state folder, with the file by which a walk recognizes it. Returns its path. */
export async function makeStateFolder (environment: Environment): Promise<string> {
  const folder = stateFolder(environment)
  if (folder === undefined) throw new UsageError('there is no home folder')
  try {
    await createStateFolder(folder)
    return folder
  } catch (cause) {
    throw fileError('write', folder, cause)
  }
}

/** Creates `.pinswarm` in a folder, and returns its path. Returns undefined for a file, and for a read-only folder. */
export async function makeRecordFolder (folder: string): Promise<string | undefined> {
  const [path, parent, owner] = [join(folder, recordFolder), statsOf(folder), await ownerOf(folder)]
  if (parent?.isDirectory() !== true) return undefined
  const found = statsOf(path)
  if (found?.isDirectory() === false) {
    throw new UsageError(`${path} must be a folder for the records of pinswarm, but is a link or a file. Move it away`)
  }
  try {
    if (found === undefined) {
      await mkdir(onDisk(path), { recursive: true, mode: 0o700 })
      if (owner !== undefined) await lchown(onDisk(path), owner.uid, owner.gid).catch(() => {})
      // The time of the folder may have been restored by a download.
      await lutimes(onDisk(folder), parent.atime, String(Number(parent.mtimeNs / 1000n) / 1e6)).catch(() => {})
    } else if ((found.mode & 0o077n) !== 0n) await chmod(onDisk(path), 0o700).catch(() => {})
    await create(join(path, '.gitignore'), '*\n', owner)
    await create(join(path, basesMarker.name), basesMarker.text, owner)
    return path
  } catch (cause) {
    if (isNotWritable(cause)) return undefined
    throw fileError('write', path, cause)
  }
}

/** Returns the values that identify the `.pinswarm` of a folder. A move keeps them, and a copy does not. */
export function identityOf (folder: string): { readonly inode: string, readonly birth: string } {
  const stats = statsOf(join(folder, recordFolder, basesMarker.name))
  return { inode: String(stats?.ino), birth: String(stats?.birthtimeNs) }
}
