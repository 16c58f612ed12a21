/** The dependencies of the adder. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Clock, ComponentLogger } from '../../base/component.ts'
import type { Block, IpfsConnector } from '../../model/blocks/connector.ts'
import type { FitOf } from '../../model/pin/fit.ts'
import type { Pin, PinOptions } from '../../model/pin/pin.ts'
import type { RpcClient } from '../../network/rpc/rpc.ts'
import type { AddedPinOptions } from './adder.ts'

/** Chooses the holders of an upload. `onContact` receives the first choice, if those peers must be contacted first. */
export type ChoosePeers = (
  fitOf?: FitOf,
  onContact?: (peers: readonly PeerId[]) => void
) => readonly PeerId[] | Promise<readonly PeerId[]>

export interface AdderComponents {
  readonly self: PeerId
  readonly rpc: Pick<RpcClient, 'stream'>
  /**
   * Returns the peers that should receive the blocks. These are the allocated peers, or all live peers if the content
   * is pinned everywhere.
   */
  readonly allocate: (options: PinOptions, fitOf?: FitOf) => readonly PeerId[] | Promise<readonly PeerId[]>
  /**
   * Calls `choose` with a function that ranks peers by their free space, and reserves `size` bytes on the chosen peers.
   * The caller aborts `upload` to signal that the blocks have been sent.
   */
  readonly reserve?:
    | ((options: PinOptions, size: number, choose: ChoosePeers, upload?: AbortSignal) => Promise<readonly PeerId[]>)
    | undefined
  /**
   * Waits for the metrics that the choice of holders needs. Returns a function like `choose` that also contacts the
   * chosen peers and replaces the silent ones, because the metrics of a dead machine stay valid for a while.
   * @internal
   */
  readonly prepareChoice?:
    | ((pin: PinOptions, choose: ChoosePeers, options: AbortOptions) => Promise<ChoosePeers>)
    | undefined
  /** Rejects early if a destination is known to be offline, so that the upload does not wait for it. @internal */
  readonly refuseOffline?: ((peer: PeerId, options: AbortOptions) => Promise<void>) | undefined
  /** Throws if a block must not be uploaded. @internal */
  readonly checkBlock?: ((block: Block) => void) | undefined
  /** The minimum replication factor of pins that set none. @default -1 */
  readonly replicationFactorMin?: number | undefined
  /**
   * If true, the local peer receives a spare copy of all blocks, so that an upload survives if no holder is reached.
   * It always does if `allocate` returns no peer.
   * @internal
   */
  readonly keepsSpare?: boolean | undefined
  /**
   * The number of destinations that must have all blocks before slower ones are left behind.
   * @default the minimum replication factor, or 2 for content that is pinned everywhere
   * @internal
   */
  readonly awaitedCopies?: number | undefined
  /**
   * Commits a pin whose allocations are already set. If too few of the allocated peers have the blocks, commits the pin
   * anyway and rejects with FewerCopiesError.
   */
  readonly pin: (pin: Pin, options?: AddedPinOptions) => Promise<unknown>
  readonly isPinned: (cid: CID, options?: AbortOptions) => Promise<boolean>
  /**
   * Unpins a leftover of an aborted add operation: a shard, or the node that links the shards. `part` is both a `Pin`
   * and a `CID`, so the function can treat it as either.
   */
  readonly unpinPart: (part: CID & Pin) => Promise<void>
  readonly connector?: Pick<IpfsConnector, 'expectNoPin'> | undefined
  /** Tells the other peers that received the blocks of these roots that no pin will follow. Never rejects. */
  readonly expectNoPin?: ((roots: readonly CID[], peers: readonly PeerId[]) => Promise<void>) | undefined
  readonly logger: ComponentLogger
  readonly clock?: Clock | undefined
}
