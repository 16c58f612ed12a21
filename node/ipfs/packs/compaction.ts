/** Moves the live blocks out of a pack, and deletes it. This is the only code that removes stored bytes. */
import { errorText } from '../../../src/component.ts'
import { matchesCid } from '../../../src/ipfs/block.ts'
import { cidOfKey } from '../block-key.ts'
import type { Location } from './index-values.ts'
import type { Keyed } from './pack-index.ts'
import type { Pack } from './pack.ts'
import { type Found, scan, type ScanContext } from './scan.ts'
import type { PackWriter } from './writer.ts'

export interface CompactionContext extends ScanContext {
  readonly writer: PackWriter
}

/** Stores blocks durably, and updates their entries. Returns their new locations, if those are in packs. */
export type Destination = (records: readonly Found[], source: Pack) => Promise<readonly Location[]>

/** Copies blocks to the open pack. It ignores the storage limit, and may use the reserve. */
export const toOpenPack = ({ disks, writer }: CompactionContext): Destination => async (records, { disk: source }) => {
  const loss = writer.lastLoss
  const length = records.reduce((sum, { entry }) => sum + entry.length, 0)
  await disks.measure()
  const disk = disks.choose(length) ?? disks.choose(length, (target) => target.roomForCopies(source))
  if (disk === undefined) throw Object.assign(new Error('no disk has space to compact a pack'), { code: 'ENOSPC' })
  if (disk.free < length) await disk.releaseReserve()
  const copies = records.map(({ key, cid, bytes, entry }) =>
    writer.append({ key, cid, bytes, disk, growth: 0, source: entry })
  )
  await Promise.allSettled(copies)
  await writer.commit()
  writer.requireNoLossSince(loss)
  return await Promise.all(copies)
}

/** Keeps the pack if any step fails. Its caller runs only one audit or compaction at a time. */
export async function compact (context: CompactionContext, pack: Pack, destination: Destination): Promise<void> {
  const { index, disks, reader, writer, onDamage } = context
  /** For each other pack that this compaction relies on, the last such record. */
  const needed = new Map<string, Location>()
  const relyOn = (copy: Location): void => {
    if (copy.pack !== pack.id && copy.offset > (needed.get(copy.pack)?.offset ?? 0)) needed.set(copy.pack, copy)
  }
  const move = async (records: readonly Found[]): Promise<void> => {
    for (const copy of await destination(records, pack)) relyOn(copy)
  }

  await writer.seal((open) => open === pack)
  const { isDamaged, readError } = await scan(context, pack, 0, { onLive: move, onDuplicate: relyOn })
  const rest = isDamaged || pack.state.used !== 0 ? await moveIndexed(context, pack, move) : { corrupt: [] }
  const cause = readError ?? rest.readError
  if (cause !== undefined) throw new Error(`a part of ${pack.path} is unreadable: ${errorText(cause)}`, { cause })

  await disks.check()
  for (const copy of needed.values()) {
    if (!await reader.isValid(copy, 0)) throw new Error(`pack ${copy.pack} disappeared during compaction`)
  }
  const remove = async (): Promise<void> => {
    if (rest.corrupt.length > 0) await index.drop(rest.corrupt)
    const { disk, path, state: { size } } = pack
    pack.update({ disk: undefined })
    await reader.close([pack])
    await disk.unlink(path, size).catch((error: unknown) => {
      pack.update({ disk })
      throw error
    })
  }
  await (isDamaged || rest.corrupt.length > 0 ? onDamage(remove) : remove())
  await index.forget(pack)
}

/** Moves the blocks that only the index can find, because the length or the CID of their record is damaged. */
async function moveIndexed (
  { index, reader, signal }: CompactionContext,
  pack: Pack,
  move: (records: readonly Found[]) => Promise<void>
): Promise<{ readonly corrupt: readonly Keyed[], readonly readError?: unknown }> {
  const corrupt: Keyed[] = []
  let readError: unknown
  for await (const chunk of index.entries(signal)) {
    for (const { key, entry } of chunk) {
      if (entry.pack !== pack.id) continue
      const cid = cidOfKey(key)
      const bytes = entry.offset + entry.length > pack.state.size
        ? undefined
        : await reader.read(entry).catch((error: unknown) => void (readError ??= error))
      if (bytes !== undefined && await matchesCid(cid, bytes)) await move([{ key, entry, cid, bytes }])
      else corrupt.push({ key, entry })
    }
  }
  return { corrupt, readError }
}
