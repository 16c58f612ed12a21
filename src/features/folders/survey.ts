/** Finds what the user has changed in a folder since its base. It does not look at the name. */
import type { CID } from 'multiformats/cid'
import { formatCid } from '../../base/encoding/cid-text.ts'
import { parentOf, splitPath } from '../../content/ipfs/dag/path-below.ts'
import type { HashedTree, LocalTree } from './local-tree.ts'
import { findMoves, type KeyedFile } from './moves.ts'
import type { Base, BaseEntry } from './record.ts'

export interface Survey {
  /** The entries of the base whose paths still exist, even if they are left out. */
  readonly present: Map<string, BaseEntry>
  /** The entries of the base whose paths no longer exist, unless those are left out. */
  readonly missing: Base
  /** The local paths that are new, or that differ from the base. */
  readonly changed: ReadonlySet<string>
  /** The missing path whose bytes a changed file has, by the path of that file. */
  readonly moves: ReadonlyMap<string, string>
  /** The old path of each new file, changed or not, that seems to have come along with a renamed folder. */
  readonly carried: ReadonlyMap<string, string>
}

export const keysOf = ({ cid, localCid, digest }: BaseEntry): KeyedFile[1] => [cid, localCid, digest]

/** Returns the sizes of the files whose digests are known. */
export const sizesOf = (entries: Iterable<BaseEntry>): ReadonlySet<number> =>
  new Set(Array.from(entries, ({ digest = '' }) => Number.parseInt(digest)))

function sortBase (local: LocalTree, { entries }: HashedTree, base: Base) {
  const [present, missing] = [new Map(base), new Map<string, BaseEntry>()]
  for (const [path, entry] of base) {
    const spelling = entries.has(path) ? path : local.spellingOf(path)
    if (spelling === path) continue
    present.delete(path)
    // The base can have one entry in two spellings, if the name has changed its case. That is no removal.
    if (spelling !== undefined && base.has(spelling)) continue
    // Some file systems list a name in another Unicode form than it was created with. That is no rename.
    if (spelling?.normalize() === path.normalize()) present.set(spelling, entry)
    else if (local.admits(path, entry.isFolder)) missing.set(path, entry)
  }
  return { present, missing }
}

export async function surveyFolder (local: LocalTree, hashed: HashedTree, base: Base): Promise<Survey> {
  const { present, missing } = sortBase(local, hashed, base)

  async function hasRecordedBytes (path: string, cid: CID, entry: BaseEntry): Promise<boolean> {
    if (!await local.isSameFile(path, entry)) return false
    // The CID of a file that is to be encrypted is not computed from its bytes, so it does not identify them.
    present.set(path, { ...entry, localCid: local.isEncrypted ? undefined : cid.toString() })
    return true
  }

  const changed = new Set<string>()
  for (const [path, cid] of hashed.entries) {
    const [entry, text] = [present.get(path), cid && formatCid(cid)]
    const isSame = entry?.isFolder === (cid === undefined)
      && (cid === undefined || text === entry.cid || text === entry.localCid
        || await hasRecordedBytes(path, cid, entry))
    if (!isSame) changed.add(path)
  }

  const gone = [...missing].flatMap(([path, entry]) => entry.isFolder ? [] : [[path, keysOf(entry)] as const])
  const [sizes, added] = [sizesOf(missing.values()), [] as KeyedFile[]]
  for (const path of gone.length === 0 ? [] : changed) {
    const cid = hashed.entries.get(path)
    if (cid !== undefined) added.push([path, [cid.toString(), await local.digestOf(path, sizes)]])
  }
  const moves = findMoves(gone, added)
  const byName = ([path]: KeyedFile): KeyedFile => [path, [splitPath(path)[1]]]
  const named = findMoves(gone.filter(([path]) => missing.has(parentOf(path))).map(byName), added.map(byName))
  const carried = Array.from(named, ([path, from]) => [path, moves.get(path) ?? from] as const)
    .filter(([path, from]) =>
      !present.has(path) && splitPath(path)[1] === splitPath(from)[1] && missing.has(parentOf(from))
    )
  return { present, missing, changed, moves, carried: new Map(carried) }
}
