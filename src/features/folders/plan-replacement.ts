/** Plans a publish that makes the name equal to the folder. */
import { toArray } from '../../base/async/to-array.ts'
import { errorText } from '../../base/component.ts'
import { type Change, changesBetween } from '../../content/versions/changes.ts'
import { headsOf } from '../../content/versions/history.ts'
import { planEdit } from '../../content/versions/merge/edit-plan.ts'
import { type Entries, folderOf, nodeAt, type TreeNode } from '../../content/versions/merge/nodes.ts'
import { sitePrefix } from '../../content/versions/syntax.ts'
import { checkKeyChange } from './key-change.ts'
import { isInStep, movedCidOf } from './merge-changes.ts'
import { entriesOfHeads, othersFiles, UnreadableHeadsError } from './rescue.ts'
import { sentEntry } from './settle.ts'
import { StoredView } from './stored-view.ts'
import type { Comparison, Outline, PlannedEdit } from './types.ts'

export const noEdit: PlannedEdit = { remove: [], move: [], uploads: new Map() }

/** Compares the folder with the current version. */
async function compare (input: Comparison, stored: TreeNode, wanted: TreeNode) {
  const { hashed, options: { isFull, setsAttributes } } = input
  const changes = await toArray(changesBetween(stored, wanted))
  if (isFull) return { changes, edit: undefined }
  if (changes.length === 0) return { changes, edit: noEdit }
  if (hashed.entries.get('') !== undefined) return { changes, edit: undefined }
  const [before, after] = [await stored.entries(), await wanted.entries()]
  if (before === undefined || after === undefined) {
    return { changes, edit: undefined, fullBecause: 'the current version is not a folder that can be reused' }
  }
  const { remove, move, additions } = await planEdit(before, after, {
    movesChangedFolders: true,
    storedCidOf: (_, path) => movedCidOf(input, path)
  })
  // An entry for a folder that exists replaces its attributes.
  const folders = changes.filter(({ change, isFolder }) =>
    isFolder && (change === 'added' || (change === 'changed' && setsAttributes))
  )
  return {
    changes,
    edit: { remove, move, uploads: new Map([...folders, ...additions].map(({ path }) => [path, path])) }
  }
}

/** Lists the files of the folder that the name has had, and that someone has taken out of it. */
async function returningFiles (input: Comparison, heads: Entries): Promise<readonly string[]> {
  const { hashed, present, missing, changed, moves, carried, options: { share } } = input
  const root = hashed.entries.get('') === undefined ? folderOf(heads) : [...heads.values()][0] ?? folderOf(heads)
  const [stored, elsewhere, paths] = [new StoredView(input, root), new Set<string | undefined>(), [] as string[]]
  for await (const { change, path, isFolder } of changesBetween(root, hashed.root)) {
    if (change !== 'added' && !isFolder) elsewhere.add((await nodeAt(root, path))?.cid?.toString())
  }
  for (const [path, cid] of hashed.entries) {
    const from = moves.get(path) ?? carried.get(path) ?? path
    const entry = missing.get(from) ?? present.get(from)
    if (cid === undefined || entry === undefined || elsewhere.has(entry.cid)) continue
    const [isUnchanged, isGone] = [moves.has(path) || !changed.has(path), await stored.nodeOf(from) === undefined]
    // In a private name, a file that someone has replaced is rescued instead.
    const returns = share ? isGone || (isUnchanged && !await stored.hasRecorded(from, entry)) : isGone && isUnchanged
    if (returns) paths.push(path)
  }
  return paths
}

/** Looks for other people's changes in the name, unless all of its heads have come from this folder. */
async function othersChanges (input: Comparison): Promise<Pick<Outline, 'rescues' | 'returning'>> {
  const { record, origin, state, hashed, options: { isUnattended }, signal } = input
  // Without a record, the folder's own removals cannot be told from other people's additions.
  const rescues = !record.name.startsWith(sitePrefix) && (origin !== 'none' || state.current.merges === true)
  const own = [record.base.get('')?.cid, hashed.root.cid.toString()]
  if (!(rescues || isUnattended) || headsOf(state).every(({ content }) => own.includes(content))) {
    return { returning: [] }
  }
  try {
    const heads = await entriesOfHeads(input)
    return {
      ...rescues && { rescues: await othersFiles(input, heads) },
      returning: isUnattended ? await returningFiles(input, heads) : []
    }
  } catch (cause) {
    signal.throwIfAborted()
    throw new UnreadableHeadsError(errorText(cause), { cause })
  }
}

const removedFiles = (changes: readonly Change[]): readonly string[] =>
  changes.flatMap(({ change, path, isFolder }) => change === 'removed' && !isFolder ? path : [])

export async function planReplacement (input: Comparison): Promise<Outline> {
  const { local, record, state, open, hashed, present, missing, changed, moves, options, signal } = input
  const others = await othersChanges(input)
  const stored = open(state.current, hashed.folderBlocks)
  const view = new StoredView(input, stored)
  local.takeModesFrom({ replacedBy: async (path) => await view.replacedBy(path) })
  const compared: Pick<Outline, 'changes' | 'edit' | 'fullBecause'> =
    await (options.isFull ? Promise.resolve(hashed.root) : local.withCidsOf(stored))
      .then(async (wanted) => await compare(input, stored, wanted)).catch((error: unknown) => {
        signal.throwIfAborted()
        const fullBecause = options.isFull ? undefined : `the current version cannot be read (${errorText(error)})`
        return { changes: undefined, edit: undefined, fullBecause }
      })
  // An excluded path leaves the base too, because the version drops it, and a later merge must send it again.
  const [base, sent] = [new Map(present), [] as Array<Outline['sent'][number]>]
  for (const path of present.keys()) if (!hashed.entries.has(path)) base.delete(path)
  for (const path of hashed.entries.keys()) {
    const isKept = compared.edit?.uploads.has(path) === false && !changed.has(path)
      && isInStep(present.get(path), state)
    if (!isKept) sent.push(sentEntry(input, path))
  }
  const moved = new Set(moves.values())
  const gone = compared.changes === undefined ? [...missing.keys()] : removedFiles(compared.changes)
  return {
    ...compared,
    ...others,
    merges: false,
    decisions: record.merges === true ? await checkKeyChange(input) : [],
    removed: gone.filter((path) => !moved.has(path)),
    base,
    sent
  }
}
