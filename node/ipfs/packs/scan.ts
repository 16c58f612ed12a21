/**
 * Scans a pack that is no longer written to, and indexes each intact record unless its block has another intact copy.
 */
import { backoffTime } from '../../../src/base/async/backoff.ts'
import { asError, errorText } from '../../../src/base/component.ts'
import { blockKey, isPbLeaf, matchesCid } from '../../../src/model/blocks/block.ts'
import type { Block } from '../../../src/model/blocks/connector.ts'
import { rereadDelay } from '../disks/damaged-blocks.ts'
import { type OpenFile, withFile, writeAll } from '../disks/file-system.ts'
import { checksumOf } from './checksum.ts'
import type { PackContext } from './context.ts'
import { type Entry, isSameLocation, type Location } from './index-values.ts'
import type { Keyed } from './pack-index.ts'
import type { Doubt, Pack } from './pack.ts'
import type { PackReader } from './reader.ts'
import { encodeRecords, packHeader, RecordScanner } from './records.ts'
import { commitSize } from './writer.ts'

export interface ScanContext extends PackContext {
  readonly reader: PackReader
}

/** A verified block, and its record. */
export type Found = Keyed & Block

export interface ScanHooks {
  /** Receives the records that hold the only known copies of their blocks. */
  readonly onLive?: (records: readonly Found[]) => Promise<void>
  /** Receives a record, and the location of the verified copy that makes it a duplicate. */
  readonly onDuplicate?: (record: Keyed, copy: Location) => void
}

export type ScanResult = Pick<RecordScanner, 'isDamaged' | 'readError'>

/** Scans a pack, starting with the record at the offset `from`. Skips the records that are marked as deleted. */
export async function scan (context: ScanContext, pack: Pack, from = 0, hooks: ScanHooks = {}): Promise<ScanResult> {
  const { index, newer, signal, onDamage } = context
  const { fs, folder } = pack.disk
  const size = await fs.size(pack.path)
  const { indexed, doubt } = pack.state
  const isTruncated = size < (indexed ?? 0)
  const isLonger = size > (indexed ?? 0)
  // Drop the deletion marks of a pack that has shrunk. Its records may now have different offsets, as they do in a copy
  // made by `salvagePack`, so an old mark could hide a block that was never deleted.
  if (isTruncated) await index.dropMarks(pack.id)
  if (size > pack.state.size) pack.update({ size })
  return await withFile(fs.open(pack.path, isLonger ? 'update' : 'read'), async (file) => {
    // A scan normally rewrites the records beyond the indexed length (see `rewrite`). If the pack is not in the index,
    // the scan only syncs it, because rebuilding the index would otherwise rewrite the whole store. Add such a pack to
    // the index now, so that if this scan fails, the next one does rewrite the records.
    if (isLonger && indexed === undefined) await index.commit(pack, 0)
    const scanner = new RecordScanner(file, size)
    const batch: Found[] = []
    const adoptBatch = async (): Promise<void> => {
      const records = batch.splice(0)
      if (isLonger) {
        if (indexed !== undefined) await rewrite(file, records.filter(({ entry }) => entry.offset >= indexed))
        await file.sync()
        // Sync the folder too, because the pack may just have been copied from a backup.
        await fs.syncFolder(folder)
      }
      await adopt(context, records, hooks)
    }
    if (isLonger && indexed === 0) await writeAll(file, [packHeader.subarray(0, size)], 0)
    for await (const { cid, bytes, ...range } of scanner.records({ from, marks: await index.marks(pack), signal })) {
      const entry = { pack: pack.id, ...range, size: bytes.length, isLeaf: isPbLeaf(bytes) }
      batch.push({ key: blockKey(cid), entry, cid, bytes })
      const span = entry.offset + entry.length - (batch[0]?.entry.offset ?? 0)
      if (span >= commitSize.bytes || batch.length >= commitSize.records) await adoptBatch()
    }
    await adoptBatch()
    const isDamaged = scanner.isDamaged || isTruncated
    const finish = async (): Promise<void> => {
      pack.update({ size, doubt: scanner.isDamaged ? nextDoubt(doubt, scanner.checksum, context.now()) : undefined })
      if (pack.state.indexed !== size) await index.commit(pack, size)
    }
    const isNewDamage = isTruncated || (scanner.isDamaged && scanner.checksum !== doubt?.checksum)
    await (isNewDamage ? onDamage(finish) : finish())
    if (!isDamaged && from === 0) await newer.unflag(pack)
    return { isDamaged, readError: scanner.readError }
  })
}

function nextDoubt (last: Doubt | undefined, checksum: number, now: number): Doubt {
  const scans = (last?.scans ?? 0) + 1
  const since = last?.checksum === checksum ? last.since : undefined
  const confirmedFor = since === undefined ? undefined : now - since
  return { checksum, since: since ?? now, confirmedFor, scans, scanAt: now + rereadDelay(scans) }
}

/**
 * Writes records again, because after a failed sync they may exist only in the page cache. Only verified records are
 * written, so that a faulty read cannot become permanent.
 */
async function rewrite (file: OpenFile, records: readonly Found[]): Promise<void> {
  let first = 0
  for (const [at, { entry }] of records.entries()) {
    if (records[at + 1]?.entry.offset === entry.offset + entry.length) continue
    const run = records.slice(first, first = at + 1)
    await writeAll(file, [Buffer.concat(encodeRecords(run))], (run[0] ?? { entry }).entry.offset)
  }
}

async function adopt (context: ScanContext, records: readonly Found[], hooks: ScanHooks): Promise<void> {
  const { index, damaged, newer, minChecksumSize, onFound } = context
  await newer.record(records)
  const entries = await index.getMany(records.map(({ key }) => key))
  const live: Found[] = []
  for (const record of records) {
    const known = entries.get(record.key)
    const isElsewhere = known !== undefined && !isSameLocation(known, record.entry)
    if (isElsewhere && await isIntact(context, known, record)) hooks.onDuplicate?.(record, known)
    else {
      // Only a block without an entry gets a new checksum, so that compaction copies those of all others.
      const checksum = known === undefined ? checksumOf(record.bytes, minChecksumSize) : known.checksum
      live.push({ ...record, entry: { ...record.entry, checksum } })
    }
  }
  const unknown = live.filter(({ key, entry }) => !isSameLocation(entries.get(key), entry))
  if (unknown.length > 0) await index.adopt(unknown)
  const repaired = records.filter(({ key }) => damaged.has(key))
  for (const { key } of repaired) await damaged.delete(key)
  if (unknown.length + repaired.length > 0) onFound()
  if (live.length > 0) await hooks.onLive?.(live)
}

const isIntact = async ({ reader }: ScanContext, entry: Entry, { cid }: Block): Promise<boolean> =>
  await reader.isValid(entry)
  && await reader.read(entry).then(async (bytes) => await matchesCid(cid, bytes), () => false)

/**
 * Records that a pack could not be scanned or compacted. Compaction retries with a backoff that grows from one minute
 * to one day.
 */
export function noteFailure ({ log, now, signal }: PackContext, pack: Pack, error: unknown): void {
  signal.throwIfAborted()
  const attempts = (pack.state.failure?.attempts ?? 0) + 1
  pack.update({
    failure: { error: asError(error), attempts, retryAt: now() + backoffTime(attempts, 60_000, 86_400_000) }
  })
  if (attempts === 1) log.warn('failed to process pack %s, which is kept: %s', pack.id, errorText(error))
}
