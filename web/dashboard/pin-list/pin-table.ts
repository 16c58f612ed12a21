/** Stores the pinset in columns, so that 100,000 pins take a few arrays instead of 100,000 objects. */
import { type EncryptionMark, markInMetadata } from '../../../src/content/versions/encryption-mark.ts'
import type { NameState, NameVersion } from '../../../src/content/versions/names.ts'
import { versionOf } from '../../../src/content/versions/record.ts'
import { recordKey, versionPrefix } from '../../../src/content/versions/syntax.ts'
import { folded } from '../../../src/model/pin/name-matching.ts'
import { shareKey } from '../../../src/model/pin/sharing.ts'
import { timeOfVersion } from '../format.ts'
import { type FileType, typeByName } from './file-types.ts'
import { NameGroup } from './name-group.ts'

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
  /** Set if the pin is a version of a name. */
  readonly version?: NameVersion | undefined
  /** Set if the metadata says that the content is encrypted. */
  readonly mark?: EncryptionMark | undefined
}

type Versions = NameGroup<PinRow & { readonly version: NameVersion }>

const goZeroTime = '0001-'

/**
 * Parses one line of a pin listing, or returns undefined if it is not a pin. Values are not fully decoded, because
 * 100,000 lines may arrive at once.
 */
export function rowOf (line: Readonly<Record<string, unknown>>): PinRow | undefined {
  const { cid, name, metadata, timestamp, type, allocations, replication_factor_min: min } = line
  if (typeof cid !== 'string' || cid === '') return undefined
  const entries = Object.entries(typeof metadata === 'object' ? metadata ?? {} : {})
    .map(([key, value]) => [key, typeof value === 'string' ? value : ''] as const)
  // A direct pin (`max_depth` 0) keeps only its root block, not the content, so it does not count as a version.
  const version = typeof name === 'string' && name.startsWith(versionPrefix) && line['max_depth'] !== 0
    ? versionOf({ cid, name, metadata: Object.fromEntries(entries) })
    : undefined
  const mark = entries.length === 0 ? undefined : markInMetadata(Object.fromEntries(entries))
  // The record and the sealed key would match almost any search.
  const searched = entries.filter(([key, value]) => key !== recordKey && value !== mark?.nameKey?.sealed)
  return {
    cid,
    name: typeof name === 'string' ? name : '',
    version,
    ...mark && { mark },
    metadata: searched.map((entry) => entry.join('=')).join('\n'),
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

/**
 * Pin columns with an index by CID. Row numbers are stable; removed rows are only flagged. All versions of a name share
 * one row, which shows the current version.
 */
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
  /** `#nameRows` maps each name to its row number, and `#versions` maps that row number to the name's versions. */
  readonly #nameRows = new Map<string, number>()
  readonly #versions = new Map<number, Versions>()
  readonly #marks = new Map<number, EncryptionMark>()
  #selected = 0
  #size = 0

  /** Number of rows, including the rows of removed pins. */
  get length (): number {
    return this.cids.length
  }
  /** Number of rows, excluding removed rows. */
  get size (): number {
    return this.#size
  }
  get selected (): number {
    return this.#selected
  }

  row (cid: string): number | undefined {
    return this.#rows.get(cid)
  }

  /** Returns true if the table has a version of a name. `name` is the name of its pins. */
  hasVersionsOf (name: string): boolean {
    return this.#nameRows.has(name)
  }

  /** Returns the state of the name that a row shows, or undefined for an ordinary pin. */
  nameAt (row: number): NameState | undefined {
    return this.#versions.get(row)?.state
  }

  /** Returns the encryption mark of an ordinary pin, if it has one. */
  markAt (row: number): EncryptionMark | undefined {
    return this.#marks.get(row)
  }

  /** Adds a pin, or updates the existing pin with the same CID. Returns the row number. */
  put (pin: PinRow): number {
    const { cid, version } = pin
    // Remove the old entry if the pin has changed between an ordinary pin and a version of a name. That happens when a
    // Go peer erases the version record, or a restore brings it back.
    if (this.#versions.has(this.row(cid) ?? -1) !== (version !== undefined)) this.remove(cid)
    const row = (version === undefined ? this.row(cid) : this.#nameRows.get(pin.name)) ?? this.cids.length
    if (row === this.cids.length) {
      this.#flags.push(0)
      this.#size++
    }
    this.#rows.set(cid, row)
    if (version !== undefined) {
      const versions: Versions = this.#versions.get(row) ?? new NameGroup()
      versions.put({ ...pin, version })
      this.#versions.set(row, versions)
      this.#nameRows.set(pin.name, row)
    }
    this.#fill(row, this.#versions.get(row)?.current ?? pin)
    return row
  }

  #fill (row: number, pin: PinRow): void {
    const title = pin.version?.name ?? pin.name
    this.cids[row] = pin.cid
    this.names[row] = pin.name
    if (pin.mark === undefined) this.#marks.delete(row)
    else this.#marks.set(row, pin.mark)
    this.#mark(row, sharedBit, pin.metadata.split('\n').includes(`${shareKey}=${pin.cid}`))
    this.created[row] = pin.version === undefined ? pin.created : timeOfVersion(pin.version)
    this.types[row] = pin.isPart ? 'part' : typeByName(title)
    this.searchTexts[row] = folded(pin.metadata === '' ? title : `${title}\n${pin.metadata}`)
    this.sortKeys[row] = naturalKey(title)
    const key = `${pin.minimum} ${pin.holders.join()}`
    const layout = this.#layouts.get(key) ?? { minimum: pin.minimum, holders: pin.holders }
    this.#layouts.set(key, this.layouts[row] = layout)
  }

  remove (cid: string): boolean {
    const row = this.#rows.get(cid)
    if (row === undefined) return false
    this.#rows.delete(cid)
    const versions = this.#versions.get(row)
    versions?.remove(cid)
    if (versions?.current !== undefined) {
      this.#fill(row, versions.current)
      return true
    }
    if (this.#versions.delete(row)) this.#nameRows.delete(this.names[row] ?? '')
    this.select(row, false)
    this.#mark(row, goneBit, true)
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
