/** Downloads the file or directory tree of a CID to disk. */
import { randomBytes } from 'node:crypto'
import { createWriteStream, lstatSync, renameSync } from 'node:fs'
import { chmod, lstat, lutimes, mkdir, readdir, rm, symlink } from 'node:fs/promises'
import { dirname, join, relative, sep } from 'node:path'
import { pipeline } from 'node:stream/promises'
import type { ContentOptions, RemoteNode } from '../../../src/api/client/content.ts'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { abortWith } from '../../../src/base/async/signals.ts'
import { nameOfBytes } from '../../../src/base/encoding/file-names.ts'
import type { FileMetadata } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { codeOf } from '../../system/files.ts'
import { retryWhileInUse } from '../../system/rename.ts'
import { UsageError } from './command.ts'
import type { ContentSource } from './content-source.ts'
import type { Decrypt } from './encryption.ts'
import { onDisk } from './upload/files.ts'

const concurrentFiles = 8

/** The local path to which a file, directory or symlink is written. */
export interface Destination {
  readonly path: string
  /** The CID or path of the content. */
  readonly source: string
  /**
   * Whether a file or folder with exactly this name existed before the download. If it did not, anything found at
   * `path` is a name conflict, which can occur on file systems that ignore case or Unicode normalization.
   */
  readonly existed: boolean
}

/**
 * Applies the stored mode and mtime. The mode ignores the umask and is not applied to symlinks. Unlike kubo, this drops
 * the setuid and setgid bits, which would let a downloaded program run with the rights of the user who downloaded it.
 */
async function restore (path: string, { kind, mode, mtime }: FileMetadata & Pick<RemoteNode, 'kind'>): Promise<void> {
  if (mode !== undefined && kind !== 'symlink') await chmod(onDisk(path), mode & 0o1777)
  // Pass the time as a string, because Node.js replaces a negative number (before 1970) with the current time.
  if (mtime !== undefined) await lutimes(onDisk(path), String(mtime), String(mtime))
}

/**
 * Creates a file or symlink under a temporary name and then renames it, so that a partial file is never visible.
 * Returns false if the final name is taken.
 */
async function writeAtomically (
  { path, existed }: Destination,
  node: RemoteNode,
  make: (partial: string | Buffer) => Promise<void>
): Promise<boolean> {
  const partial = join(dirname(path), `.${randomBytes(6).toString('hex')}.partial`)
  let isWritten = false
  try {
    await make(onDisk(partial))
    await restore(partial, node)
    isWritten = await retryWhileInUse(() => {
      // Check and rename synchronously, so that no other downloaded file can take the name in between.
      if (!existed && lstatSync(onDisk(path), { throwIfNoEntry: false }) !== undefined) return false
      renameSync(onDisk(partial), onDisk(path))
      return true
    })
    return isWritten
  } finally {
    if (!isWritten) await rm(onDisk(partial), { force: true })
  }
}

/**
 * Creates or reuses a directory, and returns the names of its existing entries. Returns undefined if the directory's
 * name conflicts with another entry.
 */
async function makeFolder ({ path, existed }: Destination, { mode }: FileMetadata): Promise<Set<string> | undefined> {
  // Give the owner full access to the directory until its entries are written.
  const writable = (mode ?? 0o777) & 0o777 | 0o700
  try {
    await mkdir(onDisk(path), writable)
    return new Set()
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error
    if (!existed) return undefined
    // Reject a symlink, which would redirect the files to another folder.
    if (!(await lstat(onDisk(path))).isDirectory()) throw error
    if (mode !== undefined) await chmod(onDisk(path), writable)
    return new Set((await readdir(onDisk(path), 'buffer')).map(nameOfBytes))
  }
}

/**
 * Downloads a file or tree to `path`. Symlinks are created last, so that nothing is written through them. Returns the
 * entries that were skipped because of a name conflict. With `byPath`, entries are requested by path, not by CID.
 */
