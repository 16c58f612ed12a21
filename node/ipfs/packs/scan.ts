/** Scans a sealed pack, and gives each intact record an entry unless its block has another intact copy. */
import { backoffTime } from '../../../src/async/backoff.ts'
import { asError, errorText } from '../../../src/component.ts'
import { blockKey, isPbLeaf, matchesCid } from '../../../src/ipfs/block.ts'
import type { Block } from '../../../src/ipfs/ipfs.ts'
import type { PackContext } from './context.ts'
import { type OpenFile, readRange, withFile, writeAll } from './file-system.ts'
import { type Entry, isSameLocation, type Location } from './index-values.ts'
import type { Keyed } from './pack-index.ts'
import type { Pack } from './pack.ts'
import type { PackReader } from './reader.ts'
import { pageSize, readSize, RecordScanner } from './records.ts'
import { commitSize } from './writer.ts'

export interface ScanContext extends PackContext {
  readonly reader: PackReader
}

/** A verified block, and its record. */
export type Found = Keyed & Block

export interface ScanHooks {
  /** Receives the records that hold the only known copies of their blocks. */
  readonly onLive?: (records: readonly Found[]) => Promise<void>
  /** Receives the location of the verified copy that makes a record a duplicate. */
  readonly onDuplicate?: (copy: Location) => void
}

export type ScanResult = Pick<RecordScanner, 'isDamaged' | 'readError'>

/** Scans from the record at the offset `from`. Marked records are not read. */
export async function scan (context: ScanContext, pack: Pack, from = 0, hooks: ScanHooks = {}): Promise<ScanResult> {
  const { fs, index, signal, onDamage } = context
  const size = await fs.size(pack.path)
  const isTruncated = size < (pack.state.indexed ?? 0)
  // The records may have moved, as in a salvaged copy, so a mark could hide a live block.
  if (isTruncated) await index.dropMarks(pack.id)
  if (size > pack.state.size) pack.update({ size })
  if (size > (pack.state.indexed ?? 0)) await makeDurable(context, pack, size)
  return await withFile(fs.open(pack.path, 'read'), async (file) => {
    const scanner = new RecordScanner(file, size)
    const batch: Found[] = []
    for await (const { cid, bytes, ...range } of scanner.records({ from, marks: await index.marks(pack), signal })) {
      const entry = { pack: pack.id, ...range, size: bytes.length, isLeaf: isPbLeaf(bytes) }
      batch.push({ key: blockKey(cid), entry, cid, bytes })
      const span = entry.offset + entry.length - (batch[0]?.entry.offset ?? 0)
      if (span >= commitSize.bytes || batch.length >= commitSize.records) await adopt(context, batch.splice(0), hooks)
    }
    await adopt(context, batch, hooks)
    const isDamaged = scanner.isDamaged || isTruncated
    const finish = async (): Promise<void> => {
      pack.update({ size })
      if (pack.state.indexed !== size) await index.commit(pack, size)
    }
    await (isDamaged ? onDamage(finish) : finish())
    return { isDamaged, readError: scanner.readError }
  })
}

/** Syncs the bytes that no commit has covered. After a failed sync, they may exist only in the page cache. */
async function makeDurable ({ fs, index }: ScanContext, pack: Pack, size: number): Promise<void> {
  const { indexed } = pack.state
  await withFile(fs.open(pack.path, 'update'), async (file) => {
    // Packs that the index does not know are only synced, because a rebuild would otherwise rewrite the whole store.
    // The key makes the next attempt rewrite this one.
    if (indexed === undefined) await index.commit(pack, 0)
    else await rewrite(file, indexed, size, readSize)
    await file.sync()
  })
  // The pack may just have been copied from a backup.
  await fs.syncFolder(pack.disk.folder)
}

/** Writes a range again, unchanged. It skips unreadable pages, which cannot be in the page cache. */
async function rewrite (file: OpenFile, start: number, end: number, step: number): Promise<void> {
  for (let at = start; at < end;) {
    const length = Math.min(step - at % step, end - at)
    const bytes = await readRange(file, at, length).catch(() => undefined)
    if (bytes !== undefined) await writeAll(file, [bytes], at)
    else if (step > pageSize) await rewrite(file, at, at + length, pageSize)
    at += length
  }
}

async function adopt (context: ScanContext, records: readonly Found[], hooks: ScanHooks): Promise<void> {
  const entries = await context.index.getMany(records.map(({ key }) => key))
  const live: Found[] = []
  for (const record of records) {
    const known = entries.get(record.key)
    const isElsewhere = known !== undefined && !isSameLocation(known, record.entry)
    if (isElsewhere && await isIntact(context, known, record)) hooks.onDuplicate?.(known)
    else live.push(record)
  }
  const unknown = live.filter(({ key, entry }) => !isSameLocation(entries.get(key), entry))
  if (unknown.length > 0) await context.index.adopt(unknown)
  if (live.length > 0) await hooks.onLive?.(live)
}

const isIntact = async ({ reader }: ScanContext, entry: Entry, { cid }: Block): Promise<boolean> =>
  await reader.isValid(entry)
  && await reader.read(entry).then(async (bytes) => await matchesCid(cid, bytes), () => false)

/** Records that a pack could not be scanned or compacted. Compaction retries after a minute, and at last daily. */
export function noteFailure ({ log, now, signal }: PackContext, pack: Pack, error: unknown): void {
  signal.throwIfAborted()
  const attempts = (pack.state.failure?.attempts ?? 0) + 1
  pack.update({
    failure: { error: asError(error), attempts, retryAt: now() + backoffTime(attempts, 60_000, 86_400_000) }
  })
  if (attempts === 1) log.warn('failed to process pack %s, which is kept: %s', pack.id, errorText(error))
}
