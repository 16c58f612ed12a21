/**
 * A keeper decides which pins a peer stores. The default keeper stores all pins allocated to the peer. `light/` has the
 * keeper for light peers, and `budget/` the one for peers with a storage budget.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Clock, Logger } from '../../base/component.ts'
import type { Store } from '../../base/store/store.ts'
import type { PeerConnector } from '../../content/ipfs/peer-connector.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isAllocatedTo } from '../../model/pin/pin.ts'
import type { TrackerStatus } from '../../model/pin/status.ts'
import type { PinsetReader } from '../../pinset/reader/pinset.ts'
import type { SpaceReclaimer } from './space-reclaimer.ts'
import type { PinProgress } from './tracker.ts'

/**
 * The action that the tracker takes for a pin: `pin` stores it locally, and `remote` unpins any local copy because
 * other peers store it.
 */
export type Task = 'pin' | 'remote'

export interface Keeper {
  /**
   * True if the cluster relies on this peer to store the pins that are replicated on every peer. If false, this peer
   * reports such a pin as `remote` until it has stored it, and never as failed.
   */
  readonly isCountedOn: boolean
  /** Bytes that can still be allocated to this peer. Undefined if it has no storage budget. */
  readonly budgetLeft?: number | undefined
  /**
   * Returns true if this peer stores the pin or intends to. `cid` is the CID string of a pin allocated to this peer.
   */
  has: (cid: string) => boolean
  /** Returns the error for a pin that is allocated to this peer, but that the keeper will not store. */
  refusal?: (cid: CID) => Error | string
  /** Returns true for a pin that the keeper wants unpinned, although `has` is true for it. */
  declines?: (pin: Pin) => boolean
  /**
   * Returns true if this peer's copy is a spare: the pin has replication factor -1, and the cluster never relied on
   * this copy. Normally, this peer unpins a copy only after other peers have confirmed that they store the content. It
   * also unpins a spare if a server refuses the request for that confirmation.
   */
  isSpare?: (cid: CID) => boolean
  /** Handles a new or changed pin. Returns the tracker's task, or undefined if the keeper handles the pin itself. */
  offer: (pin: Pin) => Task | undefined
  /** Handles the removal of a pin from the pinset. */
  drop: (cid: CID) => void
  /** Runs the keeper's background work until the signal aborts. Never rejects. */
  run: (signal: AbortSignal) => Promise<void>
  /** Loads the persisted state. Called before `run`. */
  load?: () => Promise<void>
  /**
   * Cancels any work on the pin outside the tracker, so that the tracker can take over. The promise resolves when that
   * work has ended.
   */
  makeWay?: (cid: CID) => Promise<void> | undefined
  /**
   * Tells the keeper how many bytes of a pin the tracker has fetched so far. Returns false if the pin does not fit in
   * the storage budget.
   */
  takes?: (cid: CID, bytes: number) => boolean
  /** Called when the tracker has pinned or unpinned a CID. */
  ended?: (cid: CID, result: 'pinned' | 'unpinned') => void
  /**
   * Called when recovery is requested for a pin whose status is `remote`. Tries to store the pin again if the keeper is
   * responsible for it.
   */
  retry?: (cid: CID, options?: AbortOptions) => Promise<void>
  /** Returns the CIDs that the keeper has yet to pin. The list may be incomplete. */
  awaited?: () => Iterable<CID>
  /** Called when this peer has a connection again, so that failed fetches can be retried. */
  reconnected?: () => void
}

/** The dependencies of a keeper. */
export interface KeeperComponents {
  readonly peerId: PeerId
  readonly pinset: Pick<PinsetReader, 'get' | 'pins'>
  readonly connector: Pick<
    PeerConnector,
    'pin' | 'unpin' | 'pins' | 'pinnedKeys' | 'blockGet' | 'blockGetLocal'
  >
  /** The store in which the list of locally kept pins is saved. If omitted, the list is not saved. */
  readonly store?: Store | undefined
  /**
   * Frees space when the content store is full. The tracker uses the same instance, because it pins into the same
   * store.
   */
  readonly roomMaker: SpaceReclaimer
  readonly clock: Clock
  readonly log: Logger
  /** Queues a task in the tracker. */
  readonly enqueue: (task: Task, pin: Pin) => void
  /** Puts a pin into `pin_error`, with the message from `Keeper.refusal`. */
  readonly refuse: (pin: Pin) => void
  /** Cancels the tracker's operation on a pin. The promise resolves when that operation has ended. */
  readonly takeOver: (cid: CID) => Promise<void> | undefined
  /** Called when the keeper has pinned a CID. */
  readonly onKept: (pin: Pin) => void
  /** Emits a status change to the tracker's listeners. */
  readonly announce: (pin: Pin, status: TrackerStatus, progress?: PinProgress) => void
}

export const taskOf = (pin: Pin, self: PeerId): Task => isAllocatedTo(pin, self) ? 'pin' : 'remote'

/** The default keeper, which stores every pin allocated to this peer. */
export const keepAllocated = ({ peerId }: Pick<KeeperComponents, 'peerId'>): Keeper => ({
  isCountedOn: true,
  has: () => true,
  offer: (pin) => taskOf(pin, peerId),
  drop: () => {},
  run: async () => {}
})
