/**
 * Turns files and directories on disk into upload entries, reading them on demand. Small files are read in a single
 * call, which makes uploading thousands of them cheap.
 */
import { createHash, hash } from 'node:crypto'
import {
  type BigIntStats,
  closeSync,
  createReadStream,
  fstatSync,
  lstatSync,
  openSync,
  readFileSync,
  readlinkSync,
  readSync,
  realpathSync,
  type Stats,
  statSync
} from 'node:fs'
import { readdir } from 'node:fs/promises'
import { getSystemErrorMap } from 'node:util'
import type { Content, UploadEntry } from '../../../src/api/multipart/writer.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { yieldEvery } from '../../../src/base/async/turns.ts'
import { errorText } from '../../../src/base/component.ts'
import { concat } from '../../../src/base/encoding/bytes.ts'
import { bytesOfName, nameOfBytes } from '../../../src/base/encoding/file-names.ts'
import type { AddEntry, EntryAttributes } from '../../../src/content/adder/adder.ts'
import { storesAttributes } from '../../../src/content/adder/attributes.ts'
import { type EntryKind, kindOf, listedKind } from '../../system/entry-kind.ts'
import { codeOf } from '../../system/files.ts'
import { advanced } from '../../system/progress-channel.ts'
import { UsageError } from '../../system/usage-error.ts'
import { type OwnFolder, ownFolderOf } from './own-folders.ts'

export interface WalkOptions {
  /** Returns true if an entry inside the uploaded folder is to be included. An excluded directory is not read. */
  readonly includes: (found: Found) => boolean
  /** True to skip unreadable entries inside directories. Undefined if the command has no `--skip-unreadable` flag. */
  readonly skipUnreadable?: boolean | undefined
  readonly preserveMode?: boolean | undefined
  readonly preserveMtime?: boolean | undefined
  /** False on Windows, whose files have no modes. @default true */
  readonly hasModes?: boolean
  readonly onUnreadable?: ((found: Found, reason: string) => void) | undefined
  /** Receives each unreadable entry inside a directory, which then neither is skipped nor fails the walk. */
  readonly onFailure?: ((found: Found, error: unknown) => void) | undefined
  /** Called for an entry that was removed after its directory was listed, or a file that was modified while it was read. */
  readonly onModified?: ((found: Found, what: 'removed' | 'changed') => void) | undefined
  /** Called for a data folder of pinswarm or kubo. Such a folder is left out, unless it is the source itself. */
  readonly onOwnFolder?: ((found: Found, folder: OwnFolder) => void) | undefined
  /** Returns false if an upload leaves out a small file because of its content. It can throw FileError. */
  readonly admitsContent?: ((file: Found, content: Uint8Array) => boolean) | undefined
  /** Returns false if the totals leave out a file. */
  readonly admitsFile?: ((file: Found, stats: BigIntStats) => boolean) | undefined
}

/** Files up to this size in bytes are read in a single call. */
export const smallFile = 256 * 1024

/** Converts a path for file system calls. A name that is not valid UTF-8 is passed as raw bytes. */
export const onDisk = (path: string): string | Buffer => path.isWellFormed() ? path : Buffer.from(bytesOfName(path))

const reasons: ReadonlyMap<string, string> = new Map([...getSystemErrorMap().values(), ['EISDIR', 'is a directory']])

/** Describes a file system error without its call and path, as in "permission denied". */
export const reasonOf = (error: unknown): string => reasons.get(codeOf(error) ?? '') ?? errorText(error)

/** Describes why an entry cannot be read or changed. */
export const obstacleOf = (error: unknown): string =>
  codeOf(error) === 'EBUSY' ? 'another program is using it' : reasonOf(error)

/** A local file or folder cannot be read. The cause is the error of the file system. */
export class FileError extends UsageError {
  readonly path: string
  constructor (call: string, path: string, cause: unknown) {
    super(`${call} ${path.toWellFormed()}: ${reasonOf(cause)}`, { cause })
    this.path = path
  }
}

/** Converts a file system error to one that names the file. */
export const fileError = (call: string, path: string, cause: unknown): FileError => new FileError(call, path, cause)

