/** How a peer drives its IPFS: kubo over HTTP, the embedded Helia store, or memory for tests. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Startable } from '../component.ts'
import type { Pin } from '../pin/pin.ts'

/** Identity of the IPFS behind a peer. `error` is empty when it answered. */
export interface IpfsId {
  readonly id?: PeerId | undefined
  readonly addresses: readonly Multiaddr[]
  readonly error: string
}

export interface RepoStat {
  /** Bytes. */
  readonly repoSize: bigint
  /** Bytes. */
  readonly storageMax: bigint
}

export interface RepoGcKey {
  readonly key?: CID | undefined
  readonly error: string
}

/** What the IPFS says of one CID (Go's IPFSPinStatus). */
export type IpfsPinStatus = 'recursive' | 'direct' | 'indirect' | 'unpinned'

export interface Block {
  readonly cid: CID
  readonly bytes: Uint8Array
}

export interface PinProgressOptions extends AbortOptions {
  /** Blocks (and bytes, where known) fetched so far; each call counts as progress for the pin timeout. */
  onProgress?: ((blocks: number, bytes?: number) => void) | undefined
  /** Called while bytes of a block come in, where the IPFS knows. */
  onBytes?: (() => void) | undefined
  /**
   * Awaited before each fetch, so blocks come one by one. An error from it ends the pin.
   * @default as fast as possible
   */
  pace?: ((options: AbortOptions) => Promise<void>) | undefined
}

export interface GcOptions extends AbortOptions {
  /**
   * Keep blocks that were put a moment ago, where the IPFS knows them: for collections that nobody asked for. @default
   * false
   */
  keepRecent?: boolean | undefined
  /** Collect at once, even if that deletes blocks of adds in progress. Only kubo needs to wait for them. @default false */
  force?: boolean | undefined
}

export interface BlockPutOptions extends AbortOptions {
  /** The peer that sends the blocks of an add. @default the blocks are not part of an add */
  readonly caller?: PeerId | undefined
}

export interface IpfsConnector extends Startable {
  /** Live identity; rejects when the IPFS does not answer. */
  id: (options?: AbortOptions) => Promise<IpfsId>
  /** Pins to the pin's depth. Rejects after `pin_timeout` without progress. Already pinned in that mode: does nothing. */
  pin: (pin: Pin, options?: PinProgressOptions) => Promise<void>
  /**
   * Pins these recursively in one call. All of their content must be here. If some is not, it rejects soon, and some
   * may be pinned by then.
   * @default each has to be pinned by itself
   */
  pinLocal?: ((cids: readonly CID[], options?: AbortOptions) => Promise<void>) | undefined
  /** Not pinned counts as success. */
  unpin: (cid: CID, options?: AbortOptions) => Promise<void>
  /**
   * False only if this CID is certainly not pinned here. It answers at once, so that millions of pins of others cost
   * nothing. @default it is not known
   */
  mayHold?: (cid: CID) => boolean
  /** Status of one pin, asked in the pin's own mode. */
  pinStatus: (pin: Pin, options?: AbortOptions) => Promise<IpfsPinStatus>
  /**
   * True only if every block of the pin is present. Fetches nothing and does not check hashes. `onBytes` receives the
   * number of bytes read since its last call. @default it is not known
   */
  isWhole?:
    | ((pin: Pin, options: AbortOptions & { readonly onBytes: (bytes: number) => void }) => Promise<boolean>)
    | undefined
  /** All recursive and direct pins. */
  pins: (options?: AbortOptions) => AsyncIterable<{ readonly cid: CID, readonly status: IpfsPinStatus }>
  /** The same in chunks, by the key of the pin (`cidKey`): for millions of them. @default pins, one by one */
  pinnedKeys?:
    | ((options?: AbortOptions) => AsyncIterable<ReadonlyArray<readonly [key: string, status: IpfsPinStatus]>>)
    | undefined
  repoStat: (options?: AbortOptions) => Promise<RepoStat>
  repoGc: (options?: GcOptions) => AsyncIterable<RepoGcKey>
  /**
   * Names what is to be pinned. `repoGc` leaves it alone where all of it is here, because it may have been added here.
   * @default only pins protect content
   */
  awaits?: ((roots: () => Iterable<CID>) => void) | undefined
  swarmConnect: (addresses: readonly Multiaddr[], options?: AbortOptions) => Promise<void>
  swarmPeers: (options?: AbortOptions) => Promise<readonly PeerId[]>
  /**
   * Lets exactly these nodes fetch what is here, and keeps connections to them. Called again with the same nodes, it
   * opens lost connections anew.
   * @default they find it by themselves
   */
  feed?: ((nodes: readonly IpfsId[]) => void) | undefined
  /** CID at the end of /ipfs/<cid>/… , /ipns/… or /ipld/… */
  resolve: (path: string, options?: AbortOptions) => Promise<CID>
  /** Stores blocks as they come, with backpressure; yields each CID once it is stored. */
  blockPutStream: (blocks: AsyncIterable<Block>, options?: BlockPutOptions) => AsyncIterable<CID>
  /**
   * Overwrites corrupt blocks with these intact copies. May delete other corrupt blocks.
   * @default the IPFS drops corrupt blocks when it reads them
   */
  replaceBlocks?: ((blocks: readonly Block[], options?: AbortOptions) => Promise<void>) | undefined
  /**
   * Records that `block` is corrupt or missing, so that `pin` rejects for `root` until its content is intact. Without a
   * block, removes the record. @default the IPFS tracks damage by itself
   */
  markDamaged?: ((root: CID, block: CID | undefined) => void) | undefined
  /**
   * The block from the local repository only; undefined when it is not there. Never returns bytes that do not match the
   * CID: a corrupt block is undefined or an error named `CorruptBlockError`.
   */
  blockGetLocal: (cid: CID, options?: AbortOptions) => Promise<Uint8Array | undefined>
  /** The block from wherever it can be had. */
  blockGet: (cid: CID, options?: AbortOptions) => Promise<Uint8Array>
}
