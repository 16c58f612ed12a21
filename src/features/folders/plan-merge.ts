/** Plans a merge: the changes of the folder are applied to the name, in which other people's changes stay. */
import { CID } from 'multiformats/cid'
import { toArray } from '../../base/async/to-array.ts'
import { CodedError } from '../../base/error-codes.ts'
import { parentsOf, pathBelow } from '../../content/ipfs/dag/path-below.ts'
import { type Change, changesBetween } from '../../content/versions/changes.ts'
import { planEdit } from '../../content/versions/merge/edit-plan.ts'
import { type Entries, folderOf, nodeAt, StoredNode, type TreeNode } from '../../content/versions/merge/nodes.ts'
import { previewMerge } from '../../content/versions/merge/preview.ts'
import { type Copy, mergeFolders } from '../../content/versions/merge/three-way.ts'
import { PathNode } from './local-tree.ts'
import { hasReceived, isInStep, type MergeChanges, mergeChanges, movedCidOf } from './merge-changes.ts'
import { checkMerge } from './merge-checks.ts'
import { noIncoming, planIncoming } from './plan-incoming.ts'
import { planModes } from './plan-modes.ts'
import type { SentEntry } from './record.ts'
import { readParents, sentEntry } from './settle.ts'
import { StoredView } from './stored-view.ts'
import type { Comparison, Outline } from './types.ts'

/** Returns the entries of the name, with its conflicts merged in memory. */
async function headsOf (
  { state, open, hashed, signal }: Comparison,
  current: StoredNode
): Promise<{ entries: Entries, copies: readonly Copy[] }> {
  if (state.conflicts.length > 0) {
    return await previewMerge((version) => open(version, hashed.folderBlocks), state, signal)
  }
  const entries = await current.entries()
  if (entries !== undefined) return { entries, copies: [] }
  throw new CodedError(`${JSON.stringify(state.name)} is a single file, so no folder can be merged into it`, {
    errorCode: 'edit_refused'
  })
}

/** Returns the changed paths as they were and as they are, spelled as in the name. */
async function sidesOf ({ hashed: { entries }, missing }: Comparison, stored: StoredView, { old, sent }: MergeChanges) {
  const [base, theirs] = [new PathNode(''), new PathNode('')]
  const addLocal = async (path: string): Promise<void> => {
    const cid = entries.get(path)
    theirs.add(new PathNode(path, cid && { cid }), await stored.pathOf(path))
  }
  for (const path of sent) await addLocal(path)
  for (const [path, recorded] of old) {
    const file = recorded.isFolder ? undefined : { cid: CID.parse(recorded.cid ?? ''), recorded }
    base.add(new PathNode(path, file), await stored.pathOf(path))
    // The nearest parent that still exists must not count as removed.
    if (missing.has(path)) await addLocal([...parentsOf(path)].find((parent) => entries.has(parent)) ?? '')
  }
  return { base: base.children, theirs: theirs.children }
}

/** Returns the path that an entry has after the merge, in which it or one of its parents may have become a copy. */
function afterCopies (path: string, copies: ReadonlyMap<string, string>): string {
  const renamed = copies.size === 0 ? undefined : [path, ...parentsOf(path)].find((each) => copies.has(each))
  return renamed === undefined ? path : (copies.get(renamed) ?? '') + path.slice(renamed.length)
}

/** Lists the entries of a merged folder that the local folder lacks, or has left out. */
async function* unseenPaths (input: Comparison, folder: TreeNode, parent = ''): AsyncGenerator<string> {
  const { entries } = input.hashed
  for (const [name, node] of await folder.entries() ?? []) {
    const path = pathBelow(parent, name)
    if (!entries.has(path) || (entries.get(path) === undefined && await node.entries() === undefined)) yield path
    else if (entries.get(path) === undefined) yield* unseenPaths(input, node, path)
  }
}

export async function planMerge (input: Comparison): Promise<Outline> {
  const { local, hashed, state, options, present, changed } = input
  const current = input.open(state.current, hashed.folderBlocks)
  const heads = await headsOf(input, current)
  const before = folderOf(heads.entries, current)
  const stored = new StoredView(input, before)
  const unchanged = [...hashed.entries.keys()].filter((path) => !changed.has(path))
  await readParents(before, [...changed, ...unchanged.filter((path) => !isInStep(present.get(path), state))])
  const selected = await mergeChanges(input, stored, unchanged)
  const { entries, copies } = await mergeFolders(
    { ...await sidesOf(input, stored, selected), ours: heads.entries },
    {
      label: options.label,
      // A local file is already known to differ from its entry in the base.
      haveSameBytes: async (one, other) =>
        one instanceof StoredNode && other instanceof PathNode
        && await (other.recorded === undefined
          ? local.isSameFile(other.path, one)
          : stored.hasBytesOf(one, other.path, other.recorded))
    }
  )
  const { remove, move, additions } = await planEdit(heads.entries, entries, {
    movesChangedFolders: true,
    storedCidOf: (node) => node instanceof PathNode ? movedCidOf(input, node.path) : undefined
  })
  const uploads = new Map(additions.flatMap(({ path, node }) => node instanceof PathNode ? [[node.path, path]] : []))
  const renamed = new Map(copies.map(({ path, copy }) => [path, copy]))
  const sent: SentEntry[] = []
  for (const path of selected.sent) sent.push(sentEntry(input, path, afterCopies(await stored.pathOf(path), renamed)))
  const sentTo = new Map(sent.map(({ path, storedAt }) => [path, storedAt]))
  const modes = await planModes(input, stored, { base: selected.base, sent: sentTo, uploads })
  local.takeModesFrom({ replacedBy: async (path) => await stored.replacedBy(path), inherited: modes.arriving })
  const modeChanges: Change[] = []
  for (const [path, storedAt] of modes.uploads) {
    uploads.set(path, storedAt)
    if (!sentTo.has(path)) sent.push(sentEntry(input, path, storedAt))
    if (await stored.nodeOf(path) === undefined) continue
    modeChanges.push({
      change: 'changed',
      path: storedAt,
      isFolder: hashed.entries.get(path) === undefined,
      isLeaf: true
    })
  }
  for (const [path, agreed] of modes.agreed) {
    const entry = sentTo.has(path) || modes.uploads.has(path) ? undefined : selected.base.get(path)
    if (entry !== undefined && (entry.mode !== agreed.mode || entry.storedMode !== agreed.storedMode)) {
      selected.base.set(path, { ...entry, ...agreed })
    }
  }
  const after = folderOf(entries)
  const unseen = options.share && !state.current.shared ? await toArray(unseenPaths(input, after)) : []
  const stillPublic: string[] = []
  for (const path of options.share ? local.excluded : []) {
    const storedAt = await stored.pathOf(path)
    if (await nodeAt(after, storedAt) !== undefined) stillPublic.push(storedAt)
  }
  return {
    ...await checkMerge(input, stored, selected, { uploads, copies, unseen }),
    merges: true,
    edit: { remove, move, uploads },
    // A merged folder has no CID yet, so it seems changed even if its entries are not.
    changes: (await toArray(changesBetween(before, after))).filter(({ change, isFolder }) =>
      !isFolder || change !== 'changed'
    ).concat(modeChanges),
    modes: modes.agreed,
    copies: [...heads.copies, ...copies],
    base: selected.base,
    withheld: selected.withheld,
    moves: input.moves,
    isNameEmpty: heads.entries.size === 0,
    incoming: options.sync === undefined || hasReceived(input)
      ? noIncoming
      : await planIncoming(input, stored, { entries, base: selected.base, sent, modes: modes.arriving }),
    stillPublic,
    sent
  }
}
