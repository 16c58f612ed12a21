/** The in-memory state of one pack. */
import { join } from 'node:path'
import type { Disk } from './disk.ts'
import { packHeader } from './records.ts'

/** The usage totals of a pack, in bytes, as summed from its index entries and deletion marks. */
export interface Usage {
  /** The size of the blocks that have an index entry. */
  readonly live: number
  /** The size of the same blocks, including the length prefix and the CID of each record. */
  readonly used: number
  /** The size of the records that are marked as deleted. */
  readonly marked: number
}

export const noUsage: Usage = { live: 0, used: 0, marked: 0 }

/**
 * Describes bytes that a scan could not read as an intact record. Either their write was interrupted, or they are an
 * intact block that was read incorrectly.
 */
export interface Doubt {
  /** The checksum of the damaged bytes. `since` is the time of the first scan that found this checksum. */
  readonly checksum: number
  readonly since: number
  /** The period in ms over which scans have read identical bytes. Undefined until a second scan has matched. */
  readonly confirmedFor: number | undefined
  readonly scans: number
  readonly scanAt: number
}

/** Damaged bytes are discarded automatically only after scans have read them unchanged for this many ms. */
const doubtTime = 86_400_000

export interface PackState extends Usage {
  /** The length up to which the pack is synced and indexed. Undefined if the index does not know the pack. */
  readonly indexed: number | undefined
  /** The disk that holds the pack. Undefined if the pack's file was not found. */
  readonly disk: Disk | undefined
  readonly size: number
  readonly isOpen: boolean
  /** Why the last scan or compaction failed, and when compaction may try again. */
  readonly failure: { readonly error: Error, readonly attempts: number, readonly retryAt: number } | undefined
  /** The number of blocks in the pack whose last read failed. */
  readonly damaged: number
  readonly doubt: Doubt | undefined
}

export class Pack {
  readonly id: string
  #state: PackState = {
    ...noUsage,
    indexed: undefined,
    disk: undefined,
    size: 0,
    isOpen: false,
    failure: undefined,
    damaged: 0,
    doubt: undefined
  }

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

  /** The disk that holds the pack. Throws if the pack's file or its disk is missing. */
  get disk (): Disk {
    const { disk } = this.#state
    if (disk === undefined || disk.failure !== undefined) throw disk?.failure ?? new Error(`pack ${this.id} is missing`)
    return disk
  }

  get path (): string {
    return join(this.disk.folder, `${this.id}.car`)
  }

  /** The number of bytes after the pack's header, excluding records that are not yet committed. */
  get recordBytes (): number {
    const { isOpen, indexed = 0, size } = this.#state
    return Math.max(0, (isOpen ? indexed : size) - packHeader.length)
  }

  /** The number of bytes that no index entry points to. */
  get dead (): number {
    return Math.max(0, this.recordBytes - this.#state.used)
  }

  /**
   * The number of bytes that no index entry or deletion mark covers: duplicates, damage, or blocks that the index has
   * lost.
   */
  get gap (): number {
    return this.recordBytes - this.#state.used - this.#state.marked
  }

  get isInDoubt (): boolean {
    const { doubt } = this.#state
    return doubt !== undefined && (doubt.confirmedFor ?? 0) < doubtTime
  }

  /**
   * True if automatic compaction must skip the pack, because it has damaged bytes that a later read may still find
   * intact.
   */
  get isHeld (): boolean {
    return this.#state.damaged > 0 || this.isInDoubt
  }

  update (changes: Partial<PackState>): void {
    this.#addToDisk(-1)
    this.#state = { ...this.#state, ...changes }
    this.#addToDisk(1)
  }

  #addToDisk (sign: 1 | -1): void {
    const { disk, live, failure } = this.#state
    if (disk === undefined) return
    disk.isEmpty = false
    disk.totals.packs += sign
    disk.totals.live += sign * live
    if (failure === undefined && !this.isHeld) disk.totals.dead += sign * this.dead
  }
}
