/**
 * Finds the entries whose CIDs differ from those in a stored version although they are unchanged. Another program may
 * have stored them with other settings, such as kubo with CIDv0, or with attributes that this publish does not store.
 * Their CIDs are kept, so that links to them work and their attributes are not lost.
 */
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { pathBelow } from '../../../src/content/ipfs/dag/path-below.ts'
import { type FileMetadata } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { rootMetadata } from '../../../src/content/versions/attribute-settings.ts'
import {
  folderOf,
  isIdentical,
  StoredNode,
  type TreeNode,
  validEntriesOf
} from '../../../src/content/versions/merge/nodes.ts'
import { versionsOf } from '../../../src/model/blocks/block.ts'
import type { ClientContext } from '../../client/context.ts'
import { FileError, type Totals } from '../disk/files.ts'
import { isSameFile } from '../disk/same-file.ts'
import type { FileCache } from '../record/file-cache.ts'
import type { LocalContent } from './content.ts'

export interface Comparison {
  readonly content: LocalContent
  readonly totals: Totals
  /** Receives the results. It must have been filled from the same content as the local tree. */
  readonly cache?: FileCache | undefined
}

export interface Kept {
  /** The local content, in which each unchanged entry has its stored CID. */
  readonly root: TreeNode
  /** True if a CID was replaced. */
  readonly hasKept: boolean
}

export const storedMetadata = async ({ cid, blockGet }: StoredNode): Promise<FileMetadata> =>
  await rootMetadata(cid, blockGet, {})

/** Compares the attributes for which `local` has a key, which are those that the command stores or removes. */
export const matchesMetadata = (local: FileMetadata, stored: FileMetadata = {}, values = local): boolean =>
  (['mode', 'mtime'] as const).every((key) => !(key in local) || values[key] === stored[key])

/**
 * Compares the entries whose CIDs differ between `local`, which is the tree of the local content, and `stored`. A file
 * is unchanged if its bytes and attributes match. A folder is unchanged if its attributes and all of its entries are.
 * Only the attributes that the command stores or removes are compared.
 */
export async function keepUnchanged (
  { signal, progress }: ClientContext,
  { content, totals, cache }: Comparison,
  local: StoredNode,
  stored: StoredNode
): Promise<Kept> {
  const bar = progress?.(totals.bytes, 'reading')
  let [compared, filesRead, hasKept] = [0, 0, false]

  function keep (old: StoredNode): StoredNode {
    hasKept = true
    return old
  }

  async function keptFile (path: string, now: StoredNode, old: StoredNode): Promise<TreeNode> {
    filesRead++
    const isSame = await isSameFile(content.pathOf(path), old, {
      signal,
      matchesMetadata: (metadata) => matchesMetadata(content.metadataOf(path), metadata),
      onBytes: (bytes) => bar?.update(compared += bytes)
    }).catch((error: unknown) => {
      // A file that cannot be read counts as changed, so that its upload reports the cause.
      if (error instanceof FileError) return false
      throw error
    })
    if (isSame) cache?.replace(path, old)
    return isSame ? keep(old) : now
  }

  async function keptFolder (path: string, now: StoredNode, old: StoredNode): Promise<TreeNode> {
    if (cache?.keptFolder(now.cid)?.equals(old.cid) === true) return keep(old)
    const [entries, before] = [new Map(await now.entries()), await validEntriesOf(old)]
    if (before === undefined) return now
    const [earlierReads, folders] = [filesRead, [] as Array<() => Promise<void>>]
    for (const [name, former] of content.held.size === 0 ? [] : before) {
      if (!content.held.has(pathBelow(path, name))) continue
      entries.set(name, former)
      filesRead++
    }
    await forEachConcurrently([...entries], 8, async ([name, each]) => {
      const former = before.get(name)
      if (!(each instanceof StoredNode) || !(former instanceof StoredNode) || former.cid.equals(each.cid)) return
      const compare = async () => void entries.set(name, await kept(pathBelow(path, name), each, former))
      // Subfolders are compared one at a time, which limits the number of open files.
      if (await each.entries() === undefined) await compare()
      else folders.push(compare)
    })
    for (const compare of folders) await compare()
    const isSame = matchesMetadata(content.metadataOf(path), await storedMetadata(old), await storedMetadata(now))
      && entries.size === before.size && [...entries].every(([name, each]) => isIdentical(each, before.get(name)))
    // Remember only what follows from the CIDs. A file on disk may have changed since the folder's CID was computed.
    if (isSame && filesRead === earlierReads) cache?.keepFolder(now.cid, old.cid)
    return isSame ? keep(old) : { ...folderOf(entries), cid: now.cid }
  }

  /** Returns the stored entry if it is unchanged, and otherwise the local one. */
  async function kept (path: string, now: StoredNode, old: StoredNode): Promise<TreeNode> {
    if (now.cid.equals(old.cid)) return now
    if (versionsOf(now.cid).some((each) => each.equals(old.cid))) return keep(old)
    return await (await now.entries() === undefined ? keptFile : keptFolder)(path, now, old)
  }

  try {
    return { root: await kept('', local, stored), hasKept }
  } finally {
    bar?.clear()
    await cache?.save()
  }
}