export async function download (
  from: Pick<ContentSource, 'node'>,
  target: string,
  path: string,
  options: ContentOptions & {
    readonly signal: AbortSignal,
    readonly decrypt?: Decrypt | undefined,
    readonly byPath?: boolean
  }
): Promise<readonly Destination[]> {
  // The first failure aborts the other downloads.
  const failed = new AbortController()
  const { signal } = failed
  abortWith(failed, options.signal)
  const links: Array<readonly [Destination, Extract<RemoteNode, { kind: 'symlink' }>]> = []
  const folders: Array<readonly [string, FileMetadata]> = []
  const skipped: Destination[] = []
  // The caller's timeout applies only to the request for the root. Requests for the entries below the root are limited
  // only by the peer's own timeout.
  const nodeAt = async (remote: string, timeout: number | undefined): Promise<RemoteNode> =>
    await from.node(remote, { signal, timeout })

  /** Writes a node. For a directory, creates its subdirectories and yields the entries that remain to be downloaded. */
  async function* write (node: RemoteNode, to: Destination): AsyncGenerator<Destination> {
    if (node.kind === 'symlink') {
      links.push([to, node])
      return
    }
    if (node.kind === 'file') {
      const isWritten = await writeAtomically(to, node, async (partial) => {
        const content = options.decrypt?.(node.content, relative(path, to.path) || 'the file') ?? node.content
        await pipeline(content, createWriteStream(partial, { mode: (node.mode ?? 0o666) & 0o777 }), { signal })
      })
      if (!isWritten) skipped.push(to)
      return
    }
    const present = await makeFolder(to, node)
    if (present === undefined) {
      skipped.push(to)
      // Stop reading the directory's entries, so that the HTTP connection is released.
      for await (const _ of node.entries) break
      return
    }
    const names = new Set<string>()
    for await (const { name, cid, type } of node.entries) {
      signal.throwIfAborted()
      if (sep === '\\' && /[\\:]/.test(name)) {
        throw new Error(`Windows cannot store the name ${JSON.stringify(name)} of ${cid}`)
      }
      const source = options.byPath === true ? `${to.source}/${name}` : cid
      const child = { path: join(to.path, name), source, existed: present.has(name) }
      if (names.has(name)) {
        skipped.push(child)
        continue
      }
      names.add(name)
      if (type === 'directory') yield* write(await nodeAt(source, 0), child)
      else yield child
    }
    folders.push([to.path, { mode: node.mode, mtime: node.mtime }])
  }
  // Downloads one directory entry. An entry that is listed as a file may be a subdirectory that the peer could not read
  // in time. In that case, this function downloads its children too.
  const fetchEntry = async (to: Destination): Promise<void> => {
    for await (const child of write(await nodeAt(to.source, 0), to)) await fetchEntry(child)
  }
  const root = await nodeAt(target, options.timeout)
  if (await lstat(path).then((found) => found.isDirectory(), () => false) && root.kind !== 'directory') {
    throw new UsageError(`cannot save the file as ${path}: a directory with that name exists`)
  }
  // Yields the entries to download. On an error, it aborts the `failed` signal instead of throwing, so that the running
  // downloads remove their partial files before `download` throws.
  async function* entries (): AsyncGenerator<Destination> {
    try {
      yield* write(root, { path, source: target, existed: true })
    } catch (error) {
      failed.abort(error)
    }
  }
  await forEachConcurrently(entries(), concurrentFiles, async (to) => {
    await fetchEntry(to).catch((error: unknown) => failed.abort(error))
  })
  signal.throwIfAborted()
  for (const [to, link] of links) {
    const isWritten = await writeAtomically(to, link, async (partial) => {
      await symlink(onDisk(link.target), partial)
    })
    if (!isWritten) skipped.push(to)
  }
  // Restore the mode and mtime of directories last, because writing an entry changes its directory's mtime. Restore
  // children before parents, because a parent's mode may deny access to them.
  for (const [folder, metadata] of folders.toSorted(([a], [b]) => b.length - a.length)) {
    await restore(folder, { kind: 'directory', ...metadata })
  }
  return skipped
}
