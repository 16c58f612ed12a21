/** Plans the changes of modes in a folder that merges. The merge itself compares only bytes. */
import { mapInOrder } from '../../base/async/concurrently.ts'
import { formatCid } from '../../base/encoding/cid-text.ts'
import { isSameVersion } from '../../content/versions/ancestry.ts'
import { modeIn, nodeAt } from '../../content/versions/merge/nodes.ts'
import { isInStep } from './merge-changes.ts'
import { agreedModes, arrivingMode, modesOf, noAccess } from './modes.ts'
import type { AgreedModes, BaseEntry } from './record.ts'
import type { StoredView } from './stored-view.ts'
import type { Comparison } from './types.ts'

export interface ModePlan {
  /** The entries that are uploaded only because of their mode, with their paths in the name. */
  readonly uploads: ReadonlyMap<string, string>
  /** The modes of others that local entries lack. A download brings those of the other files. */
  readonly arriving: ReadonlyMap<string, number>
  /** The modes of the next base, as far as they have been looked at. */
  readonly agreed: ReadonlyMap<string, AgreedModes>
}

/** The result of the merge. */
export interface MergedPaths {
  readonly base: ReadonlyMap<string, BaseEntry>
  /** The paths in the name of the local entries that are sent, and of those among them that are uploaded. */
  readonly sent: ReadonlyMap<string, string>
  readonly uploads: ReadonlyMap<string, string>
}

interface Outcome {
  readonly agreed?: AgreedModes
  readonly arriving?: number | undefined
  readonly uploadAt?: string
}

/** Returns true if the base lacks the present mode of an entry. */
export const hasNewModes = ({ local, hashed, present }: Comparison): boolean =>
  [...present].some(([path, { mode, isWithdrawn }]) =>
    isWithdrawn !== true && hashed.entries.has(path) && (local.modeOf(path) ?? mode) !== mode
  )

/** Returns the modes of an entry whose record has none, from the version in which both sides have agreed about it. */
async function formerModes (input: Comparison, stored: StoredView, path: string, entry: BaseEntry, local: number) {
  const [{ state, open, hashed, signal }, cid] = [input, input.hashed.entries.get(path)]
  if (cid !== undefined && !input.local.isEncrypted && formatCid(cid) === entry.cid) return { mode: local }
  const version = state.versions.find((each) => isSameVersion(entry.version, each))
  const finding = isInStep(entry, state)
    ? stored.nodeOf(path)
    : nodeAt(version && open(version, hashed.folderBlocks), path)
  const mode = await finding.then(modeIn).catch(() => void signal.throwIfAborted())
  if (mode === undefined) return undefined
  // A download drops the setuid and setgid bits, and a sync keeps a folder writable.
  return ((mode ^ local) & (entry.isFolder ? 0o1077 : 0o1777)) === 0 ? agreedModes(local, mode) : { mode }
}

async function outcomeOf (input: Comparison, stored: StoredView, merged: MergedPaths, path: string): Promise<Outcome> {
  const [{ local: tree, missing, moves, origin, options }, sentTo] = [input, merged.sent.get(path)]
  const [local, isFolder] = [tree.modeOf(path), input.hashed.entries.get(path) === undefined]
  if (local === undefined) return {}
  const from = moves.get(path)
  const found = merged.base.get(path) ?? (from === undefined ? undefined : missing.get(from))
  const entry = found?.isFolder === isFolder && found.isWithdrawn !== true ? found : undefined
  if (sentTo === undefined && entry === undefined) return {}
  const storedAt = sentTo ?? await stored.pathOf(path)
  const storedMode = async () => await modeIn(await stored.replacedBy(path))
  // A folder that was copied from elsewhere can have lost its modes on the way.
  let known: AgreedModes | undefined = origin === 'foreign' || entry?.mode === undefined ? undefined : entry
  if (merged.uploads.has(path)) {
    const isCopy = storedAt !== await stored.pathOf(path)
    const arriving = known === undefined || isCopy ? undefined : arrivingMode(known, local, await storedMode())
    return { arriving, agreed: arriving === undefined ? { mode: local } : modesOf(known, local, arriving) }
  }
  if (known === undefined && entry !== undefined && sentTo === undefined && origin !== 'foreign') {
    known = await formerModes(input, stored, path, entry, local)
  }
  // A file gets another CID with another mode, so most files need no request.
  const mayArrive = input.present.get(path)?.cid !== entry?.cid
    || (options.sync !== undefined && (isFolder || known?.storedMode !== undefined))
  if (known?.mode === local && sentTo === undefined && !mayArrive) return { agreed: modesOf(known, local, undefined) }
  const mode = await storedMode()
  const agreed = modesOf(known, local, mode)
  // If someone else has changed the bytes, the local mode is sent once the folder has received them.
  if (sentTo === undefined && entry !== undefined && !await stored.hasRecorded(path, entry)) return { agreed }
  if (agreed.mode === local) return { agreed, arriving: arrivingMode(agreed, local, mode) }
  return { agreed: { mode: local }, ...(local || noAccess) !== mode && { uploadAt: storedAt } }
}

export async function planModes (input: Comparison, stored: StoredView, merged: MergedPaths): Promise<ModePlan> {
  const plan = {
    uploads: new Map<string, string>(),
    arriving: new Map<string, number>(),
    agreed: new Map<string, AgreedModes>()
  }
  const paths = [...input.hashed.entries.keys()].filter((path) => input.local.modeOf(path) !== undefined)
  const outcomes = mapInOrder(paths, async (path) => ({ path, ...await outcomeOf(input, stored, merged, path) }))
  for await (const { path, agreed, arriving, uploadAt } of outcomes) {
    // With `storedMode`, a later sync looks for the mode that a publish has not applied.
    const storedMode = agreed?.storedMode ?? (arriving === undefined ? undefined : agreed?.mode)
    if (agreed !== undefined) plan.agreed.set(path, { mode: agreed.mode, storedMode })
    if (arriving !== undefined) plan.arriving.set(path, arriving)
    if (uploadAt !== undefined) plan.uploads.set(path, uploadAt)
  }
  return plan
}
