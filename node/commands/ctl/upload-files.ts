/**
 * Turns files and directories on disk into upload entries, reading them on demand. Small files are read in a single
 * call, which makes uploading thousands of them cheap.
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
import { errorText } from '../../../src/component.ts'
import { bytesOfName, nameOfBytes } from '../../../src/encoding/file-names.ts'
import { codeOf } from '../../system/files.ts'
import { UsageError } from './command.ts'

export interface WalkOptions {
  readonly recursive: boolean
  /** Include dotfiles inside directories. */
  readonly hidden: boolean
}

/** Called for a file that was removed or modified during the upload. */
export type OnModified = (path: string, what: 'removed' | 'changed') => void

/** Files up to this size in bytes are read in a single call. */
const smallFile = 256 * 1024
const reasons: Readonly<Record<string, string>> = { ENOENT: 'no such file or directory', EACCES: 'permission denied' }

/** Converts a path for file system calls. A name that is not valid UTF-8 is passed as raw bytes. */
export const onDisk = (path: string): string | Buffer => path.isWellFormed() ? path : Buffer.from(bytesOfName(path))

/** Converts a file system error to a UsageError that names the file. */
function failed (call: string, path: string, cause: unknown): UsageError {
  const code = codeOf(cause) ?? errorText(cause)
  return new UsageError(`${call} ${path.toWellFormed()}: ${reasons[code] ?? code}`, { cause })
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

/** Lists a directory in reverse name order, because the caller pops entries from the end. */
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

/** Walks the tree at `path`, yielding each directory before its contents. */
async function* walk (path: string, name: string, options: WalkOptions): AsyncGenerator<Found> {
  const pending: Found[] = [{ path, name, kind: kindOf(statOf(path)) }]
  for (let found = pending.pop(); found !== undefined; found = pending.pop()) {
    yield found
    if (found.kind === 'directory') { for (const child of await childrenOf(found, options)) pending.push(child) }
  }
}

const isSame = (one: Stats, other: Stats): boolean => one.size === other.size && one.mtimeMs === other.mtimeMs

async function* streamed (
  path: string,
  file: number,
  before: Stats,
  onModified: OnModified
): AsyncGenerator<Uint8Array> {
  try {
    yield* createReadStream('', { fd: file, autoClose: false, highWaterMark: smallFile }) as AsyncIterable<Uint8Array>
    if (!isSame(before, fstatSync(file))) onModified(path, 'changed')
  } catch (cause) {
    throw failed('read', path, cause)
  } finally {
    closeSync(file)
  }
}

/**
 * Returns a file's content, or undefined if it was removed after its directory was listed. Throws if a file named on
 * the command line is missing.
 */
function contentOf (
  path: string,
  isNamed: boolean,
  onModified: OnModified
): Uint8Array | AsyncIterable<Uint8Array> | undefined {
  let file: number
  try {
    file = openSync(onDisk(path), 'r')
  } catch (cause) {
    if (isNamed || codeOf(cause) !== 'ENOENT') throw failed('open', path, cause)
    onModified(path, 'removed')
    return undefined
  }
  const before = fstatSync(file)
  if (before.size > smallFile) return streamed(path, file, before, onModified)
  try {
    // Read one extra byte to detect that the file has grown.
    const content = Buffer.allocUnsafe(before.size + 1)
    const length = readSync(file, content)
    if (length === before.size) return content.subarray(0, length)
    const rest = readFileSync(file)
    // Do not report a file of size 0 as changed. Virtual files, such as those in /proc, report that size but have
    // content.
    if (before.size > 0) onModified(path, 'changed')
    return Buffer.concat([content.subarray(0, length), rest])
  } catch (cause) {
    throw failed('read', path, cause)
  } finally {
    closeSync(file)
  }
}

/** Yields the upload entries for the tree at `path`, with `name` as its root. */
export async function* entriesAt (
  path: string,
  name: string,
  options: WalkOptions,
  onModified: OnModified
): AsyncGenerator<UploadEntry> {
  for await (const found of walk(path, name, options)) {
    if (found.kind === 'directory') yield { kind: 'directory', path: found.name }
    else if (found.kind === 'symlink') {
      yield { kind: 'symlink', path: found.name, target: nameOfBytes(readlinkSync(onDisk(found.path), 'buffer')) }
    } else if (found.kind === 'other') {
      throw new UsageError(`${found.path.toWellFormed()} is neither a file nor a directory`)
    } else {
      const content = contentOf(found.path, found.path === path, onModified)
      if (content !== undefined) yield { kind: 'file', path: found.name, content }
    }
  }
}

/** Returns the total size in bytes of all files at or below `path`. */
export async function bytesAt (path: string, options: WalkOptions): Promise<number> {
  let bytes = 0
  for await (const found of walk(path, '', options)) {
    if (found.kind === 'file') bytes += lstatSync(onDisk(found.path), { throwIfNoEntry: false })?.size ?? 0
  }
  return bytes
}
