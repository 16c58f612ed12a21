/**
 * Keeps the heads announced by untrusted peers. If such a peer becomes trusted, its heads are fetched immediately,
 * without another announcement.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import { decodeBroadcast } from '../../crdt/broadcast.ts'

/** Maximum number of peers remembered. The peer with the oldest announcement is evicted first. */
const maxPeers = 256
/**
 * Number of recent heads kept per peer. Older heads can be dropped, because a head's ancestors include everything that
 * its author knew at the time.
 */
const maxHeads = 16
/** Maximum size in bytes of an announcement that is decoded, enough for a hundred heads. */
const maxLength = 4096

interface Announced {
  readonly from: PeerId
  readonly heads: readonly CID[]
}

export class IgnoredHeads {
  readonly #byPeer = new LruMap<string, Announced>(maxPeers)

  note (from: PeerId, data: Uint8Array): void {
    if (data.length > maxLength) return
    let heads: readonly CID[]
    try {
      heads = decodeBroadcast(data).slice(0, maxHeads)
    } catch {
      return
    }
    const key = from.toString()
    const before = this.#byPeer.get(key)?.heads ?? []
    this.#byPeer.set(key, {
      from,
      heads: [...heads, ...before.filter((old) => !heads.some((head) => head.equals(old)))].slice(0, maxHeads)
    })
  }

  /** Removes and returns the announcements of peers that are trusted now. */
  take (isTrusted: (peer: PeerId) => boolean): readonly Announced[] {
    const taken = this.#byPeer.values().filter(({ from }) => isTrusted(from))
    for (const { from } of taken) this.#byPeer.delete(from.toString())
    return taken
  }
}