export function statOf (path: string): Stats {
  try {
    return lstatSync(onDisk(path))
  } catch (cause) {
    throw fileError('lstat', path, cause)
  }
}

/** Yields the chunks, and passes their digest to `onEnd` after the last one. A digest is a size and a SHA-256. */
export async function* digesting (
  chunks: AsyncIterable<Uint8Array>,
  onEnd: (digest: string) => void
): AsyncGenerator<Uint8Array> {
  const running = createHash('sha256')
  let size = 0
  for await (const chunk of chunks) {
    advanced()
    running.update(chunk)
    size += chunk.length
    yield chunk
  }
  onEnd(`${size}:${running.digest('base64url')}`)
}

export const digestOfBytes = (bytes: Uint8Array): string => `${bytes.length}:${hash('sha256', bytes, 'base64url')}`

export async function digestOf (chunks: AsyncIterable<Uint8Array>): Promise<string> {
  let result = ''
  for await (const _ of digesting(chunks, (digest) => result = digest));
  return result
}

const pause = yieldEvery(256)

/** Returns the digest of a file, or of its first `length` bytes, which must be at least one. */
export async function digestOfFile (path: string, signal?: AbortSignal, length = Infinity): Promise<string> {
  try {
    // A small file is read synchronously, so this lets signals and timers have their turn.
    await pause()
    signal?.throwIfAborted()
    advanced()
    return statSync(onDisk(path)).size <= smallFile
      ? digestOfBytes(readFileSync(onDisk(path)).subarray(0, length))
      : await digestOf(createReadStream(onDisk(path), { signal, end: length - 1, highWaterMark: smallFile }))
  } catch (cause) {
    signal?.throwIfAborted()
    throw fileError('read', path, cause)
  }
}

/** Returns the absolute path without symbolic links. */
export function realPathOf (path: string): string {
  try {
    return nameOfBytes(realpathSync.native(onDisk(path), 'buffer'))
  } catch (cause) {
    throw fileError('open', path, cause)
  }
}

export function linkTargetOf (path: string): string {
  try {
    return nameOfBytes(readlinkSync(onDisk(path), 'buffer'))
  } catch (cause) {
    throw fileError('readlink', path, cause)
  }
}

export interface Found {
  readonly path: string
  /** The path below the added directory, or an empty string for the path that was named on the command line. */
  readonly relative: string
  readonly kind: EntryKind
}

const isMissing = (error: unknown): boolean =>
  error instanceof FileError && ['ENOENT', 'ENOTDIR'].includes(codeOf(error.cause) ?? '')

/** Handles an entry that has vanished or is unreadable: reports it if it may be skipped, and throws otherwise. */
function skip (found: Found, cause: unknown, options: WalkOptions): void {
  const { skipUnreadable, onUnreadable, onFailure, onModified } = options
  if (found.relative === '') throw cause
  if (isMissing(cause)) return onModified?.(found, 'removed')
  if (onFailure !== undefined) return onFailure(found, cause)
  if (skipUnreadable !== true) {
    const remedy = skipUnreadable === false ? '--skip-unreadable to add the rest' : '--exclude to leave it out'
    throw new UsageError(`${errorText(cause)}. Use ${remedy}`, { cause })
  }
  onUnreadable?.(found, errorText(cause))
}

/**
 * Lists a directory in reverse name order, because the caller pops entries from the end. Returns undefined if the
 * directory is left out.
 */
async function childrenOf (parent: Found, { includes, onOwnFolder }: WalkOptions): Promise<Found[] | undefined> {
  const entries = await readdir(onDisk(parent.path), { encoding: 'buffer', withFileTypes: true }).catch(
    (cause: unknown) => {
      throw fileError('open', parent.path, cause)
    }
  )
  const pathOf = (name: string): string => `${parent.path}${parent.path.endsWith('/') ? '' : '/'}${name}`
  const named = entries.map((entry) => {
    const name = nameOfBytes(entry.name)
    return { name, kind: listedKind(entry, onDisk(pathOf(name))) }
  })
  const files = new Set(named.flatMap(({ name, kind }) => kind === 'file' || kind === 'symlink' ? name : []))
  const own = await ownFolderOf(files, (name) => onDisk(pathOf(name)))
  if (own !== undefined) onOwnFolder?.(parent, own)
  if (own !== undefined && parent.relative !== '') return undefined
  return named
    .map(({ name, kind }) => ({
      path: pathOf(name),
      relative: parent.relative === '' ? name : `${parent.relative}/${name}`,
      kind
    }))
    .filter(includes)
    .sort((a, b) => a.relative < b.relative ? 1 : -1)
}

