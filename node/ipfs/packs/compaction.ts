/** Moves the live blocks out of a pack, and deletes the pack. This is the only code that removes stored bytes. */
import { errorText } from '../../../src/base/component.ts'
import { plural } from '../../../src/base/encoding/counts.ts'
import { type CompactionContext, type Destination, Mover } from './mover.ts'
import type { Pack } from './pack.ts'

/**
 * Returns a destination that copies blocks to the pack that is open for writing. It ignores the storage limit, and may
 * use the disk's reserved space.
 */
export const toOpenPack = ({ disks, writer }: CompactionContext): Destination => async (records, { disk: source }) => {
  const loss = writer.lastLoss
  const length = records.reduce((sum, { entry }) => sum + entry.length, 0)
  await disks.measure()
  const disk = disks.choose(length) ?? disks.choose(length, (target) => target.roomForCopies(source))
  if (disk === undefined) throw Object.assign(new Error('no disk has space to compact a pack'), { code: 'ENOSPC' })
  if (disk.free < length) await disk.releaseReserve()
  const copies = records.map(({ key, cid, bytes, entry }) =>
    writer.append({ key, cid, bytes, disk, growth: 0, source: entry, isLeaf: entry.isLeaf, checksum: entry.checksum })
  )
  await Promise.allSettled(copies)
  await writer.commit()
  writer.requireNoLossSince(loss)
  return await Promise.all(copies)
}

/**
 * The reason for a compaction, which determines what happens if the pack is damaged:
 *
 * - `space`: the pack is kept, and the compaction succeeds unless a part of the pack is unreadable.
 * - `move`: the pack is kept, and the compaction fails.
 * - `erase`: the compaction cannot be postponed, so it copies the damaged blocks as they are. Damaged bytes without an
 *   index entry are discarded, but only after two scans have returned the same bytes.
 */
export type Purpose = 'space' | 'move' | 'erase'

/**
 * Thrown if compaction keeps a pack because some of its bytes cannot be read correctly. Its intact blocks were moved.
 */
export class DamagedPackError extends Error {
  override name = 'DamagedPackError'
}

/**
 * Moves the live blocks of a pack to `destination`, and deletes the pack. Keeps the pack if any step fails. The caller
 * must run only one audit or compaction at a time.
 */
export async function compact (
  context: CompactionContext,
  pack: Pack,
  destination: Destination,
  purpose: Purpose
): Promise<void> {
  const { index, newer, reader, writer, signal, onDamage } = context
  await writer.seal((open) => open === pack)
  await newer.recordIndexed(index, signal)
  const mover = new Mover(context, pack, destination)
  let rest = await mover.moveIntact()
  const isUnconfirmed = (): boolean => rest.hasUnnamed && pack.state.doubt?.confirmedFor === undefined
  if (purpose === 'erase' && isUnconfirmed()) rest = await mover.moveIntact()
  const damaged = purpose === 'erase' ? await mover.copyUnchanged(rest.damaged) : rest.damaged
  await mover.requireCopies()

  if (!rest.hasUnnamed) pack.update({ doubt: undefined })
  const isInDoubt = purpose === 'erase' ? isUnconfirmed() : pack.isInDoubt
  const readError = rest.hasUnnamed ? rest.readError : undefined
  if (damaged.length > 0 || isInDoubt || readError !== undefined) {
    await mover.retireMoved()
    if (readError !== undefined) throw new DamagedPackError(`a part of it is unreadable: ${errorText(readError)}`)
    if (purpose === 'space') return
    if (damaged.length > 0) {
      throw new DamagedPackError(`${plural(damaged.length, 'block is', 'blocks are')} damaged or unreadable`)
    }
    throw new DamagedPackError(
      purpose === 'erase'
        ? 'two reads of it returned different bytes'
        : 'a part of it is no intact block, as after an interrupted write. All intact blocks were moved'
    )
  }

  const remove = async (): Promise<void> => {
    if (rest.truncated.length > 0) await index.drop(rest.truncated)
    const { disk, path, state: { size } } = pack
    pack.update({ disk: undefined })
    await reader.close([pack])
    await disk.unlink(path, size).catch((error: unknown) => {
      pack.update({ disk })
      throw error
    })
  }
  await (rest.truncated.length > 0 ? onDamage(remove) : remove())
  await index.forget(pack)
  await newer.unflag(pack)
}
