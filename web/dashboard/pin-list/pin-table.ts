/** Stores the pinset in columns, so that 100,000 pins take a few arrays instead of 100,000 objects. */
import { pinTypes } from '../../../src/pin/pin.ts'
import type { Tally } from '../copies.ts'

/** The fields of a listed pin that the table stores. */
export interface PinRow {
  readonly cid: string
  readonly name: string
  /** Unix time in ms, or 0 if the pin has no timestamp. */
  readonly created: number
  /** Index in `pinTypes`. */
  readonly type: number
  /** Number of allocated peers, or -1 for all peers. */
  readonly wanted: number
  /** True if the pin is allocated to the connected peer. */
  readonly isMine: boolean
}

/**
 * Describes how much is known about a pin's status counts (its `Tally`).
 * - `listed`: only the busy and failed counts are known.
 * - `queried`: all counts are known.
 * - `stale`: all counts are known but outdated.
 */
export type Knowledge = 'none' | 'listed' | 'stale' | 'queried'
const knowledges: readonly Knowledge[] = ['none', 'listed', 'stale', 'queried']

const goZeroTime = '0001-'

/**
 * Parses one line of a pin listing, or returns undefined if it is not a pin. Values are not fully decoded, because
 * 100,000 lines may arrive at once.
 */
export function rowOf (line: Readonly<Record<string, unknown>>, self: string): PinRow | undefined {
  const { cid, name, timestamp, type, allocations, replication_factor_min: min, replication_factor_max: max } = line
  if (typeof cid !== 'string' || cid === '') return undefined
  const holders = Array.isArray(allocations) ? allocations as readonly unknown[] : []
  const isEverywhere = typeof min === 'number' && min < 0 && typeof max === 'number' && max < 0
  return {
    cid,
    name: typeof name === 'string' ? name : '',
    created: typeof timestamp === 'string' && !timestamp.startsWith(goZeroTime) ? Date.parse(timestamp) || 0 : 0,
    type: Math.max(0, pinTypes.findIndex((known) => known === type)),
    wanted: isEverywhere ? -1 : holders.length,
    isMine: isEverywhere || holders.includes(self)
  }
}

const mineBit = 1
const selectedBit = 2
const goneBit = 4

/** Pin columns with an index by CID. Row numbers are stable; removed rows are only flagged. */
export class PinTable {
  readonly cids: string[] = []
  readonly names: string[] = []
  readonly created: number[] = []
  readonly types: number[] = []
  readonly wanted: number[] = []
  readonly #flags: number[] = []
  readonly #known: number[] = []
  readonly #durable: number[] = []
  readonly #tabs: number[] = []
  readonly #busy: number[] = []
  readonly #failed: number[] = []
  readonly #unreachable: number[] = []
  readonly #rows = new Map<string, number>()
  #selected = 0
  #size = 0

  /** Number of rows, including the rows of removed pins. */
  get length (): number {
    return this.cids.length
  }
  /** Number of pins, excluding removed rows. */
  get size (): number {
    return this.#size
  }
  get selected (): number {
    return this.#selected
  }

  row (cid: string): number | undefined {
    return this.#rows.get(cid)
  }

  /** Adds a pin, or updates the existing pin with the same CID. Returns the row number. */
  put (pin: PinRow): number {
    const known = this.#rows.get(pin.cid)
    const row = known ?? this.cids.length
    if (known === undefined) {
      this.#rows.set(pin.cid, row)
      this.cids.push(pin.cid)
      this.#flags.push(0)
      for (const column of [this.#known, this.#durable, this.#tabs, this.#busy, this.#failed, this.#unreachable]) {
        column.push(0)
      }
      this.#size++
    }
    this.names[row] = pin.name
    this.created[row] = pin.created
    this.types[row] = pin.type
    this.wanted[row] = pin.wanted
    this.#mark(row, mineBit, pin.isMine)
    return row
  }

  remove (cid: string): boolean {
    const row = this.#rows.get(cid)
    if (row === undefined) return false
    this.select(row, false)
    this.#mark(row, goneBit, true)
    this.#rows.delete(cid)
    this.#size--
    return true
  }

  isGone (row: number): boolean {
    return this.#has(row, goneBit)
  }
  isMine (row: number): boolean {
    return this.#has(row, mineBit)
  }
  isSelected (row: number): boolean {
    return this.#has(row, selectedBit)
  }

  select (row: number, selected: boolean): void {
    if (this.isSelected(row) === selected || this.isGone(row)) return
    this.#mark(row, selectedBit, selected)
    this.#selected += selected ? 1 : -1
  }

  selectedCids (): readonly string[] {
    return this.cids.filter((_, row) => this.isSelected(row))
  }

  knowledge (row: number): Knowledge {
    return knowledges[this.#known[row] ?? 0] ?? 'none'
  }

  /** Marks a row's status counts as stale. The old counts are shown until they are refetched. */
  expire (row: number): void {
    if (this.knowledge(row) === 'queried') this.#known[row] = knowledges.indexOf('stale')
  }

  tally (row: number): Tally {
    return {
      durable: this.#durable[row] ?? 0,
      tabs: this.#tabs[row] ?? 0,
      busy: this.#busy[row] ?? 0,
      failed: this.#failed[row] ?? 0,
      unreachable: this.#unreachable[row] ?? 0
    }
  }

  setTally (row: number, tally: Tally, knowledge: Knowledge): void {
    this.#durable[row] = tally.durable
    this.#tabs[row] = tally.tabs
    this.#busy[row] = tally.busy
    this.#failed[row] = tally.failed
    this.#unreachable[row] = tally.unreachable
    this.#known[row] = knowledges.indexOf(knowledge)
  }

  #has (row: number, bit: number): boolean {
    return ((this.#flags[row] ?? 0) & bit) !== 0
  }
  #mark (row: number, bit: number, on: boolean): void {
    this.#flags[row] = on ? (this.#flags[row] ?? 0) | bit : (this.#flags[row] ?? 0) & ~bit
  }
}
