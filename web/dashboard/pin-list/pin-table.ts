/** Stores the pinset in columns, so that 100,000 pins take a few arrays instead of 100,000 objects. */
import { folded } from '../../../src/pin/names.ts'
import { shareKey } from '../../../src/pin/sharing.ts'
import { type FileType, typeByName } from './file-types.ts'

/** Where a pin should be stored. */
export interface Layout {
  /** The minimum replication factor. -1 means all peers. */
  readonly minimum: number
  readonly holders: readonly string[]
}

/** The fields of a listed pin that the table stores. */
export interface PinRow extends Layout {
  readonly cid: string
  readonly name: string
  /** The metadata as `key=value` lines. */
  readonly metadata: string
  /** Unix time in ms, or 0 if the pin has no timestamp. */
  readonly created: number
  /** True for a shard or a cluster DAG. */
  readonly isPart: boolean
}

const goZeroTime = '0001-'

/**
 * Parses one line of a pin listing, or returns undefined if it is not a pin. Values are not fully decoded, because
 * 100,000 lines may arrive at once.
 */
export function rowOf (line: Readonly<Record<string, unknown>>): PinRow | undefined {
  const { cid, name, metadata, timestamp, type, allocations, replication_factor_min: min } = line
  if (typeof cid !== 'string' || cid === '') return undefined
  const entries = typeof metadata === 'object' && metadata !== null ? Object.entries(metadata) : []
  return {
    cid,
    name: typeof name === 'string' ? name : '',
    metadata: entries.map(([key, value]) => `${key}=${typeof value === 'string' ? value : ''}`).join('\n'),
    created: typeof timestamp === 'string' && !timestamp.startsWith(goZeroTime) ? Date.parse(timestamp) || 0 : 0,
    isPart: type === 'shard-pin' || type === 'clusterdag-pin',
    minimum: typeof min === 'number' ? min : -1,
    holders: Array.isArray(allocations) ? allocations.filter((peer) => typeof peer === 'string') : []
  }
}

/**
 * Returns a key that sorts `photo 9` before `photo 10`, ignoring case and accents. Each number is prefixed with its
 * length. Comparing such keys is many times faster than `Intl.Collator`.
 */
const naturalKey = (name: string): string =>
  folded(name).replaceAll(/0*(\d+)/g, (_, digits: string) => `0${String.fromCharCode(digits.length)}${digits}`)

const selectedBit = 1
const goneBit = 2
const sharedBit = 4

/** Pin columns with an index by CID. Row numbers are stable; removed rows are only flagged. */
export class PinTable {
  readonly cids: string[] = []
  readonly names: string[] = []
  readonly created: number[] = []
  /** The type according to the pin alone, which does not say whether it is a folder. */
  readonly types: FileType[] = []
  /** Pins with equal layouts share one object. */
  readonly layouts: Layout[] = []
  /** The name and the metadata, without case and accents. */
  readonly searchTexts: string[] = []
  readonly sortKeys: string[] = []
  readonly #flags: number[] = []
  readonly #layouts = new Map<string, Layout>()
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
      this.#size++
    }
    this.names[row] = pin.name
    this.#mark(row, sharedBit, pin.metadata.split('\n').includes(`${shareKey}=${pin.cid}`))
    this.created[row] = pin.created
    this.types[row] = pin.isPart ? 'part' : typeByName(pin.name)
    this.searchTexts[row] = folded(pin.metadata === '' ? pin.name : `${pin.name}\n${pin.metadata}`)
    this.sortKeys[row] = naturalKey(pin.name)
    const key = `${pin.minimum} ${pin.holders.join()}`
    const layout = this.#layouts.get(key) ?? { minimum: pin.minimum, holders: pin.holders }
    this.#layouts.set(key, this.layouts[row] = layout)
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
  isSelected (row: number): boolean {
    return this.#has(row, selectedBit)
  }
  isShared (row: number): boolean {
    return this.#has(row, sharedBit)
  }

  select (row: number, selected: boolean): void {
    if (this.isSelected(row) === selected || this.isGone(row)) return
    this.#mark(row, selectedBit, selected)
    this.#selected += selected ? 1 : -1
  }

  selectedCids (): readonly string[] {
    return this.cids.filter((_, row) => this.isSelected(row))
  }

  #has (row: number, bit: number): boolean {
    return ((this.#flags[row] ?? 0) & bit) !== 0
  }
  #mark (row: number, bit: number, on: boolean): void {
    this.#flags[row] = on ? (this.#flags[row] ?? 0) | bit : (this.#flags[row] ?? 0) & ~bit
  }
}
