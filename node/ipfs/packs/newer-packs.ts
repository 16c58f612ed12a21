/**
 * Tracks the packs of a disk that is newer than the pin database. The database may lack the pins for the blocks in
 * these packs, so each block must be recorded as unclaimed, which keeps it until a pin claims it. Listing the blocks
 * can take hours, so each pack first gets a flag in the pin database, which is quick to write:
 *
 * newer/<pack>   the flag of one pack
 */
import { prefixRange, type Store } from '../../../src/base/store/store.ts'
import { addUnclaimed } from '../../../src/content/ipfs/space/unclaimed-records.ts'
import type { Keyed, PackIndex } from './pack-index.ts'
import type { Pack } from './pack.ts'

const prefix = 'newer/'

export class NewerPacks {
  readonly #records: Store | undefined
  readonly #flagged = new Set<string>()
  /** The IDs of the flagged packs whose indexed blocks have not yet been recorded as unclaimed. */
  readonly #pending = new Set<string>()

  constructor (records: Store | undefined) {
    this.#records = records
  }

  /** True while flagged packs may have indexed blocks that are not yet recorded as unclaimed. */
  get isPending (): boolean {
    return this.#pending.size > 0
  }

  async load (): Promise<void> {
    for await (const keys of this.#records?.keys(prefixRange(prefix)) ?? []) {
      this.#add(keys.map((key) => key.slice(prefix.length)))
    }
  }

  async flag (ids: readonly string[]): Promise<void> {
    const value = new Uint8Array()
    await this.#records?.batch(ids.map((id) => ({ type: 'put', key: prefix + id, value })), { sync: true })
    this.#add(ids)
  }

  /** Records the blocks that are in flagged packs as unclaimed. A scan calls this before it indexes the blocks. */
  async record (blocks: readonly Keyed[], packs = this.#flagged): Promise<void> {
    const keys = blocks.flatMap(({ key, entry }) => packs.has(entry.pack) ? key : [])
    if (this.#records !== undefined && keys.length > 0) await addUnclaimed(this.#records, keys)
  }

  /** Records the already indexed blocks of flagged packs as unclaimed. */
  async recordIndexed (index: PackIndex, signal: AbortSignal): Promise<void> {
    if (!this.isPending) return
    const packs = new Set(this.#pending)
    for await (const chunk of index.entries(signal)) await this.record(chunk, packs)
    for (const id of packs) this.#pending.delete(id)
  }

  /**
   * Removes the flag of a pack, unless its indexed blocks have yet to be recorded as unclaimed. Call it once no scan
   * can find more blocks in the pack.
   */
  async unflag ({ id }: Pack): Promise<void> {
    if (!this.#flagged.has(id) || this.#pending.has(id)) return
    await this.#records?.batch([{ type: 'del', key: prefix + id }])
    this.#flagged.delete(id)
  }

  #add (ids: readonly string[]): void {
    for (const id of ids) {
      this.#flagged.add(id)
      this.#pending.add(id)
    }
  }
}
