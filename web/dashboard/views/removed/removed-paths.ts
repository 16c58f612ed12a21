/** Finds the files and folders that earlier versions of a name have, and the current one lacks. */
import { toArray } from '../../../../src/base/async/to-array.ts'
import type { AbortOptions } from '../../../../src/base/component.ts'
import { pathBelow } from '../../../../src/content/ipfs/dag/path-below.ts'
import {
  isIdentical,
  namesIn,
  nodeAt,
  type TreeNode,
  validEntriesOf
} from '../../../../src/content/versions/merge/nodes.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { keysOf } from '../../../../src/content/versions/recipients.ts'
import { treeOf } from '../../encryption/version-blocks.ts'
import { timeOfVersion } from '../../format.ts'
import type { Session } from '../../session/session.ts'

export interface RemovedPath {
  readonly state: NameState
  readonly path: string
  /** The last version that has the path. */
  readonly version: NameVersion
  readonly removedAt: number
}

interface Difference {
  readonly path: string
  readonly node: TreeNode
  readonly isRemoved: boolean
}

/** Yields the entries that only one of two folders has. Unlike `changesBetween`, it does not read those entries. */
async function* differences (path: string, before: TreeNode, after: TreeNode): AsyncGenerator<Difference> {
  const from = await validEntriesOf(before)
  const to = from && await validEntriesOf(after)
  for (const name of to === undefined ? [] : namesIn(from, to)) {
    const [old, now] = [from?.get(name), to?.get(name)]
    const node = old ?? now
    if (node === undefined || isIdentical(old, now)) continue
    if (old !== undefined && now !== undefined) yield* differences(pathBelow(path, name), old, now)
    else yield { path: pathBelow(path, name), node, isRemoved: now === undefined }
  }
}

/** The number of new entries that are read to find the files that were moved into new folders. */
const maxSearched = 100

/** Returns the CIDs of new entries, and of what they contain. */
async function cidsIn (added: readonly TreeNode[]): Promise<ReadonlySet<string>> {
  let nodes = added
  for (let at = 0; at < Math.min(nodes.length, maxSearched); at++) {
    nodes = nodes.concat([...(await validEntriesOf(nodes[at]))?.values() ?? []])
  }
  return new Set(nodes.map(({ cid }) => String(cid)))
}

/** Yields the paths that were removed since the Unix time `since`, latest first. Moved entries do not count. */
export async function* removedPaths (
  session: Session,
  state: NameState,
  since: number,
  options: AbortOptions
): AsyncGenerator<RemovedPath> {
  const { current, conflicts, versions } = state
  const root = treeOf(session, current, options)
  const found = new Set<string>()
  let [newer, after] = [current, root]
  for (const version of versions) {
    if ([current, ...conflicts].some(({ cid }) => cid === version.cid)) continue
    // A path can be restored only from a version with the same keys.
    if (timeOfVersion(newer) < since || keysOf(version) !== keysOf(current)) return
    const before = treeOf(session, version, options)
    const { removed = [], added = [] } = Object.groupBy(
      await toArray(differences('', before, after)),
      ({ isRemoved }) => isRemoved ? 'removed' : 'added'
    )
    const moved = await cidsIn(removed.length === 0 ? [] : added.map(({ node }) => node))
    for (const { path, node } of removed) {
      if (found.has(path) || moved.has(String(node.cid)) || await nodeAt(root, path) !== undefined) continue
      found.add(path)
      yield { state, path, version, removedAt: timeOfVersion(newer) }
    }
    newer = version
    after = before
  }
}
