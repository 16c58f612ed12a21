/** Limits the memory used by incomplete incoming messages, which may be both large and numerous. */
import type { PeerId } from '@libp2p/interface'
import { DecodeError } from '../errors.ts'

export interface HeldLimits {
  /** Maximum buffered bytes per peer. */
  readonly perPeer: number
  /** Maximum buffered bytes across all peers. */
  readonly all: number
}

export class HeldBytes {
  readonly #limits: HeldLimits
  readonly #peers = new Map<string, number>()
  #all = 0

  constructor (limits: HeldLimits) {
    this.#limits = limits
  }

  /** Total bytes buffered for all peers. */
  get all (): number {
    return this.#all
  }

  /**
   * Adds `bytes` to the number of bytes buffered for a peer; pass a negative number to release bytes. Throws
   * DecodeError if a limit is exceeded. The bytes are added even when it throws.
   */
  hold (peer: PeerId, bytes: number): void {
    const name = peer.toString()
    const held = (this.#peers.get(name) ?? 0) + bytes
    if (held === 0) this.#peers.delete(name)
    else this.#peers.set(name, held)
    this.#all += bytes
    if (bytes > 0 && (held > this.#limits.perPeer || this.#all > this.#limits.all)) {
      throw new DecodeError('receive buffer limit exceeded')
    }
  }
}
