/** The dependencies of the adder. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Clock, ComponentLogger } from '../component.ts'
import type { Pin, PinOptions } from '../pin/pin.ts'
import type { RpcClient } from '../rpc/rpc.ts'
import type { AddedPinOptions } from './adder.ts'

export interface AdderComponents {
  readonly self: PeerId
  readonly rpc: Pick<RpcClient, 'stream'>
  /** Returns the peers to send the blocks to: the allocations, or every live peer. */
  readonly allocate: (options: PinOptions) => readonly PeerId[] | Promise<readonly PeerId[]>
  /**
   * Commits a pin whose allocations are set. Rejects with FewerCopiesError if too few of them have the blocks; the pin
   * is still committed in that case.
   */
  readonly pin: (pin: Pin, options?: AddedPinOptions) => Promise<unknown>
  readonly isPinned: (cid: CID, options?: AbortOptions) => Promise<boolean>
  /**
   * Unpins a shard or cluster DAG of an aborted add. The argument is both a `Pin` and its `CID`, so an implementation
   * can take either type.
   */
  readonly unpinPart: (part: CID & Pin) => Promise<void>
  readonly logger: ComponentLogger
  readonly clock?: Clock | undefined
}
