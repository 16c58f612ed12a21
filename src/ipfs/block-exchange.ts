/**
 * Fetches blocks from other members. There are two exchanges, which never share a store: bitswap for CRDT blocks, also
 * with Go, and our own protocol for content.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Startable } from '../component.ts'

/** Blocks that this peer can serve; reads never touch the network. */
export interface LocalBlocks {
  get: (cid: CID, options?: AbortOptions) => Promise<Uint8Array | undefined>
}

export interface FetchOptions extends AbortOptions {
  /** Members to ask first. */
  from?: readonly PeerId[] | undefined
  /**
   * Reject with a BlockNotFoundError as soon as every connected member has said that it lacks the block.
   * @default wait until one has it
   */
  onlyNow?: boolean | undefined
  /** Called while bytes of answers come in: on a slow line a block takes long. @default nobody wants to know */
  onBytes?: (() => void) | undefined
}

export interface BlockExchange extends Startable {
  /** Bytes that hash to `cid`, from any connected member; rejects when the signal fires. */
  fetch: (cid: CID, options?: FetchOptions) => Promise<Uint8Array>
  /** The block is in the store now: members that asked for it earlier get it at once instead of when they ask again. */
  offer?: (cid: CID) => void
}
