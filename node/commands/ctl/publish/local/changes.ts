/** Finds what has changed in a folder since its base, as two trees that contain only the changed paths. */
import { CID } from 'multiformats/cid'
import { readdirSync } from 'node:fs'
import { nameOfBytes } from '../../../../../src/base/encoding/file-names.ts'
import { type Entries, nodeAt, StoredNode, type TreeNode } from '../../../../../src/content/versions/merge/nodes.ts'
import type { NameState } from '../../../../../src/content/versions/names.ts'
import { codeOf } from '../../../../system/files.ts'
import type { CtlContext } from '../../command.ts'
import type { BaseEntry } from '../../folder-base/base-file.ts'
import { localMatchesBase, storedMatchesBase } from '../../folder-base/digest.ts'
import { type FolderBase, includesVersion } from '../../folder-base/folder-base.ts'
import { onDisk } from '../../upload/files.ts'
import { matchesStored } from '../../upload/same-bytes.ts'
import { rootOf } from '../versions.ts'
import type { LocalContent } from './content.ts'

/** The CID of each local file and link by its path. A folder has no CID. */
export type LocalEntries = ReadonlyMap<string, CID | undefined>

export const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')))
const lastSegment = (path: string): string => path.slice(path.lastIndexOf('/') + 1)

/** An entry of the local folder, or of its base. */
export class PathNode implements TreeNode {
  readonly path: string
  readonly cid: CID | undefined
  /** Set for a file of the base. */
  readonly recorded: BaseEntry | undefined
  readonly children: Map<string, PathNode> | undefined

  /** Creates a file if it has a CID, and otherwise a folder. */
  constructor (path: string, cid?: CID, recorded?: BaseEntry) {
    this.path = path
    this.cid = cid
    this.recorded = recorded
    this.children = cid === undefined ? new Map() : undefined
  }

  async entries (): Promise<Entries | undefined> {
    return await Promise.resolve(this.children)
  }

  /** Adds a node below this one, with its missing parents, unless its path is taken. Returns the node at that path. */
  add (node: PathNode): PathNode | undefined {
    if (node.path === '') return this
    const siblings = this.add(new PathNode(parentOf(node.path)))?.children
    if (siblings?.has(lastSegment(node.path)) === false) siblings.set(lastSegment(node.path), node)
    return siblings?.get(lastSegment(node.path))
  }
}

/**
 * Returns a function that checks whether a local path may exist. It compares names exactly, because a file system that
 * ignores case would still find a renamed file under its old name. A folder that cannot be read may contain anything.
 */
export function existenceCheck (content: LocalContent): (path: string) => boolean {
  const folders = new Map<string, ReadonlySet<string> | undefined>()
  const namesIn = (folder: string): ReadonlySet<string> | undefined => {
    try {
      return new Set(readdirSync(onDisk(content.pathOf(folder)), 'buffer').map(nameOfBytes))
    } catch (error) {
      return ['ENOENT', 'ENOTDIR'].includes(codeOf(error) ?? '') ? new Set() : undefined
    }
  }
  const mayExist = (path: string): boolean => {
    if (path === '') return true
    const parent = parentOf(path)
    if (!folders.has(parent)) folders.set(parent, mayExist(parent) ? namesIn(parent) : new Set())
    return folders.get(parent)?.has(lastSegment(path)) !== false
  }
  return mayExist
}

/** Returns a function that checks whether the name has had an entry of the base. Only then can someone have removed it. */
function confirmation (context: CtlContext, state: NameState): (path: string, entry: BaseEntry) => Promise<boolean> {
  const roots = state.versions.map((version) => rootOf(context, version))
  const included = new Map<string, boolean>()
  return async (path, { isFolder, cid, version }) => {
    const key = `${version?.number} ${version?.author}`
    if (!included.has(key)) included.set(key, version !== undefined && includesVersion(state, version))
    if (included.get(key) === true) return true
    for (const root of roots) {
      const node = await nodeAt(root, path).catch(() => context.signal.throwIfAborted())
      if (node !== undefined && (isFolder || node.cid?.toString() === cid)) return true
    }
    return false
  }
}

export interface LocalChanges {
  /** The changed and removed paths, as they were. */
  readonly before: PathNode
  /** The changed and added paths, as they are. */
  readonly after: PathNode
  /** The paths in `after`, without the folders that are only parents. */
  readonly changed: readonly string[]
  /** The paths of the base that no longer exist locally. */
  readonly missing: readonly string[]
  /** The number of files that were removed, and not merely moved. */
  readonly removed: number
}

export async function localChanges (
  context: CtlContext,
  { content, base }: { readonly content: LocalContent, readonly base: FolderBase },
  local: LocalEntries,
  state: NameState
): Promise<LocalChanges> {
  const [before, after, changed, missing] = [new PathNode(''), new PathNode(''), [] as string[], [] as string[]]
  const [isConfirmed, mayExist] = [confirmation(context, state), existenceCheck(content)]
  const [{ blockGet }, { author, number }] = [rootOf(context, state.current), state.current]
  const addRecorded = (path: string, entry: BaseEntry) =>
    before.add(new PathNode(path, entry.isFolder ? undefined : CID.parse(entry.cid ?? ''), entry))

  async function isUnchanged (path: string, cid: CID | undefined, entry: BaseEntry): Promise<boolean> {
    if (cid === undefined || entry.isFolder) return cid === undefined && entry.isFolder
    const [localCid, digest] = [cid.toString(), content.log?.digestOf(path)]
    if (localCid === entry.cid || localCid === entry.localCid) return true
    const isSame = digest !== undefined && entry.digest !== undefined
      ? digest === entry.digest
      : await localMatchesBase(content.pathOf(path), entry, blockGet, context.signal)
    if (isSame) base.set(path, { ...entry, localCid, digest })
    return isSame
  }

  for (const [path, cid] of local) {
    const found = base.entries.get(path)
    const entry = found !== undefined && await isConfirmed(path, found) ? found : undefined
    const isSame = entry !== undefined && await isUnchanged(path, cid, entry)
    if (isSame && entry.version === undefined) base.set(path, { ...entry, version: { author, number } })
    if (isSame) continue
    if (entry !== undefined) addRecorded(path, entry)
    after.add(new PathNode(path, cid))
    changed.push(path)
  }
  const localCids = new Set(Array.from(local.values(), (cid) => cid?.toString() ?? ''))
  let removed = 0
  for (const [path, entry] of base.entries) {
    if (local.has(path) || mayExist(path)) continue
    missing.push(path)
    if (!content.admits(path, entry.isFolder) || !await isConfirmed(path, entry)) continue
    addRecorded(path, entry)
    if (!entry.isFolder && !localCids.has(entry.localCid ?? entry.cid ?? '')) removed++
    let parent = parentOf(path)
    while (parent !== '' && !local.has(parent)) parent = parentOf(parent)
    after.add(new PathNode(parent, local.get(parent)))
  }
  return { before, after, changed, missing, removed }
}

/** Compares a stored file with a local one, or with one of the base. Those two are already known to differ. */
export const byteComparison =
  (content: LocalContent, signal: AbortSignal) => async (stored: TreeNode, other: TreeNode): Promise<boolean> => {
    if (!(stored instanceof StoredNode) || !(other instanceof PathNode)) return false
    return other.recorded === undefined
      ? await matchesStored(content.pathOf(other.path), stored, { signal })
      : await storedMatchesBase(stored, other.recorded, signal)
  }
