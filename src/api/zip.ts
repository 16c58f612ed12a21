/** Packs a directory into a ZIP archive. A server streams it to the browser, and a tab builds it itself. */
import { makeZip, predictLength } from 'client-zip'
import { chunksOf } from '../base/async/stream-chunks.ts'
import { bytesOfName } from '../base/encoding/file-names.ts'
import type { ContentNode } from '../content/ipfs/dag/content-reader.ts'
import { isWindowsFolderMode } from '../content/ipfs/dag/folder-mode.ts'
import { FolderNames, safeFileName } from '../content/ipfs/dag/portable-names.ts'
import type { FileMetadata } from '../content/ipfs/dag/unixfs-node.ts'
import { ApiError, badRequest } from './errors.ts'

export interface ZipEntry {
  readonly name: string
  readonly cid: string
  readonly size: bigint
  readonly isDirectory: boolean
}

type Items<T> = AsyncIterable<T> | Iterable<T>

/** Reads content by CID, with its stored mode and time. */
export interface ZipSource {
  readonly list: (cid: string) => Promise<FileMetadata & { readonly entries: Items<ZipEntry> }>
  /** The content is the bytes of a file, or the target of a symbolic link. */
  readonly read: (cid: string) => Promise<FileMetadata & { readonly content: Items<Uint8Array> }>
  /** True if files may be shorter than they are listed. The size of the archive is then an upper bound too. */
  readonly listsUpperBounds?: boolean
  /** Called with the path of each entry while the tree is listed. It can throw to refuse the archive. */
  readonly onEntry?: (path: string) => void
  /** What the user can do about a folder that is too large. @default the advice to use `pinswarm get` */
  readonly remedy?: string
}

/** Returns a source that reads through `open`, which takes a CID. */
export const contentSource = (open: (cid: string) => Promise<ContentNode>): ZipSource => ({
  async list (cid) {
    const node = await open(cid)
    if (node.kind !== 'directory') throw badRequest(`${cid} is not a directory`)
    const entries = async function* () {
      for await (const entry of node.entries()) {
        yield { name: entry.name, cid: entry.cid.toString(), size: entry.size, isDirectory: entry.kind === 'directory' }
      }
    }
    return { mode: node.mode, mtime: node.mtime, entries: entries() }
  },
  async read (cid) {
    const node = await open(cid)
    if (node.kind === 'directory') throw new Error(`${cid} was listed as a file, but is a directory`)
    return {
      mode: node.mode,
      mtime: node.mtime,
      content: node.kind === 'file' ? node.content() : [bytesOfName(node.target)]
    }
  }
})

/** The most entries that the ZIP format counts without its 64-bit extension. */
const maxEntries = 65_535
const maxPathLength = 1024

const tooLarge = (reason: string, { remedy = 'Download the folder with `pinswarm get`' }: ZipSource): ApiError =>
  new ApiError(409, `cannot create an archive: ${reason}. ${remedy}`)

/**
 * Returns the directory and all entries below it, with their paths as names. The system that extracts the archive is
 * unknown, so an entry is renamed if any common file system would reject its name, or confuse it with another.
 */
async function entriesBelow (root: ZipEntry, source: ZipSource): Promise<ReadonlyArray<ZipEntry & FileMetadata>> {
  const found: Array<ZipEntry & FileMetadata> = [root]
  // The loop also visits the entries that it appends.
  for (const [at, parent] of found.entries()) {
    if (!parent.isDirectory) continue
    const [names, { entries, mode, mtime }] = [new FolderNames(), await source.list(parent.cid)]
    found[at] = { ...parent, mode: isWindowsFolderMode(mode) ? undefined : mode, mtime }
    for await (const entry of entries) {
      const portable = names.addPortably(entry.name)
      if (portable === undefined) throw tooLarge(`too many entries of ${parent.name} have the same name`, source)
      const name = `${parent.name}/${portable}`
      if (found.length === maxEntries) throw tooLarge(`the folder has more than ${maxEntries} entries`, source)
      if (name.length > maxPathLength) throw tooLarge(`a path is longer than ${maxPathLength} characters`, source)
      source.onEntry?.(name)
      found.push({ ...entry, name })
    }
  }
  return found
}

/** Yields a file's bytes. Throws if they differ from the listed size, which the archive's size was computed from. */
async function* bytesOf (
  { name, size }: ZipEntry,
  content: Items<Uint8Array>,
  source: ZipSource
): AsyncGenerator<Uint8Array> {
  let read = 0n
  for await (const chunk of content) {
    read += BigInt(chunk.length)
    if (read > size) break
    yield chunk
  }
  if (source.listsUpperBounds === true ? read > size : read !== size) {
    throw new Error(`${name} does not have the ${size} bytes that its folder lists`)
  }
}

/** Converts stored attributes. The format has local times from 1980 to 2107, so any other one gets the nearest of those. */
function attributesOf ({ mode, mtime }: FileMetadata): { readonly mode?: number, readonly lastModified?: Date } {
  const [earliest, latest] = [new Date(1980, 0, 1).getTime(), new Date(2107, 11, 31).getTime()]
  return {
    // The writer would replace the mode 0 with one that lets everyone read the file.
    ...mode !== undefined && { mode: mode & 0o777 || 0o200 },
    ...mtime !== undefined && { lastModified: new Date(Math.min(Math.max(mtime * 1000, earliest), latest)) }
  }
}

/**
 * Returns an uncompressed archive that extracts to the folder `name`. A symbolic link becomes a file that contains its
 * target. The tree is listed first, so the size is known, and a folder that is too large fails before the first byte.
 */
export async function zipOf (
  cid: string,
  name: string,
  source: ZipSource
): Promise<{ readonly size: bigint, readonly content: AsyncIterable<Uint8Array> }> {
  const entries = await entriesBelow({ name: safeFileName(name) || '_', cid, size: 0n, isDirectory: true }, source)
  const members = async function* () {
    for (const entry of entries) {
      const [name, file] = [bytesOfName(entry.name), entry.isDirectory ? undefined : await source.read(entry.cid)]
      yield file === undefined
        ? { name, ...attributesOf(entry) }
        : { name, ...attributesOf(file), size: entry.size, input: bytesOf(entry, file.content, source) }
    }
  }
  const listed = function* () {
    for (const { name, size, isDirectory } of entries) {
      yield isDirectory ? { name: bytesOfName(name) } : { name: bytesOfName(name), size }
    }
  }
  const content = async function* (): AsyncGenerator<Uint8Array> {
    yield* chunksOf(makeZip(members()))
  }
  return { size: predictLength(listed()), content: content() }
}
