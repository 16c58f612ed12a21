/** Checks whether a folder that merges may change the recipients of its name, which replaces all of the content. */
import { shortList } from '../../base/format-list.ts'
import { parentOf, pathBelow } from '../../content/ipfs/dag/path-below.ts'
import type { TreeNode } from '../../content/versions/merge/nodes.ts'
import { hasMixedKeys } from '../../content/versions/recipients.ts'
import { StoredView } from './stored-view.ts'
import type { Comparison, Decision } from './types.ts'

/** Lists the paths that are not below another one of them. */
const listed = (paths: ReadonlySet<string>): string =>
  shortList([...paths].flatMap((path) => path === '' ? '.' : paths.has(parentOf(path)) ? [] : path))

const refusal = (kind: Decision['kind'], reason: string): readonly Decision[] => [
  { kind, problem: `the keys were not changed, because that replaces the name with this folder, and ${reason}` }
]

/** Returns no decision if replacing the name leaves everyone else's additions, changes and removals in effect. */
export async function checkKeyChange (input: Comparison): Promise<readonly Decision[]> {
  const { local: { listing }, record: { name, base }, state, open } = input
  // No folder can catch up with heads that have different keys, so their files are rescued instead.
  if (hasMixedKeys(state)) return []
  if (state.conflicts.length > 0) return refusal('behind', `${JSON.stringify(name)} has conflicts`)
  const [root, stored, lacking] = [open(state.current), new Set<string>(), new Set<string>()]
  async function compare (path: string, node: TreeNode): Promise<void> {
    stored.add(path)
    const entries = listing.get(path) === true ? await node.entries() : undefined
    for (const [entry, below] of entries ?? []) await compare(pathBelow(path, entry), below)
    const isKnownFile = listing.get(path) === false && base.get(path)?.cid === String(node.cid)
    if (entries === undefined && !isKnownFile) lacking.add(path)
  }
  await compare('', root)
  if (lacking.size > 0) return refusal('behind', `it lacks or leaves out the current state of ${listed(lacking)}`)

  const [view, removed] = [new StoredView(input, root), new Set<string>()]
  for (const [path, entry] of base) {
    if (listing.has(path) && !stored.has(path) && await view.wasReplaced(path, entry) !== false) removed.add(path)
  }
  return removed.size === 0 ? [] : refusal(
    'leftovers',
    `would bring back what someone else has removed or moved. First move this out of the folder: ${listed(removed)}`
  )
}
