/** A map from digests to numbers, for millions of entries. It takes 21 to 43 bytes each, outside the JavaScript heap. */

/** A slot has the first 96 bits of a digest, and then a value. The value 0 marks an empty slot. */
const [keyWords, slotWords] = [3, 4]
const maxLoad = 0.75

type Key = readonly number[]

function keyOf (digest: Uint8Array): Key {
  const view = new DataView(digest.buffer, digest.byteOffset, digest.length)
  return [view.getUint32(0), view.getUint32(4), view.getUint32(8)]
}

/** Returns the index of the value for a key, or that of the empty slot where it belongs. */
function indexOf (slots: Uint32Array, [first = 0, second = 0, third = 0]: Key): number {
  const mask = slots.length - 1
  for (let at = ((first ^ second ^ third) * slotWords) & mask;; at = (at + slotWords) & mask) {
    const isMatch = slots[at] === first && slots[at + 1] === second && slots[at + 2] === third
    if (isMatch || slots[at + keyWords] === 0) return at + keyWords
  }
}

export class RuleTable {
  #slots = new Uint32Array(4 * slotWords)
  #size = 0

  /** Returns 0 if the digest has no entry. */
  get (digest: Uint8Array): number {
    return this.#slots[indexOf(this.#slots, keyOf(digest))] ?? 0
  }

  /** `digest` must have at least 12 bytes, and `value` must be a positive 32-bit integer. */
  set (digest: Uint8Array, value: number): void {
    if (this.#size >= maxLoad * this.#slots.length / slotWords) this.#grow()
    this.#put(keyOf(digest), value)
  }

  #put (key: Key, value: number): void {
    const at = indexOf(this.#slots, key)
    if (this.#slots[at] === 0) this.#size++
    this.#slots.set(key, at - keyWords)
    this.#slots[at] = value
  }

  #grow (): void {
    const old = this.#slots
    this.#slots = new Uint32Array(2 * old.length)
    this.#size = 0
    for (let at = 0; at < old.length; at += slotWords) {
      const value = old[at + keyWords] ?? 0
      if (value !== 0) this.#put([old[at] ?? 0, old[at + 1] ?? 0, old[at + 2] ?? 0], value)
    }
  }
}
