/**
 * The bytes that the passed audits of the current epoch have credited for each pin. A declined pin loses them. Otherwise,
 * an owner could claim a lost file until one auditor challenges it, and decline it before the others do.
 */
import type { Portion } from './paid-bytes.ts'

export class Credits {
  epoch = -1
  #bytes = new Map<string, Map<string, number>>()

  add (epoch: number, peer: string, portions: readonly Portion[]): void {
    if (epoch < this.epoch) return
    if (epoch > this.epoch) [this.epoch, this.#bytes] = [epoch, new Map()]
    const ofPeer = this.#bytes.get(peer) ?? new Map<string, number>()
    this.#bytes.set(peer, ofPeer)
    for (const { pin: { cid }, bytes } of portions) ofPeer.set(cid, (ofPeer.get(cid) ?? 0) + bytes)
  }

  /** Returns the sum for these pins, and forgets it. */
  take (peer: string, cids: readonly string[]): number {
    const ofPeer = this.#bytes.get(peer)
    const total = cids.reduce((sum, cid) => sum + (ofPeer?.get(cid) ?? 0), 0)
    for (const cid of cids) ofPeer?.delete(cid)
    return total
  }
}