/** Walks the tree at `path`, yielding each directory before its contents. */
export async function* walk (path: string, options: WalkOptions): AsyncGenerator<Found> {
  const pending: Found[] = [{ path, relative: '', kind: kindOf(statOf(path)) }]
  for (let found = pending.pop(); found !== undefined; found = pending.pop()) {
    try {
      const children = found.kind === 'directory' ? await childrenOf(found, options) : []
      if (children === undefined) continue
      for (const child of children) pending.push(child)
    } catch (error) {
      skip(found, error, options)
      continue
    }
    advanced()
    yield found
  }
}

const isSame = (one: Stats, other: Stats): boolean => one.size === other.size && one.mtimeMs === other.mtimeMs

/** Yields the bytes that the file had when it was opened, so that the read of a growing file ends. */
async function* streamed (
  path: string,
  file: number,
  before: Stats,
  onChanged: () => void
): AsyncGenerator<Uint8Array> {
  const stream = createReadStream('', { fd: file, autoClose: false, end: before.size - 1, highWaterMark: smallFile })
  try {
    for await (const chunk of stream as AsyncIterable<Uint8Array>) {
      advanced()
      yield chunk
    }
    if (!isSame(before, fstatSync(file))) onChanged()
  } catch (cause) {
    throw fileError('read', path, cause)
  } finally {
    // Only the stream may close the file, because it does so anyway if the upload ends early. A second close would hit
    // whichever file or socket has received the same descriptor in the meantime.
    stream.destroy()
  }
}

function contentOf (path: string, onChanged: () => void): Uint8Array | AsyncIterable<Uint8Array> {
  let file: number
  try {
    file = openSync(onDisk(path), 'r')
  } catch (cause) {
    throw fileError('open', path, cause)
  }
  let isStreamed = false
  try {
    const before = fstatSync(file)
    if (before.size > smallFile) {
      // A file of a cloud service that is offline can be opened, but not read. Detect that while it can be skipped.
      readSync(file, Buffer.alloc(1), 0, 1, 0)
      isStreamed = true
      return streamed(path, file, before, onChanged)
    }
    // Virtual files, such as those in /proc, report the size 0 but have content.
    if (before.size === 0) return readFileSync(file)
    const content = Buffer.allocUnsafe(before.size)
    const length = readSync(file, content)
    if (length !== before.size || !isSame(before, fstatSync(file))) onChanged()
    return content.subarray(0, length)
  } catch (cause) {
    throw fileError('read', path, cause)
  } finally {
    if (!isStreamed) closeSync(file)
  }
}

/**
 * Returns the mode to store on Windows, where Node.js reports 0666 for every entry, or 0444 if it is read-only. Only
 * the latter is real, and only for a file: Windows sets the attribute on folders that have a custom icon.
 */
const windowsModeOf = (stats: BigIntStats): number | undefined =>
  stats.isFile() && (Number(stats.mode) & 0o200) === 0 ? 0o444 : undefined

/** Returns the mode and the modification time of an entry, or undefined if the entry no longer exists. */
export function attributesOf (
  path: string,
  { hasModes = true }: Pick<WalkOptions, 'hasModes'>
): EntryAttributes | undefined {
  try {
    const stats = lstatSync(onDisk(path), { bigint: true, throwIfNoEntry: false })
    return stats && { mode: hasModes ? Number(stats.mode) & 0o7777 : windowsModeOf(stats), mtimeNs: stats.mtimeNs }
  } catch (cause) {
    throw fileError('lstat', path, cause)
  }
}

