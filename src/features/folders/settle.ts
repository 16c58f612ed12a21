/** Adds the entries that have been sent or received to the record of the folder. */
import { mapInOrder } from '../../base/async/concurrently.ts'
import { formatCid } from '../../base/encoding/cid-text.ts'
import { parentOf } from '../../content/ipfs/dag/path-below.ts'
import { isSameVersion, markOf } from '../../content/versions/ancestry.ts'
import { nodeAt, type TreeNode } from '../../content/versions/merge/nodes.ts'
import type { NameVersion } from '../../content/versions/names.ts'
import { type BaseEntry, type FolderRecord, seenIn, type SentEntry, successorEntry } from './record.ts'
import type { Comparison, NextRecord, PlanInput } from './types.ts'

export function sentEntry ({ local, hashed }: Comparison, path: string, storedAt = path): SentEntry {
  const cid = hashed.entries.get(path)
  return {
    path,
    storedAt,
    isFolder: cid === undefined,
    localCid: local.isEncrypted ? undefined : cid && formatCid(cid)
  }
}

/** Reads the folders that contain these paths, several at a time. */
export async function readParents (root: TreeNode, paths: Iterable<string>): Promise<void> {
  const read = async (folder: string) => await (await nodeAt(root, folder))?.entries()
  for await (const _ of mapInOrder(new Set(Array.from(paths, parentOf)), read));
}

/** Yields the entries that a version has, with their CIDs there. */
async function* storedEntries (root: TreeNode, sent: readonly SentEntry[]) {
  await readParents(root, sent.map(({ storedAt }) => storedAt))
  for (const entry of sent) {
    const cid = (await nodeAt(root, entry.storedAt))?.cid?.toString()
    if (cid !== undefined) yield { ...entry, cid: entry.isFolder ? undefined : cid }
  }
}

export interface StoredVersion {
  readonly version: NameVersion
  readonly root: TreeNode
  /** The version that was current before, unless the entries from it may not be in the new one. */
  readonly previous: NameVersion | undefined
  /** True if the version equals the folder. */
  readonly isWhole: boolean
  /** Returns the digest of a file that was read, and whether all reads have returned the same bytes. */
  readonly readOf: (path: string) => { readonly digest: string | undefined, readonly isStable: boolean }
}

/** Returns the record after a publish. `next` and `sent` come from its plan, and `before` is the record until now. */
export async function recordVersion (
  before: FolderRecord,
  { next: { modes, ...next }, sent }: { readonly next: NextRecord, readonly sent: readonly SentEntry[] },
  { version, root, previous, isWhole, readOf }: StoredVersion
): Promise<FolderRecord> {
  const [base, mark] = [new Map(next.base), markOf(version)]
  if (previous !== undefined && previous.cid !== version.cid) {
    for (const [path, entry] of base) {
      if (isSameVersion(entry.version, previous)) base.set(path, { ...entry, ...seenIn(entry, mark) })
    }
  }
  for (const { path } of sent) base.delete(path)
  for await (const { path, isFolder, cid, localCid } of storedEntries(root, sent)) {
    const { digest, isStable } = readOf(path)
    const entry = {
      isFolder,
      cid,
      digest,
      localCid: isStable && localCid !== cid ? localCid : undefined,
      version: mark,
      mode: modes?.get(path)?.mode,
      storedMode: modes?.get(path)?.storedMode
    }
    base.set(path, successorEntry(before.base.get(path), entry))
  }
  const [top, cid] = [base.get(''), isWhole ? version.content : undefined]
  if (top?.isFolder === true && top.cid !== cid) base.set('', { ...top, cid })
  return { ...next, base }
}

/** Returns the record with the entries of a publish that was interrupted after its version was stored. */
export async function withInterruptedPublish ({ record, state, open }: PlanInput): Promise<FolderRecord> {
  const { sending, ...rest } = record
  if (sending === undefined || state === undefined) return rest
  const own = state.versions.find(({ request }) => request === sending.request)
  const [base, version] = [new Map<string, BaseEntry>(record.base), own ?? state.current]
  // A moved file has kept its CID, and is not read again.
  const digests = new Map(Array.from(record.base.values(), ({ cid, digest }) => [cid, digest]))
  for await (const { path, isFolder, cid, localCid } of storedEntries(open(version), sending.entries)) {
    const old = base.get(path)
    // Without that version, only a CID that was computed from the local bytes shows that the file has arrived.
    if ((own === undefined && cid !== localCid) || (old?.version?.number ?? -1) >= version.number) continue
    base.set(path, successorEntry(old, { isFolder, cid, digest: digests.get(cid), version: markOf(version) }))
  }
  return { ...rest, base }
}

/** Returns the record with those entries of an interrupted sync that have arrived. */
export async function withInterruptedSync ({ local, record, signal }: PlanInput): Promise<FolderRecord> {
  const { receiving, ...rest } = record
  if (receiving === undefined) return rest
  const [base, { version }] = [new Map(record.base), receiving]
  for (const { path, ...entry } of receiving.entries) {
    const old = base.get(path)
    if (local.spellingOf(path) !== path || (old?.version?.number ?? -1) > version.number) continue
    const hasArrived = entry.isFolder
      ? local.listing.get(path)
      : await local.isSameFile(path, entry).catch(() => signal.throwIfAborted())
    if (hasArrived === true) base.set(path, successorEntry(old, { ...entry, version }))
  }
  return { ...rest, base }
}
