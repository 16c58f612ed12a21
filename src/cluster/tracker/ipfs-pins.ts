/**
 * A compact set of an IPFS node's pins, used to compute the status of all pins. It takes only 17 bytes per pin, which
 * matters because a node can have millions of pins.
 */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { PeerConnector } from '../../content/ipfs/peer-connector.ts'
import type { IpfsPinStatus } from '../../model/blocks/connector.ts'
import { keyToCid } from '../../model/pin/keys.ts'

const bits = { recursive: 1, direct: 2, indirect: 4, unpinned: 0 } as const satisfies Record<IpfsPinStatus, number>
const words = 4
const tailLength = words * 4
/**
 * Matches the keys of common SHA-256 CIDs (v0, or v1 with raw, dag-pb or dag-cbor), which need no decoding. Keys are
 * known to be base32, and checking that again would be slow.
 */
const commonKey = /^\/(?:CIQ.{53}|AF(?:KREI|YBEI|YREI).{52})$/s
/** Number of base32 characters per word (30 bits). */
const charactersPerWord = 6

/**
 * Maps CIDs to their pin modes. A CID is identified by the last 16 bytes of its digest. CIDs with short or
 * non-cryptographic digests are stored in full.
 */
export class IpfsPins {
  #capacity = 1024
  #size = 0
  #keys = new Uint32Array(this.#capacity * words)
  #kinds = new Uint8Array(this.#capacity)
  readonly #fullKeys = new Map<string, number>()
  readonly #scratch = new Uint32Array(words)

  /** Records a pin. `key` is its `cidKey`. */
  add (key: string, status: IpfsPinStatus): void {
    const kind = bits[status]
    if (kind === 0) return
    if (!this.#loadKey(key)) {
      this.#fullKeys.set(key, (this.#fullKeys.get(key) ?? 0) | kind)
      return
    }
    if (this.#size * 3 >= this.#capacity * 2) this.#grow()
    this.#insert(this.#scratch, kind)
  }

  /**
   * Returns true if the key is pinned in the mode that `maxDepth` requires: direct for depth 0, and recursive for any
   * other depth.
   */
  has (key: string, maxDepth: number): boolean {
    return (this.#kindOf(key) & (maxDepth === 0 ? bits.direct : bits.recursive)) !== 0
  }

  /**
   * Returns true if the IPFS node lists the key in any mode. The embedded store lists an incomplete pin as `indirect`.
   */
  includes (key: string): boolean {
    return this.#kindOf(key) !== 0
  }

  #kindOf (key: string): number {
    return (this.#loadKey(key) ? this.#kinds[this.#slot(this.#scratch)] : this.#fullKeys.get(key)) ?? 0
  }

  /**
   * Writes the key's 16-byte fingerprint to `#scratch`. Returns false if the key has no fingerprint and must be stored
   * in full.
   */
  #loadKey (key: string): boolean {
    if (!commonKey.test(key)) return this.#fingerprint(keyToCid(key))
    // Tell apart CIDs that have the same digest: the keys start with /CIQ, /AFK, /AFYB or /AFYR.
    const kind = key[3] === 'Q' ? 0 : key[3] === 'K' ? 1 : key[4] === 'B' ? 2 : 3
    let at = key.length - words * charactersPerWord
    for (let index = 0; index < words; index++) {
      let word = index === 0 ? kind : 0
      for (const end = at + charactersPerWord; at < end; at++) {
        // Digits follow the letters in base32. A branch would be mispredicted for every fifth character.
        const letter = key.charCodeAt(at) - 65
        word = word << 5 | letter + (letter >> 31 & 41)
      }
      this.#scratch[index] = word
    }
    return true
  }

  /**
   * Writes a CID's 16-byte fingerprint to `#scratch`. Returns false for identity digests and digests under 16 bytes.
   */
  #fingerprint ({ bytes, multihash, version, code }: CID): boolean {
    if (multihash.code === 0 || multihash.size < tailLength) return false
    const view = new DataView(bytes.buffer, bytes.byteOffset + bytes.length - tailLength, tailLength)
    for (let index = 0; index < words; index++) this.#scratch[index] = view.getUint32(index * 4)
    const kind = Math.imul(version + 1, 0x9e3779b1) ^ Math.imul(code, 0x85ebca6b)
      ^ Math.imul(multihash.code, 0xc2b2ae35) ^ multihash.size
    this.#scratch[0] = (this.#scratch[0] ?? 0) ^ kind
    return true
  }

  /** Returns the hash table slot that holds the key. If the key is absent, returns the free slot where it belongs. */
  #slot (key: Uint32Array): number {
    const mask = this.#capacity - 1
    let slot = (key[3] ?? 0) & mask
    while (this.#kinds[slot] !== 0 && !this.#holds(slot, key)) slot = (slot + 1) & mask
    return slot
  }

  #holds (slot: number, key: Uint32Array): boolean {
    for (let index = 0; index < words; index++) if (this.#keys[slot * words + index] !== key[index]) return false
    return true
  }

  #insert (key: Uint32Array, kind: number): void {
    const slot = this.#slot(key)
    if (this.#kinds[slot] === 0) this.#size++
    this.#kinds[slot] = (this.#kinds[slot] ?? 0) | kind
    this.#keys.set(key, slot * words)
  }

  #grow (): void {
    const keys = this.#keys
    const kinds = this.#kinds
    const key = new Uint32Array(words)
    this.#capacity *= 2
    this.#size = 0
    this.#keys = new Uint32Array(this.#capacity * words)
    this.#kinds = new Uint8Array(this.#capacity)
    for (let slot = 0; slot < kinds.length; slot++) {
      const kind = kinds[slot] ?? 0
      if (kind === 0) continue
      for (let index = 0; index < words; index++) key[index] = keys[slot * words + index] ?? 0
      this.#insert(key, kind)
    }
  }
}

/** Lists all current pins of the IPFS node. */
export async function listIpfs (
  connector: Pick<PeerConnector, 'pinnedKeys'>,
  options: AbortOptions,
  held = new IpfsPins()
): Promise<IpfsPins> {
  for await (const chunk of connector.pinnedKeys(options)) for (const [key, status] of chunk) held.add(key, status)
  return held
}