/** Creates the upload entry for a path. Returns undefined if its content is not admitted. */
function entryOf (found: Found, root: string, options: WalkOptions): UploadEntry | undefined {
  const { path, relative, kind } = found
  if (kind === 'other') throw new UsageError(`${path.toWellFormed()} is neither a file nor a directory`)
  const attributes = storesAttributes(options) ? attributesOf(path, options) : {}
  // A file that is created again before it is opened must not be stored without its mode.
  if (attributes === undefined) throw fileError('lstat', path, Object.assign(new Error(), { code: 'ENOENT' }))
  const entry = { path: relative === '' ? root : `${root}/${relative}`, ...attributes }
  if (kind === 'directory') return { kind, ...entry }
  if (kind === 'symlink') return { kind, ...entry, target: linkTargetOf(path) }
  const content = contentOf(path, () => options.onModified?.(found, 'changed'))
  if (content instanceof Uint8Array && options.admitsContent?.(found, content) === false) return undefined
  return { kind, ...entry, content }
}

/**
 * Yields the upload entries for the tree at `path`, with `name` as its root. Throws at the end if skipping the unreadable
 * entries has left no file. That aborts the upload, so that nothing is pinned.
 */
export async function* entriesAt (path: string, name: string, options: WalkOptions): AsyncGenerator<UploadEntry> {
  let firstFailure: string | undefined
  let hasFile = false
  const watched: WalkOptions = {
    ...options,
    onUnreadable: (found, reason) => {
      firstFailure ??= reason
      options.onUnreadable?.(found, reason)
    }
  }
  for await (const found of walk(path, watched)) {
    let entry: UploadEntry | undefined
    try {
      entry = entryOf(found, name, options)
    } catch (error) {
      skip(found, error, watched)
    }
    hasFile ||= entry?.kind === 'file'
    if (entry !== undefined) yield entry
  }
  if (firstFailure !== undefined && !hasFile) {
    throw new UsageError(
      `nothing was added, because no file in ${path.toWellFormed()} can be read (${firstFailure}). Check its permissions, and that its files are available on this computer`
    )
  }
}

export async function* chunksOf (content: Content): AsyncGenerator<Uint8Array> {
  yield* content instanceof Uint8Array ? [content] : content instanceof Blob ? content.stream() : content
}

/** Passes content through a stream. The result for a small file is in memory too, so that it can share a packet. */
export async function mapContent (
  content: Content,
  convert: (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>
): Promise<Uint8Array | AsyncIterable<Uint8Array>> {
  const converted = convert(chunksOf(content))
  return content instanceof Uint8Array ? concat(await toArray(converted)) : converted
}

/** Converts upload entries to the form that an importer in this process accepts, with file content as chunks. */
export async function* streamedEntries (entries: AsyncIterable<UploadEntry>): AsyncGenerator<AddEntry> {
  for await (const entry of entries) {
    yield entry.kind === 'file' ? { ...entry, content: chunksOf(entry.content) } : entry
  }
}

export interface Totals {
  /** The number of entries other than directories. */
  readonly files: number
  readonly bytes: number
}

/** Receives an entry. Only a regular file and a symbolic link have `stats`. */
export type OnEntry = (found: Found, stats?: BigIntStats) => void

/** Counts the files at or below `path`, and adds up their sizes. */
export async function totalsAt (path: string, options: WalkOptions, onEntry?: OnEntry): Promise<Totals> {
  let [files, bytes] = [0, 0]
  for await (const found of walk(path, options)) {
    let stats: BigIntStats | undefined
    try {
      if (found.kind === 'file' || found.kind === 'symlink') {
        stats = lstatSync(onDisk(found.path), { bigint: true, throwIfNoEntry: false })
      }
    } catch (cause) {
      skip(found, fileError('lstat', found.path, cause), options)
    }
    if (stats?.isFile() === true && options.admitsFile?.(found, stats) === false) continue
    onEntry?.(found, stats)
    if (found.kind !== 'directory') files++
    if (found.kind === 'file') bytes += Number(stats?.size ?? 0)
  }
  return { files, bytes }
}
