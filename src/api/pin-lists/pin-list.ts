/**
 * Parses a list of pins: CIDs in text, a table, or the export of a pinning service. Every CID in the input is either
 * accepted as a pin, ignored for a stated reason, or reported as unexplained. See docs/reference/file-rules.md.
 */
import type { PinRequest } from '../../model/pin/pin.ts'
import type { FoundCid } from './cids.ts'
import { cidsIn, looksLikeCid, reasonWithoutCid } from './cids.ts'
import { entriesIn } from './entries.ts'
import type { Entry, Value } from './entry.ts'
import { isCidKey, isDescriptive, isNameKey, isPeerKey, stateOf, storageKindOf } from './entry.ts'
import { FieldChoice } from './field-choice.ts'
import { countLines } from './table.ts'

export interface ListedPin {
  /** The entry's line number, starting at 1. For JSON, the line on which the enclosing top-level value begins. */
  readonly number: number
  readonly cid: string
  /** The pin's name, or an empty string if the list gives no name. */
  readonly name: string
  /**
   * The pin options found in the list. A cluster's own JSON listing provides all options; other formats provide only
   * the mode.
   */
  readonly options?: PinRequest | undefined
}

export interface RefusedRow {
  readonly number: number
  readonly text: string
  readonly reason: string
}

export interface UnexplainedCid extends RefusedRow {
  /**
   * The name of the field in which the CID was found. It is set only if selecting that field would add the CID to the
   * list of pins.
   */
  readonly field: string | undefined
}

const ignoreReasons = {
  peer: 'peer ID or IPNS key',
  shard: 'shard',
  deal: 'Filecoin deal',
  indirect: 'indirect',
  unpinned: 'unpinned',
  descriptive: 'in a name or metadata',
  comment: 'commented out',
  otherField: 'in a field that was not selected'
} as const
type IgnoreReason = keyof typeof ignoreReasons

export interface PinList {
  /** The pins in list order, without duplicate CIDs. */
  readonly pins: readonly ListedPin[]
  /** Entries with a damaged or missing CID, and syntax errors. Limited to the first `maxRefused` entries. */
  readonly refused: readonly RefusedRow[]
  /** The number of refused entries, including those beyond `maxRefused`. */
  readonly refusedCount: number
  /** The first error in the JSON syntax. */
  readonly syntaxError?: string | undefined
  /** CIDs that occur in the input but were neither accepted as pins nor ignored for a known reason. */
  readonly unexplained: readonly UnexplainedCid[]
  /** The number of distinct CIDs that were ignored, by reason. */
  readonly ignored: ReadonlyArray<readonly [reason: string, count: number]>
  /** The number of duplicate occurrences of CIDs that were already in the list. */
  readonly repeated: number
  /** The number of entries that are IPFS paths and not plain CIDs. Only the root CID of each path is used. */
  readonly paths: number
  /** The number of entries, such as titles, that appear before the first CID in the list. */
  readonly leading: number
  /**
   * The fields that the CIDs and the names were read from, formatted for display, such as `column 2 (ipfs_pin_hash)`.
   */
  readonly columns: { readonly cid: string | undefined, readonly name: string | undefined }
  /** The names of all fields that CIDs were read from. */
  readonly fields: readonly string[]
  /** The entries of the `fields` option that match no field containing a CID. */
  readonly unknownFields: readonly string[]
}

export interface PinListOptions {
  /** The fields to take CIDs from: column titles, column numbers or JSON keys. @default chosen automatically */
  readonly fields?: readonly string[] | undefined
  /**
   * Whether the list is for pinning or unpinning. With `remove`, CIDs are read from one field only, and ambiguous CIDs
   * are skipped.
   * @default 'add'
   */
  readonly purpose?: 'add' | 'remove' | undefined
}

