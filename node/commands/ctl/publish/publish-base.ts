/** Opens the base of a folder for `publish`, and records a version that equals the folder. */
import { forEachConcurrently } from '../../../../src/base/async/concurrently.ts'
import type { Linked } from '../../../../src/content/adder/directory.ts'
import { pathBelow } from '../../../../src/content/ipfs/dag/path-below.ts'
import { StoredNode } from '../../../../src/content/versions/merge/nodes.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import type { CtlContext } from '../command.ts'
import { FolderBase } from '../folder-base/folder-base.ts'
import { parentOf } from './local/changes.ts'
import type { LocalContent } from './local/content.ts'
import type { FileCache } from './local/file-cache.ts'

export interface PublishBase {
  readonly base: FolderBase
  /**
   * The CIDs of the content that this folder has had. Undefined if the folder has neither a base nor a cache, so that
   * its own removals cannot be told from other people's additions.
   */
  readonly ownCids: ReadonlySet<string> | undefined
}

/** Opens the base. Without one, it takes the files of the cache, which is all that pinswarm 0.6.0 has recorded. */
export async function openBase (
  context: CtlContext,
  { name, content, cache }: { readonly name: string, readonly content: LocalContent, readonly cache: FileCache },
  state: NameState | undefined
): Promise<PublishBase> {
  const base = await FolderBase.open(context, name, content.path, state)
  if (base.exists) return { base, ownCids: new Set([...base.entries.values()].flatMap(({ cid }) => cid ?? [])) }
  const cached = await cache.lastRun()
  if (cached?.source === content.path && cached.isEncrypted) base.markEncrypted()
  // The cache of another folder, such as this one before it was moved, must never make a merge remove anything.
  for (const [path, cid] of cached?.source === content.path ? cached.files : []) {
    base.set(path, { isFolder: false, cid })
    for (let parent = parentOf(path); parent !== ''; parent = parentOf(parent)) base.set(parent, { isFolder: true })
  }
  return { base, ownCids: cached && new Set(cached.files.values()) }
}

/**
 * Lists the entries of a version that equals the local content, by path. Reads only the blocks of folders, and does not
 * enter those for which `isKnown` returns true.
 */
export async function entriesOfVersion (
  root: StoredNode,
  content: LocalContent,
  isKnown: (path: string, folder: Linked) => boolean = () => false
): Promise<ReadonlyMap<string, Linked>> {
  const found = new Map<string, Linked>()
  for (const pending = [{ path: '', node: root }]; pending.length > 0;) {
    await forEachConcurrently(pending.splice(0), 8, async ({ path, node }) => {
      found.set(path, { cid: node.cid, size: node.size })
      if (!content.wasFolder(path) || isKnown(path, node)) return
      for (const [name, entry] of await node.entries() ?? []) {
        if (entry instanceof StoredNode) pending.push({ path: pathBelow(path, name), node: entry })
      }
    })
  }
  return found
}

/** Returns true if the base already describes everything in this folder. */
export const describes = (base: FolderBase, path: string, { cid }: Linked): boolean =>
  base.entries.get(path)?.cid === cid.toString()

/**
 * Makes the base equal to a version. An excluded path leaves the base too, because the version has dropped it, and a
 * later merge must send it again.
 */
export async function recordVersion (
  base: FolderBase,
  content: LocalContent,
  { author, number }: NameVersion,
  entries: ReadonlyMap<string, Linked>
): Promise<void> {
  const unchanged = new Set([...entries].flatMap(([path, entry]) => describes(base, path, entry) ? path : []))
  const isBelowUnchanged = (path: string): boolean =>
    path !== '' && (unchanged.has(parentOf(path)) || isBelowUnchanged(parentOf(path)))
  for (const path of base.entries.keys()) if (!entries.has(path) && !isBelowUnchanged(path)) base.delete(path)
  for (const [path, { cid }] of entries) {
    const version = (unchanged.has(path) ? base.entries.get(path)?.version : undefined) ?? { author, number }
    const digest = content.log?.digestOf(path)
    base.set(path, { isFolder: content.wasFolder(path), cid: cid.toString(), digest, version })
  }
  await base.save(author)
}
