/** Decides what publishing or syncing a local folder does. Nothing here writes to the disk or to the cluster. */
import { toArray } from '../../base/async/to-array.ts'
import { changesBetween, storedFiles } from '../../content/versions/changes.ts'
import { decisionsOf, excludedEntries, needsChoice } from './decisions.ts'
import { PathNode } from './local-tree.ts'
import { hasReceived, isInStep } from './merge-changes.ts'
import { noIncoming } from './plan-incoming.ts'
import { planMerge } from './plan-merge.ts'
import { hasNewModes } from './plan-modes.ts'
import { noEdit, planReplacement } from './plan-replacement.ts'
import { withInterruptedPublish, withInterruptedSync } from './settle.ts'
import { surveyFolder } from './survey.ts'
import type { DetailedPlan, Outline, PlanInput } from './types.ts'

const noChange = { edit: noEdit, changes: [], sent: [], removed: [], returning: [] }

/** Plans the first version of a name. That needs no CIDs, so each file is read only once, by the upload. */
async function planCreation ({ local: { listing } }: PlanInput): Promise<Outline> {
  const root = new PathNode('', listing.get('') === true ? undefined : {})
  for (const [path, isFolder] of listing) root.add(new PathNode(path, isFolder ? undefined : {}))
  return {
    merges: false,
    edit: undefined,
    changes: await toArray(changesBetween(undefined, root)),
    base: new Map(),
    sent: Array.from(listing, ([path, isFolder]) => ({ path, storedAt: path, isFolder })),
    removed: [],
    returning: []
  }
}

async function outlineOf (input: PlanInput): Promise<Outline> {
  const { local, record, state, options } = input
  if (state === undefined) return await planCreation(input)
  const [hashed, top] = [await local.hash(), record.base.get('')]
  const isAsRecorded = top?.isFolder === true && isInStep(top, state)
    && [top.cid, hashed.root.cid.toString()].every((cid) => cid === state.current.content)
  // If neither side has changed since a publish of the whole folder, its paths need not be compared.
  if (isAsRecorded && !options.isFull && record.merges !== true) {
    return { ...noChange, merges: false, base: record.base }
  }
  const comparison = { ...input, ...await surveyFolder(local, hashed, record.base), state, hashed }
  const { changed, missing, present } = comparison
  if (hasReceived(input) && changed.size + missing.size === 0 && !hasNewModes(comparison)) {
    return { ...noChange, merges: true, base: present }
  }
  return await (record.merges === true && !options.changesRecipients ? planMerge : planReplacement)(comparison)
}

const localModes = ({ local }: PlanInput): Outline['modes'] =>
  new Map(Array.from(local.listing.keys(), (path) => [path, { mode: local.modeOf(path) }]))

function newlyPublicOf (
  { local, state, options }: PlanInput,
  { changes, withheld = [], base, sent }: Outline
): readonly string[] {
  if (!options.share) return []
  if (state?.current.shared === true && changes !== undefined) return storedFiles(changes)
  const unsent = new Set([...withheld, ...[...base.keys()].filter((path) => base.get(path)?.isWithdrawn)])
  for (const { path } of sent) unsent.delete(path)
  return [...local.listing].flatMap(([path, isFolder]) => isFolder || unsent.has(path) ? [] : path)
}

/**
 * Returns the plan for publishing local content to a name. Throws UnreadableHeadsError if it cannot rule out that other
 * people's files would be lost, and MergeRefusedError if the folder merges, but the conflicts of the name cannot.
 */
export async function planFolder (given: PlanInput): Promise<DetailedPlan> {
  const received = { ...given, record: await withInterruptedSync(given) }
  const input = { ...received, record: await withInterruptedPublish(received) }
  const [{ local, record }, outline] = [input, await outlineOf(input)]
  const { merges, edit, fullBecause, changes, sent, base, copies = [], stillPublic = [], withheld = [] } = outline
  const newlyPublic = newlyPublicOf(input, outline)
  const isUndecided = needsChoice(input) && changes?.length === 0
  return {
    merges,
    edit,
    fullBecause,
    changes,
    copies,
    rescues: outline.rescues ?? new Map(),
    newlyPublic,
    stillPublic,
    withheld,
    moves: outline.moves ?? new Map(),
    incoming: outline.incoming ?? noIncoming,
    decisions: decisionsOf(input, outline, newlyPublic),
    next: {
      ...record,
      merges: isUndecided ? undefined : record.merges === true,
      excluded: excludedEntries(local),
      isIncomplete: undefined,
      modes: outline.modes ?? (record.merges === true ? localModes(input) : undefined),
      base
    },
    sent
  }
}