const maxRefused = 100_000
const maxExcerpt = 200
/** Matches the ANSI color codes that captured program output may contain. */
const colorCode = /\p{Cc}(?<![\t\n])\[[\d;]{0,20}m/gu
const direct: PinRequest = { mode: 'direct' }

interface Unresolved {
  readonly line: number
  readonly field?: string | undefined
  readonly reason: string
}

const describe = (fields: ReadonlySet<string>): string | undefined =>
  fields.size === 0 ? undefined : [...fields].slice(0, 3).join(', ') + (fields.size > 3 ? ', …' : '')

/** Records for each CID in the list whether it is accepted, ignored or rejected. */
class Ledger {
  readonly #choice: FieldChoice
  readonly #isRemoval: boolean
  readonly #pins = new Map<string, ListedPin>()
  readonly #ignored = new Map<string, IgnoreReason>()
  readonly #unresolved = new Map<string, Unresolved>()
  /** Damaged CIDs that have already been reported as part of a rejected entry. */
  readonly #damaged = new Set<string>()
  readonly #refused: RefusedRow[] = []
  #syntaxError: string | undefined
  readonly #cidFields = new Set<string>()
  readonly #nameFields = new Set<string>()
  readonly #counts = { refusedCount: 0, repeated: 0, paths: 0, leading: 0 }
  #hasSeenCid = false

  constructor (choice: FieldChoice, isRemoval: boolean) {
    this.#choice = choice
    this.#isRemoval = isRemoval
  }

  add (entry: Entry): void {
    if (entry.isSyntaxError === true) this.#syntaxError ??= entry.error
    if (entry.error !== undefined) this.#reject({ line: entry.line, values: [] }, entry.error)
    const own = this.#choice.ownValues(entry)
    const cids = entry.values.map((value) => [value, [...cidsIn(value.text)]] as const)
    const hasOwnCid = cids.some(([value, found]) => found.length > 0 && own.has(value))
    const state = entry.comment === 'yes' ? 'comment' : stateOf(entry)
    const name = hasOwnCid ? nameOf(entry, own) : undefined
    let hasCid = false
    for (const [value, found] of cids) {
      for (const each of found) {
        hasCid = true
        const reason = state !== undefined && state !== 'direct'
          ? state
          : this.#isRemoval && entry.isClusterPin === true && own.has(value)
          ? undefined
          : this.#reasonToIgnore(each, value, own.has(value), hasOwnCid)
        if (reason !== undefined) this.#ignored.set(each.cid, this.#ignored.get(each.cid) ?? reason)
        else if (own.has(value)) {
          this.#accept(each, value, entry, found.length === 1 ? name : undefined, state === 'direct')
        } else this.#markUnresolved(each, entry.line, value.field)
      }
    }
    this.#hasSeenCid ||= hasOwnCid
    const [first] = own
    const isExpected = first === undefined ? !hasCid && this.#choice.hasCids(entry.group) : !hasOwnCid
    if (!isExpected || entry.error !== undefined || (state !== undefined && state !== 'direct')) return
    const { text = '', key = '', field = '' } = first ?? {}
    const isDamaged = looksLikeCid(text) || (text !== '' && field !== 'text' && isCidKey(key))
    // An entry without a CID is not an error if it appears before the first CID in the list, because it is usually a
    // title or a placeholder.
    if (!this.#hasSeenCid && !isDamaged) this.#counts.leading++
    else this.#reject(entry, reasonWithoutCid(text))
  }

  #reasonToIgnore ({ kind }: FoundCid, value: Value, isOwn: boolean, hasOwnCid: boolean): IgnoreReason | undefined {
    if (kind === 'peer' || kind === 'shard' || kind === 'deal') return kind
    if (isOwn) return undefined
    if (isPeerKey(value.key)) return 'peer'
    if (!hasOwnCid) return this.#choice.isExplicit && value.byDefault !== undefined ? 'otherField' : undefined
    return storageKindOf(value.key)
      ?? (isDescriptive(value) ? 'descriptive' : this.#choice.isExplicit ? 'otherField' : undefined)
  }

  #accept (found: FoundCid, { field }: Value, entry: Entry, label: Value | undefined, isDirect: boolean): void {
    const { cid, kind, error } = found
    if (error !== undefined) {
      this.#damaged.add(cid)
      return this.#reject(entry, error)
    }
    if (kind === 'fragment' || (this.#isRemoval && (kind === 'path' || entry.comment === 'maybe'))) {
      const reason = kind === 'content'
        ? 'on a line that may be a comment'
        : `part of a ${kind === 'path' ? 'path' : 'longer word'}`
      if (!this.#unresolved.has(cid)) this.#unresolved.set(cid, { line: entry.line, reason })
      return
    }
    this.#cidFields.add(field)
    if (kind === 'path') this.#counts.paths++
    const options = kind === 'path' ? undefined : entry.options ?? (isDirect ? direct : undefined)
    const known = this.#pins.get(cid)
    if (known !== undefined) {
      if (kind !== 'path') this.#counts.repeated++
      // If a CID is listed as both direct and recursive, keep the recursive pin, which covers both.
      if (known.options?.mode === 'direct' && options?.mode !== 'direct') this.#pins.set(cid, { ...known, options })
      return
    }
    const name = kind === 'path' ? undefined : label
    if (name !== undefined) this.#nameFields.add(name.field)
    this.#pins.set(cid, { number: entry.line, cid, name: name?.text ?? '', options })
  }

  #markUnresolved ({ cid, kind, error }: FoundCid, line: number, field: string): void {
    if (this.#unresolved.has(cid)) return
    const isUsable = kind === 'content' || (kind === 'path' && !this.#isRemoval)
    this.#unresolved.set(cid, { line, field: isUsable ? field : undefined, reason: error ?? `in ${field}` })
  }

  #reject ({ line, values }: Pick<Entry, 'line' | 'values'>, reason: string): void {
    if (++this.#counts.refusedCount > maxRefused) return
    const texts = values.slice(0, 20).map(({ text }) => text.slice(0, maxExcerpt)).filter((text) => text !== '')
    this.#refused.push({ number: line, text: texts.join(' ').slice(0, maxExcerpt), reason })
  }

  /**
   * Finds the CIDs that were neither accepted, ignored nor rejected while parsing the entries. Scans the raw input
   * text, regardless of its format.
   */
  #unexplained (text: string): UnexplainedCid[] {
    const result = new Map<string, UnexplainedCid>()
    const isSettled = (cid: string): boolean => this.#pins.has(cid) || this.#damaged.has(cid) || result.has(cid)
    let [line, counted] = [1, 0]
    for (const { cid, start, kind, error } of cidsIn(text)) {
      if (isSettled(cid)) continue
      const unresolved = this.#unresolved.get(cid)
      if (unresolved === undefined && this.#ignored.has(cid)) continue
      if (unresolved === undefined && (kind === 'peer' || kind === 'shard' || kind === 'deal')) {
        this.#ignored.set(cid, kind)
        continue
      }
      line += countLines(text.slice(counted, start))
      counted = start
      if (line < (unresolved?.line ?? 0)) continue
      const reason = unresolved?.reason ?? error ?? 'outside any readable entry'
      result.set(cid, { number: line, text: cid.slice(0, maxExcerpt), reason, field: unresolved?.field })
    }
    // Also report the CIDs that were found in parsed entries but were neither accepted nor ignored. The scan of the raw
    // text above would miss them if they are written with JSON escapes.
    for (const [cid, { line: number, reason, field }] of this.#unresolved) {
      if (!isSettled(cid)) result.set(cid, { number, text: cid.slice(0, maxExcerpt), reason, field })
    }
    return [...result.values()]
  }

  close (text: string): PinList {
    const unexplained = this.#unexplained(text)
    const ignored = new Map<string, number>()
    for (const [cid, reason] of this.#ignored) {
      if (this.#pins.has(cid) || this.#unresolved.has(cid)) continue
      ignored.set(ignoreReasons[reason], (ignored.get(ignoreReasons[reason]) ?? 0) + 1)
    }
    const fields = [...this.#cidFields]
    const isPlain = fields.every((field) => field === 'text' || field === 'items')
    return {
      ...this.#counts,
      pins: [...this.#pins.values()],
      refused: this.#refused,
      syntaxError: this.#syntaxError,
      unexplained,
      ignored: [...ignored],
      columns: isPlain
        ? { cid: undefined, name: undefined }
        : { cid: describe(this.#cidFields), name: describe(this.#nameFields) },
      fields,
      unknownFields: this.#choice.unknownFields()
    }
  }
}

/** Returns the value that holds the pin's name. A top-level name takes precedence over a name in the metadata. */
function nameOf ({ values }: Entry, own: ReadonlySet<Value>): Value | undefined {
  const names = values.filter((value) =>
    value.text !== '' && !own.has(value) && (value.isLabel === true || isNameKey(value.key))
  )
  return names.find(({ key }) => !/^meta/i.test(key)) ?? names[0]
}

/**
 * Parses a pin list in linear time and memory. Problems in the list are reported in the result instead of being thrown.
 */
export function readPinList (input: string, { fields = [], purpose = 'add' }: PinListOptions = {}): PinList {
  // Normalize line breaks, and remove byte-order marks and color codes. Do so throughout the text, because it may
  // consist of several concatenated files.
  const text = input.replaceAll(/\r\n?/g, '\n').replaceAll(/(?<=^|[\n\]}])\uFEFF/g, '').replaceAll(colorCode, '')
  const isRemoval = purpose === 'remove'
  // Parse the entries twice, first to choose the CID fields and then to collect the pins, so that the entries are not
  // all held in memory.
  const ledger = new Ledger(new FieldChoice(entriesIn(text), fields, isRemoval), isRemoval)
  for (const entry of entriesIn(text)) ledger.add(entry)
  return ledger.close(text)
}
