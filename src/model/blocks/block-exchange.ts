/**
 * The interface for fetching blocks from other cluster peers. It has two implementations, which never share a store.
 * Bitswap transfers CRDT blocks and is compatible with Go peers. Pinswarm's own protocol transfers content.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Startable } from '../../base/component.ts'

/** Blocks that this peer can serve; reads never touch the network. */
export interface LocalBlocks {
  /** A source that wraps another one should pass on the whole `options` object. */
  get: (cid: CID, options?: AbortOptions) => Promise<Uint8Array | undefined>
}

export interface FetchOptions extends AbortOptions {
  /** Peers to query first. */
  from?: readonly PeerId[] | undefined
  /**
   * If true, the fetch rejects with BlockNotFoundError as soon as every connected peer has reported that it lacks the
   * block.
   * @default wait until a peer has the block
   */
  onlyNow?: boolean | undefined
  /** With Bitswap, limits the peers that learn of the request. @default any connected peer */
  only?: ((peer: string) => boolean) | undefined
  /**
   * Called whenever response bytes arrive, which shows progress on a slow connection. `isQueued` is true if the request
   * waits in a queue that is advancing, so that its turn is certain to come.
   */
  onBytes?: ((isQueued?: boolean) => void) | undefined
}

export interface BlockExchange extends Startable {
  /** Returns the verified bytes of `cid` from any connected peer. Rejects when the signal aborts. */
  fetch: (cid: CID, options?: FetchOptions) => Promise<Uint8Array>
  /** Announces a newly stored block, so that peers that requested it earlier receive it without asking again. */
  offer?: (cid: CID) => void
}
