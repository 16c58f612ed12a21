/**
 * Files and directories of the disk as entries of an upload. They are read when the upload takes them. Small files are
 * read whole, which makes thousands of them cheap.
 */
import type { Stats } from 'node:fs'
import {
  closeSync,
  createReadStream,
  fstatSync,
  lstatSync,
  openSync,
  readFileSync,
  readlinkSync,
  readSync
} from 'node:fs'
import { readdir } from 'node:fs/promises'
import type { UploadEntry } from '../../../src/api/multipart/writer.ts'
import { bytesOfName, nameOfBytes } from '../../../src/encoding/file-names.ts'
import { codeOf } from '../../system/files.ts'
import { UsageError } from './command.ts'

export interface WalkOptions {
  readonly recursive: boolean
  /** Also names that begin with a dot, inside directories. */
  readonly hidden: boolean
}

/** Hears which files were not the same all the time. */
export type OnUnsteady = (path: string, what: 'removed' | 'changed') => void

/** Bytes of files that are read whole. */
const smallFile = 256 * 1024
const reasons: Readonly<Record<string, string>> = { ENOENT: 'no such file or directory', EACCES: 'permission denied' }

/** Names that are no text are bytes to the system. */
export const onDisk = (path: string): string | Buffer => path.isWellFormed() ? path : Buffer.from(bytesOfName(path))

/** What the system says, with the name of the file. */
function failed (call: string, path: string, cause: unknown): UsageError {
  const code = codeOf(cause) ?? String(cause)
  return new UsageError(`error : ${call} ${path.toWellFormed()}: ${reasons[code] ?? code}`, { cause })
}

export function statOf (path: string): Stats {
  try {
    return lstatSync(onDisk(path))
  } catch (cause) {
    throw failed('lstat', path, cause)
  }
}

interface Found {
  readonly path: string
  readonly name: string
  readonly kind: 'file' | 'directory' | 'symlink' | 'other'
}

const kindOf = (entry: Pick<Stats, 'isFile' | 'isDirectory' | 'isSymbolicLink'>): Found['kind'] =>
  entry.isFile() ? 'file' : entry.isDirectory() ? 'directory' : entry.isSymbolicLink() ? 'symlink' : 'other'

/** What is in a directory, last first: the next one is taken from the end. */
async function childrenOf ({ path, name }: Found, { hidden }: WalkOptions): Promise<Found[]> {
  const entries = await readdir(onDisk(path), { encoding: 'buffer', withFileTypes: true }).catch((cause: unknown) => {
    throw failed('open', path, cause)
  })
  const children = entries.map((entry) => ({ name: nameOfBytes(entry.name), kind: kindOf(entry) }))
  return children.filter((child) => hidden || !child.name.startsWith('.')).sort((a, b) => a.name < b.name ? 1 : -1)
    .map((child) => ({
      path: `${path}${path.endsWith('/') ? '' : '/'}${child.name}`,
      name: `${name}/${child.name}`,
      kind: child.kind
    }))
}

/** Everything at a path and below it, directories before what is in them. */
async function* foundAt (path: string, name: string, options: WalkOptions): AsyncGenerator<Found> {
  const left: Found[] = [{ path, name, kind: kindOf(statOf(path)) }]
  for (let found = left.pop(); found !== undefined; found = left.pop()) {
    yield found
    if (found.kind === 'directory') { for (const child of await childrenOf(found, options)) left.push(child) }
  }
}

const isSame = (one: Stats, other: Stats): boolean => one.size === other.size && one.mtimeMs === other.mtimeMs

async function* streamed (
  path: string,
  file: number,
  before: Stats,
  onUnsteady: OnUnsteady
): AsyncGenerator<Uint8Array> {
  try {
    yield* createReadStream('', { fd: file, autoClose: false, highWaterMark: smallFile }) as AsyncIterable<Uint8Array>
    if (!isSame(before, fstatSync(file))) onUnsteady(path, 'changed')
  } catch (cause) {
    throw failed('read', path, cause)
  } finally {
    closeSync(file)
  }
}

/** Undefined where a file in a directory is gone; what was asked for by its name must be there. */
function contentOf (
  path: string,
  isNamed: boolean,
  onUnsteady: OnUnsteady
): Uint8Array | AsyncIterable<Uint8Array> | undefined {
  let file: number
  try {
    file = openSync(onDisk(path), 'r')
  } catch (cause) {
    if (isNamed || codeOf(cause) !== 'ENOENT') throw failed('open', path, cause)
    onUnsteady(path, 'removed')
    return undefined
  }
  const before = fstatSync(file)
  if (before.size > smallFile) return streamed(path, file, before, onUnsteady)
  try {
    // One byte more than there should be tells that there is more.
    const content = Buffer.allocUnsafe(before.size + 1)
    const length = readSync(file, content)
    if (length === before.size) return content.subarray(0, length)
    const rest = readFileSync(file)
    // The system's own files say that they are empty.
    if (before.size > 0) onUnsteady(path, 'changed')
    return Buffer.concat([content.subarray(0, length), rest])
  } catch (cause) {
    throw failed('read', path, cause)
  } finally {
    closeSync(file)
  }
}

/** The entries of a path, under this name. */
export async function* entriesAt (
  path: string,
  name: string,
  options: WalkOptions,
  onUnsteady: OnUnsteady
): AsyncGenerator<UploadEntry> {
  for await (const found of foundAt(path, name, options)) {
    if (found.kind === 'directory') yield { kind: 'directory', path: found.name }
    else if (found.kind === 'symlink') {
      yield { kind: 'symlink', path: found.name, target: nameOfBytes(readlinkSync(onDisk(found.path), 'buffer')) }
    } else if (found.kind === 'other') {
      throw new UsageError(`error : ${found.path.toWellFormed()} is neither a file nor a directory`)
    } else {
      const content = contentOf(found.path, found.path === path, onUnsteady)
      if (content !== undefined) yield { kind: 'file', path: found.name, content }
    }
  }
}

/** Bytes of all files at a path and below it. */
export async function bytesAt (path: string, options: WalkOptions): Promise<number> {
  let bytes = 0
  for await (const found of foundAt(path, '', options)) {
    if (found.kind === 'file') bytes += lstatSync(onDisk(found.path), { throwIfNoEntry: false })?.size ?? 0
  }
  return bytes
}
