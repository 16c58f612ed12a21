/** Selects what a folder that merges sends to the name. */
import { parentsOf } from '../../content/ipfs/dag/path-below.ts'
import { isSameVersion, markOf } from '../../content/versions/ancestry.ts'
import { type BaseEntry, seenIn } from './record.ts'
import type { StoredView } from './stored-view.ts'
import { keysOf } from './survey.ts'
import type { Comparison, PlanInput } from './types.ts'

export interface MergeChanges {
  /** The entries of the base that the user has changed or removed. */
  readonly old: Map<string, BaseEntry>
  /** The local entries to send. */
  readonly sent: Set<string>
  /** The missing paths whose bytes are sent under another path. */
  readonly moved: Set<string>
  /** The entries of the next base. */
  readonly base: Map<string, BaseEntry>
  /** The unchanged files that are sent, because the name has lost them. */
  readonly returning: string[]
  readonly withheld: string[]
}

/** Sorts the entries that the user has not changed into those that the name has, has replaced, and has lost. */
async function checkUnchanged (input: Comparison, stored: StoredView, changes: MergeChanges, paths: readonly string[]) {
  const [{ base }, mark, sendsAll] = [changes, markOf(input.state.current), input.options.confirmed.has('withdrawn')]
  for (const path of paths) {
    const [entry, node] = [base.get(path), await stored.nodeOf(path)]
    if (entry === undefined) continue
    const cid = entry.isFolder ? undefined : node?.cid?.toString()
    const hasCid = entry.isFolder ? await stored.hasRecorded(path, entry) : cid === entry.cid
    const wasReplaced = !hasCid && await stored.wasReplaced(path, entry)
    // Comparing the bytes can download them, so it comes last.
    if (hasCid || (wasReplaced !== true && await stored.hasRecorded(path, entry))) {
      base.set(path, {
        ...entry,
        cid,
        localCid: hasCid ? entry.localCid : undefined,
        ...seenIn(entry, mark),
        isWithdrawn: undefined
      })
    } else if (wasReplaced === true) {
      if (node === undefined && entry.isWithdrawn !== true) base.set(path, { ...entry, isWithdrawn: true })
    } else if (wasReplaced === false || sendsAll) {
      changes.sent.add(path)
      if (!entry.isFolder) changes.returning.push(path)
    } else if (!entry.isFolder) changes.withheld.push(path)
  }
}

/** Holds back the files that someone has removed from the name, and whose folder the user has renamed since. */
async function withholdRenamed (input: Comparison, stored: StoredView, changes: MergeChanges) {
  const { moves, carried, missing, present, options } = input
  for (const [path, from] of carried) {
    const entry = moves.has(path) ? missing.get(from) : undefined
    if (entry === undefined || (await stored.nodeOf(from) ?? await stored.nodeOf(path)) !== undefined) continue
    const wasReplaced = await stored.wasReplaced(from, entry)
    if (wasReplaced === false || (wasReplaced === undefined && options.confirmed.has('withdrawn'))) {
      changes.returning.push(path)
      continue
    }
    changes.sent.delete(path)
    if (wasReplaced === undefined) changes.withheld.push(path)
    changes.base.set(path, { ...entry, isWithdrawn: wasReplaced })
    // Any other file in these folders still creates them.
    for (const folder of parentsOf(path)) {
      if (!present.has(folder) && changes.sent.delete(folder)) {
        changes.base.set(folder, { isFolder: true, isWithdrawn: true })
      }
    }
  }
}

/** Sends each leftover to which the user has moved a file. The name would otherwise lose that file at both paths. */
async function sendMovedBack ({ missing }: Comparison, stored: StoredView, changes: MergeChanges, paths: string[]) {
  const gone = new Map<string | undefined, string>()
  for (const [path, entry] of missing) {
    if (entry.isFolder || changes.moved.has(path) || entry.digest?.startsWith('0:') === true) continue
    for (const key of await stored.hasRecorded(path, entry) ? keysOf(entry) : []) gone.set(key, path)
  }
  gone.delete(undefined)
  for (const path of gone.size === 0 ? [] : paths) {
    const entry = changes.base.get(path)
    const from = entry && gone.get(keysOf(entry).find((key) => gone.has(key)))
    if (entry === undefined || from === undefined || await stored.hasRecorded(path, entry)) continue
    changes.sent.add(path)
    changes.moved.add(from)
  }
}

/** `unchanged` are the local paths that equal the base. */
export async function mergeChanges (input: Comparison, stored: StoredView, unchanged: string[]): Promise<MergeChanges> {
  const { present, missing, changed, state } = input
  const changes: MergeChanges = {
    // A leftover is no reason to remove or replace a file that someone has stored at its path since.
    old: new Map([...missing, ...[...changed].map((path) => [path, present.get(path)] as const)]
      .flatMap(([path, entry]) => entry === undefined || entry.isWithdrawn === true ? [] : [[path, entry] as const])),
    sent: new Set(changed),
    moved: new Set(input.moves.values()),
    base: new Map(present),
    returning: [],
    withheld: []
  }
  await checkUnchanged(input, stored, changes, unchanged.filter((path) => !isInStep(present.get(path), state)))
  await withholdRenamed(input, stored, changes)
  await sendMovedBack(input, stored, changes, unchanged)
  return changes
}

/** Returns true if nobody has changed the name since an entry was recorded. */
export const isInStep = (entry: BaseEntry | undefined, { current, conflicts }: Comparison['state']): boolean =>
  conflicts.length === 0 && isSameVersion(entry?.version, current)

/** Returns true if a sync has brought the folder to the only head of the name, which has not changed since. */
export const hasReceived = ({ record, state, options }: Pick<PlanInput, 'record' | 'state' | 'options'>): boolean =>
  options.sync !== undefined && state?.conflicts.length === 0 && state.current.shared === options.share
  && record.synced?.received?.cid === state.current.cid && record.base.size > 0

/**
 * Returns the stored CID of a file that the user has only moved. It can differ from the one that is computed for the
 * file, for example because a download has rounded its time.
 */
export function movedCidOf ({ moves, missing, hashed, local, options }: Comparison, path: string): string | undefined {
  const from = moves.get(path)
  const entry = from === undefined || local.isEncrypted ? undefined : missing.get(from)
  if (entry === undefined) return undefined
  const hasAttributes = entry.localCid === hashed.entries.get(path)?.toString()
    || (options.comparesTimes !== true && entry.mode === local.modeOf(path))
  return hasAttributes ? entry.cid : undefined
}
