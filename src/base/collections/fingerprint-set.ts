/**
 * A compact set for millions of strings. It stores a 40-bit hash of each, in 5 to 11 bytes outside the JavaScript heap.
 * `has` is true for every string that was added. For any other string, it is true with a probability of size / 2^40.
 */

/** An open addressing hash table of 32-bit fingerprints. 0 marks an empty slot. */
interface Table {
  slots: Int32Array
  size: number
}

const maxLoad = 0.75

/** Returns a hash function with a random seed, so that a false positive does not outlast a restart. */
function newHash (): (text: string) => number {
  const seed = Math.random() * 2 ** 32
  return (text) => {
    let value = seed | 0
    for (let index = 0; index < text.length; index++) {
      value = Math.imul(value ^ text.charCodeAt(index), 0x9e3779b1)
      value ^= value >>> 15
    }
    return value || 1
  }
}

const tableHash = newHash()
const fingerprintOf = newHash()

/** Returns the slot that holds the fingerprint, or the empty slot where it belongs. */
function slotOf (slots: Int32Array, fingerprint: number): number {
  const mask = slots.length - 1
  let slot = fingerprint & mask
  while (slots[slot] !== 0 && slots[slot] !== fingerprint) slot = (slot + 1) & mask
  return slot
}

function insert (table: Table, fingerprint: number): void {
  const slot = slotOf(table.slots, fingerprint)
  if (table.slots[slot] === 0) table.size++
  table.slots[slot] = fingerprint
}

function insertAll (table: Table, slots: Int32Array): void {
  for (const fingerprint of slots) if (fingerprint !== 0) insert(table, fingerprint)
}

export class FingerprintSet {
  /** Eight bits of the hash select one of 256 tables, so that growing a table never blocks the event loop for long. */
  readonly #tables = new Map<number, Table>()

  add (text: string): void {
    insert(this.#reserve(tableHash(text) >>> 24, 1), fingerprintOf(text))
  }

  addAll (other: FingerprintSet): void {
    for (const [index, { slots, size }] of other.#tables) {
      if (this.#tables.has(index)) insertAll(this.#reserve(index, size), slots)
      else this.#tables.set(index, { slots: slots.slice(), size })
    }
  }

  has (text: string): boolean {
    const slots = this.#tables.get(tableHash(text) >>> 24)?.slots
    return slots !== undefined && slots[slotOf(slots, fingerprintOf(text))] !== 0
  }

  /** Returns a table that can take `count` more fingerprints. */
  #reserve (index: number, count: number): Table {
    const old = this.#tables.get(index)
    let capacity = old?.slots.length ?? 4
    while ((old?.size ?? 0) + count > capacity * maxLoad) capacity *= 2
    if (capacity === old?.slots.length) return old
    const table = { slots: new Int32Array(capacity), size: 0 }
    if (old !== undefined) insertAll(table, old.slots)
    this.#tables.set(index, table)
    return table
  }
}
