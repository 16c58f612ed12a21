/** What the store knows about one pack. */
import { join } from 'node:path'
import type { Disk } from './disk.ts'
import { packHeader } from './records.ts'

/** The sums of the entries and marks that name a pack, in bytes. */
export interface Usage {
  /** The blocks that have an entry. */
  readonly live: number
  /** The whole records of those blocks. */
  readonly used: number
  /** The records that were deleted. */
  readonly marked: number
}

export const noUsage: Usage = { live: 0, used: 0, marked: 0 }

export interface PackState extends Usage {
  /** The length up to which the pack is synced and indexed. Undefined if the index does not know the pack. */
  readonly indexed: number | undefined
  /** Undefined if the file was not found. */
  readonly disk: Disk | undefined
  readonly size: number
  readonly isOpen: boolean
  /** Why the last scan or compaction failed, and when compaction may try again. */
  readonly failure: { readonly error: Error, readonly attempts: number, readonly retryAt: number } | undefined
}

export class Pack {
  readonly id: string
  /** The offsets of records that had a read error. They keep their entries, because it may be temporary. */
  readonly unreadable = new Set<number>()
  #state: PackState = { ...noUsage, indexed: undefined, disk: undefined, size: 0, isOpen: false, failure: undefined }

  constructor (id: string, state: Partial<PackState> = {}) {
    this.id = id
    this.update(state)
  }

  get state (): PackState {
    return this.#state
  }

  get isPresent (): boolean {
    return this.#state.disk !== undefined && this.#state.disk.failure === undefined
  }

  /** Throws unless the pack is present. */
  get disk (): Disk {
    const { disk } = this.#state
    if (disk === undefined || disk.failure !== undefined) throw disk?.failure ?? new Error(`pack ${this.id} is missing`)
    return disk
  }

  get path (): string {
    return join(this.disk.folder, `${this.id}.car`)
  }

  /** The bytes after the header, without those that are waiting for a commit. */
  get recordBytes (): number {
    const { isOpen, indexed = 0, size } = this.#state
    return Math.max(0, (isOpen ? indexed : size) - packHeader.length)
  }

  /** The bytes that no entry names. */
  get dead (): number {
    return Math.max(0, this.recordBytes - this.#state.used)
  }

  /** The bytes that neither an entry nor a mark explains: duplicates, damage, or blocks that the index has lost. */
  get gap (): number {
    return this.recordBytes - this.#state.used - this.#state.marked
  }

  update (changes: Partial<PackState>): void {
    this.#addToDisk(-1)
    this.#state = { ...this.#state, ...changes }
    this.#addToDisk(1)
  }

  #addToDisk (sign: 1 | -1): void {
    const { disk, live, failure } = this.#state
    if (disk === undefined) return
    disk.totals.packs += sign
    disk.totals.live += sign * live
    if (failure === undefined) disk.totals.dead += sign * this.dead
  }
}
