/**
 * Finds the entries whose CIDs differ from those in a stored version although they are unchanged. Another program may
 * have stored them with other settings, such as kubo with CIDv0, or with attributes that this publish does not store.
 * Their CIDs are kept, so that links to them work and their attributes are not lost.
 */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../../../../src/base/async/concurrently.ts'
import type { Linked } from '../../../../../src/content/adder/directory.ts'
import { directoryLinks } from '../../../../../src/content/ipfs/dag/content-reader.ts'
import { pathBelow } from '../../../../../src/content/ipfs/dag/path-below.ts'
import { type FileMetadata, type UnixFsNode, unixFsNode } from '../../../../../src/content/ipfs/dag/unixfs-node.ts'
import type { Tree } from '../../../../../src/content/versions/changes.ts'
import { versionsOf } from '../../../../../src/model/blocks/block.ts'
import type { PublishContext } from '../../lookup/requests.ts'
import { uploadBar } from '../../progress/progress.ts'
import { FileError, type Totals } from '../../upload/files.ts'
import { matchesStored } from '../../upload/same-bytes.ts'
import type { ReadableTree } from '../versions.ts'
import type { LocalContent } from './content.ts'
import type { FileCache } from './file-cache.ts'

export interface Comparison {
  readonly content: LocalContent
  readonly totals: Totals
  /** Receives the results. It must have been filled from the same content as the local tree. */
  readonly cache?: FileCache | undefined
}

export interface Kept {
  /** The local tree, in which each unchanged entry has its stored CID. */
  readonly tree: Tree
  /** True if a CID was replaced. */
  readonly hasKept: boolean
}

/** Compares the attributes for which `local` has a key, which are those that the command stores or removes. */
export const matchesMetadata = (local: FileMetadata, stored: FileMetadata = {}, values = local): boolean =>
  (['mode', 'mtime'] as const).every((key) => !(key in local) || values[key] === stored[key])

type FolderNode = Extract<UnixFsNode, { readonly kind: 'directory' | 'shard' }>

/** Returns the root node of a folder, or undefined for anything else. */
async function folderNode (cid: CID, { blockGet }: ReadableTree): Promise<FolderNode | undefined> {
  const node = cid.code === dagPb.code ? unixFsNode(cid, await blockGet(cid, {})) : undefined
  return node?.kind === 'directory' || node?.kind === 'shard' ? node : undefined
}

/** Returns the entries and the metadata of a folder. Returns undefined without a node, or if a name is repeated. */
async function readFolder (node: FolderNode | undefined, tree: ReadableTree) {
  if (node === undefined) return undefined
  const entries = new Map<string, Linked>()
  for await (const link of directoryLinks(node, tree.blockGet, {})) {
    if (entries.has(link.name)) return undefined
    entries.set(link.name, { cid: link.cid, size: Number(link.size) })
  }
  return { entries, metadata: node.metadata }
}

/**
 * Compares the entries whose CIDs differ between `local`, which is the tree of the local content, and `stored`. A file
 * is unchanged if its bytes and attributes match. A folder is unchanged if its attributes and all of its entries are.
 * Only the attributes that the command stores or removes are compared.
 */
export async function keepUnchanged (
  { err, signal, isQuiet }: PublishContext,
  { content, totals, cache }: Comparison,
  local: ReadableTree,
  stored: ReadableTree
): Promise<Kept> {
  /** The entries of each changed folder, by the CID object in its parent, because equal CIDs can be at several paths. */
  const changedFolders = new Map<CID, ReadonlyMap<string, CID>>()
  const bar = uploadBar(totals.bytes, err, isQuiet)
  let [compared, filesRead, hasKept] = [0, 0, false]

  async function isSameFile (path: string, old: Linked): Promise<boolean> {
    filesRead++
    const isSame = await matchesStored(
      content.pathOf(path),
      { cid: old.cid, blockGet: stored.blockGet },
      {
        signal,
        matchesMetadata: (metadata) => matchesMetadata(content.metadataOf(path), metadata),
        onBytes: (bytes) => bar?.update(compared += bytes)
      }
    ).catch((error: unknown) => {
      // A file that cannot be read counts as changed, so that its upload reports the cause.
      if (error instanceof FileError) return false
      throw error
    })
    if (isSame) cache?.replace(path, old)
    return isSame
  }

  async function isSameFolder (path: string, cid: CID, node: FolderNode, old: Linked): Promise<boolean> {
    if (cache?.keptFolder(cid)?.equals(old.cid) === true) return true
    const [now, before] = [await readFolder(node, local), await readFolder(await folderNode(old.cid, stored), stored)]
    if (now === undefined || before === undefined) return false
    const entries = new Map(Array.from(now.entries, ([name, entry]) => [name, entry.cid]))
    const [earlierReads, folders] = [filesRead, [] as Array<() => Promise<void>>]
    await forEachConcurrently([...entries], 8, async ([name, each]) => {
      const former = before.entries.get(name)
      if (former === undefined || former.cid.equals(each)) return
      const subfolder = await folderNode(each, local)
      const keep = async () => void entries.set(name, await kept(pathBelow(path, name), each, subfolder, former))
      // Subfolders are compared one at a time, which limits the number of open files.
      if (subfolder === undefined) await keep()
      else folders.push(keep)
    })
    for (const keep of folders) await keep()
    changedFolders.set(cid, entries)
    const isSame = matchesMetadata(content.metadataOf(path), before.metadata, now.metadata ?? {})
      && entries.size === before.entries.size
      && [...entries].every(([name, each]) => each.equals(before.entries.get(name)?.cid))
    // Remember only what follows from the CIDs. A file on disk may have changed since the folder's CID was computed.
    if (isSame && filesRead === earlierReads) cache?.keepFolder(cid, old.cid)
    return isSame
  }

  /** Returns the stored CID if the entry is unchanged, and otherwise the local one. A file has no `node`. */
  async function kept (path: string, cid: CID, node: FolderNode | undefined, old: Linked): Promise<CID> {
    if (cid.equals(old.cid)) return cid
    const isSame = versionsOf(cid).some((each) => each.equals(old.cid))
      || await (node === undefined ? isSameFile(path, old) : isSameFolder(path, cid, node, old))
    hasKept ||= isSame
    return isSame ? old.cid : cid
  }

  try {
    const root = await kept('', local.root, await folderNode(local.root, local), {
      cid: stored.root,
      size: stored.size
    })
    return { tree: { root, entriesOf: async (cid) => changedFolders.get(cid) ?? await local.entriesOf(cid) }, hasKept }
  } finally {
    bar?.clear()
    await cache?.save()
  }
}
