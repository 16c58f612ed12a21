/** Decides which field of each entry holds the CID to pin. */
import { cidsIn } from './cids.ts'
import type { Entry, Value } from './entry.ts'
import { isCidKey, isDescriptive, isMainCidKey, isPeerKey, storageKindOf } from './entry.ts'

/**
 * Priorities for choosing the field that holds the CID to pin, based on the field's name. The field with the lowest
 * number is preferred.
 */
const ranks = { main: 0, cid: 1, other: 2, descriptive: 3, none: 4 } as const

function rankOf (value: Value): number {
  if (value.byDefault === 'never' || isPeerKey(value.key) || storageKindOf(value.key) !== undefined) return ranks.none
  if (isDescriptive(value)) return ranks.descriptive
  return isMainCidKey(value.key) ? ranks.main : isCidKey(value.key) ? ranks.cid : ranks.other
}

interface Field {
  rank: number
  /** The number of values in this field that contain a CID. */
  count: number
  /**
   * True if at least one entry has a CID both in this field and in a preferred field. If so, this field is not used as
   * a fallback for entries whose preferred field has no CID.
   */
  isSecondary: boolean
}

const isBetter = (a: Field, b: Field | undefined): boolean =>
  b === undefined || a.rank < b.rank || (a.rank === b.rank && a.count > b.count)

/**
 * Checks whether the user's field selector `wanted` refers to `field`: by full name, column number, column title, or
 * the end of the JSON path.
 */
function matches (field: string, wanted: string): boolean {
  const [name, given] = [field.toLowerCase(), wanted.trim().toLowerCase()]
  const [, number, title] = /^column (\d+)(?: \((.*)\))?$/s.exec(name) ?? []
  return name === given
    || (number === undefined ? name.endsWith(`.${given}`) : [number, `column ${number}`, title].includes(given))
}

function holdsContent (text: string): boolean {
  for (const { kind } of cidsIn(text)) if (kind !== 'peer' && kind !== 'shard' && kind !== 'deal') return true
  return false
}

export class FieldChoice {
  readonly #wanted: readonly string[]
  readonly #isRemoval: boolean
  /** The fields that hold a CID in at least one entry. */
  readonly #fields = new Map<string, Field>()
  readonly #groups = new Set<string>()
  readonly #chosen = new Set<string>()
  #best: Field | undefined

  constructor (entries: Iterable<Entry>, wanted: readonly string[], isRemoval: boolean) {
    this.#wanted = wanted
    this.#isRemoval = isRemoval
    for (const entry of entries) if (entry.comment !== 'yes') this.#count(entry)
    for (const field of this.#fields.values()) if (isBetter(field, this.#best)) this.#best = field
    for (const given of wanted) {
      // If the user's selector matches several fields, prefer the least nested one. For example, `cid` selects the
      // top-level `cid` field but not `parent.cid`.
      const names = [...this.#fields.keys()].filter((name) => matches(name, given))
      const depthOf = (name: string): number => name.startsWith('column ') ? 0 : name.split('.').length
      const depth = names.reduce((least, name) => Math.min(least, depthOf(name)), Infinity)
      for (const name of names) {
        if (depthOf(name) === depth || this.#fields.get(name)?.isSecondary === false) this.#chosen.add(name)
      }
    }
  }

  #count ({ values, group, isClusterPin }: Entry): void {
    const found = values.filter(({ key, text }) => holdsContent(text) || (isClusterPin === true && key === 'cid')).map((
      value
    ) => [value.field, rankOf(value)] as const)
    const best = found.reduce<number>((least, [, rank]) => Math.min(least, rank), ranks.none)
    if (best < ranks.none) this.#groups.add(group)
    for (const [name, rank] of found) {
      const field = this.#fields.get(name) ?? { rank, count: 0, isSecondary: false }
      field.rank = Math.min(field.rank, rank)
      field.count++
      field.isSecondary ||= rank > best
      this.#fields.set(name, field)
    }
  }

  /** True if the user selected the CID fields explicitly, so that they are not detected automatically. */
  get isExplicit (): boolean {
    return this.#wanted.length > 0
  }

  /** Returns true if any entry in the group (a table or JSON array) has a usable CID. */
  hasCids (group: string): boolean {
    return this.#groups.has(group)
  }

  /** Returns the user's field selectors that match no field containing a CID. */
  unknownFields (): readonly string[] {
    return this.#wanted.filter((given) => ![...this.#chosen].some((name) => matches(name, given)))
  }

  /**
   * Returns the entry's values from the fields that are expected to hold the CIDs to pin. Empty values are included.
   */
  ownValues ({ values }: Entry): ReadonlySet<Value> {
    if (this.isExplicit) return new Set(values.filter(({ field }) => this.#chosen.has(field)))
    const allowed = values.filter(({ byDefault }) =>
      byDefault === undefined || (byDefault === 'add' && !this.#isRemoval)
    )
    let own: Field | undefined
    for (const value of allowed) {
      const field = this.#fields.get(value.field)
      if (field !== undefined && this.#isEligible(field) && isBetter(field, own)) own = field
    }
    return new Set(own === undefined ? [] : allowed.filter(({ field }) => this.#fields.get(field) === own))
  }

  #isEligible (field: Field): boolean {
    if (field.rank === ranks.none) return false
    return field === this.#best || (!this.#isRemoval && !field.isSecondary && field.rank < ranks.descriptive)
  }
}
