/** Copies the blocks of a pack to a destination, and determines which data could not be copied. */
import { cidOfKey } from '../../../src/model/blocks/block-key.ts'
import { matchesCid } from '../../../src/model/blocks/block.ts'
import { type Entry, isSameLocation, type Location } from './index-values.ts'
import type { Keyed } from './pack-index.ts'
import type { Pack } from './pack.ts'
import { packHeader } from './records.ts'
import { type Found, scan, type ScanContext } from './scan.ts'
import { commitSize, type PackWriter } from './writer.ts'

export interface CompactionContext extends ScanContext {
  readonly writer: PackWriter
}

/** Stores blocks durably, and updates their entries. Returns their new locations, if those are in packs. */
export type Destination = (records: readonly Found[], source: Pack) => Promise<readonly Location[]>

/** What is left in a pack after its intact blocks were moved. */
interface Rest {
  readonly damaged: readonly Keyed[]
  /** The entries that lie beyond the end of the pack. */
  readonly truncated: readonly Keyed[]
  /** True if the pack has damaged bytes that no index entry or deletion mark covers. */
  readonly hasUnnamed: boolean
  readonly readError: unknown
}

export class Mover {
  readonly #context: CompactionContext
  readonly #pack: Pack
  readonly #destination: Destination
  /**
   * For each other pack that holds copies of the moved blocks, the location of the copy with the highest offset, by
   * pack ID. `requireCopies` checks these locations before the source pack is deleted.
   */
  readonly #needed = new Map<string, Location>()
  /** The records whose blocks now have a copy in another place. */
  readonly #moved = new Map<number, Keyed>()

  constructor (context: CompactionContext, pack: Pack, destination: Destination) {
    this.#context = context
    this.#pack = pack
    this.#destination = destination
  }

  async moveIntact (): Promise<Rest> {
    const [{ index }, pack] = [this.#context, this.#pack]
    const { isDamaged, readError } = await scan(this.#context, pack, 0, {
      onLive: async (records) => void await this.#move(records),
      onDuplicate: (record, copy) => this.#note([record], [copy])
    })
    const left = isDamaged || pack.state.used !== 0 ? await this.#moveIndexed() : { damaged: [], truncated: [] }
    if (!isDamaged) return { ...left, hasUnnamed: false, readError }
    const named = [...this.#moved.values(), ...left.damaged].map(({ entry }) => [entry.offset, entry.length] as const)
    return { ...left, hasUnnamed: !covers([...named, ...await index.marks(pack)], pack.state.size), readError }
  }

  /** Uses the index to move the blocks that a scan cannot find because their record has a damaged length or CID. */
  async #moveIndexed (): Promise<Pick<Rest, 'damaged' | 'truncated'>> {
    const [{ index, damaged: known, signal, onDamage }, pack] = [this.#context, this.#pack]
    const [damaged, truncated]: [Keyed[], Keyed[]] = [[], []]
    for await (const chunk of index.entries(signal)) {
      for (const { key, entry } of chunk.filter((each) => each.entry.pack === pack.id)) {
        const [cid, isInside] = [cidOfKey(key), entry.offset + entry.length <= pack.state.size]
        const bytes = isInside ? await this.#read(entry) : undefined
        if (bytes !== undefined && await matchesCid(cid, bytes)) {
          await this.#move([{ key, entry, cid, bytes }])
          await known.delete(key)
        } else (isInside ? damaged : truncated).push({ key, entry })
      }
    }
    const add = async (): Promise<void> => {
      for (const { key } of damaged) await known.add(key, pack.id)
    }
    await (damaged.every(({ key }) => known.has(key)) ? add() : onDamage(add))
    return { damaged, truncated }
  }

  /**
   * Copies damaged blocks unchanged. Returns the blocks that are unreadable, or whose bytes differ between two reads.
   */
  async copyUnchanged (records: readonly Keyed[]): Promise<readonly Keyed[]> {
    const { index, damaged } = this.#context
    const left: Keyed[] = []
    for (const { key, entry } of records) {
      const [bytes, again] = [await this.#read(entry), await this.#read(entry)]
      if (bytes === undefined || again === undefined || Buffer.compare(bytes, again) !== 0) {
        left.push({ key, entry })
        continue
      }
      const [copy] = await this.#move([{ key, entry, cid: cidOfKey(key), bytes }])
      if (copy !== undefined && isSameLocation(await index.get(key), copy)) await damaged.add(key, copy.pack)
    }
    return left
  }

  /** Throws if a pack that holds copies of the moved blocks has disappeared. */
  async requireCopies (): Promise<void> {
    const { disks, reader } = this.#context
    await disks.count('flush')
    await disks.check(disks.inUse)
    for (const copy of this.#needed.values()) {
      if (!await reader.isValid(copy, 0)) throw new Error(`pack ${copy.pack} disappeared during compaction`)
    }
  }

  /** Marks the moved records as deleted, so that the index accounts for their bytes. Call it if the pack is kept. */
  async retireMoved (): Promise<void> {
    const moved = [...this.#moved.values()]
    while (moved.length > 0) await this.#context.index.retire(moved.splice(0, commitSize.records))
  }

  async #read (entry: Entry): Promise<Uint8Array | undefined> {
    return await this.#context.reader.read(entry).catch(() => undefined)
  }

  async #move (records: readonly Found[]): Promise<readonly Location[]> {
    const copies = await this.#destination(records, this.#pack)
    this.#note(records, copies)
    return copies
  }

  #note (records: readonly Keyed[], copies: readonly Location[]): void {
    for (const { key, entry } of records) this.#moved.set(entry.offset, { key, entry })
    for (const copy of copies) {
      const last = this.#needed.get(copy.pack)?.offset ?? 0
      if (copy.pack !== this.#pack.id && copy.offset > last) this.#needed.set(copy.pack, copy)
    }
  }
}

/** Returns true if the ranges cover every byte of a pack after its header. */
function covers (ranges: ReadonlyArray<readonly [offset: number, length: number]>, size: number): boolean {
  let end = packHeader.length
  for (const [offset, length] of ranges.toSorted(([one], [other]) => one - other)) {
    if (offset <= end) end = Math.max(end, offset + length)
  }
  return end >= size
}
