/**
 * What a peer keeps of the pinset, and how it comes to it. A usual peer keeps what is allocated to it. `light/` is for
 * peers that nobody counts on, `share/` for those with a storage budget.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Clock, Logger } from '../component.ts'
import type { IpfsConnector } from '../ipfs/ipfs.ts'
import type { Pin } from '../pin/pin.ts'
import { isAllocatedTo } from '../pin/pin.ts'
import type { TrackerStatus } from '../pin/status.ts'
import type { PinsetReader } from '../pinset/pinset.ts'
import type { Store } from '../store/store.ts'
import type { RoomMaker } from './space-reclaimer.ts'
import type { PinProgress } from './tracker.ts'

/** `remote`: others keep it, and what is here of it goes away. */
export type Task = 'pin' | 'remote'

export interface Keeper {
  /**
   * Others count on this peer for what is pinned everywhere. Where they do not, such a pin is `remote` until it is
   * here, and never an error.
   */
  readonly isCountedOn: boolean
  /** Bytes that others may still allocate to this peer; undefined where it has no budget. */
  readonly budgetLeft?: number | undefined
  /** This peer keeps the pin, or is to. `cid`: the text of the CID of a pin that is allocated here. */
  has: (cid: string) => boolean
  /** Returns the error for a pin that is allocated to this peer, but for which `has` is false. */
  refusal?: (cid: CID) => string
  /** The pinset holds this pin now. Returns what the tracker has to do; undefined where the keeper sees to it. */
  offer: (pin: Pin) => Task | undefined
  /** The pinset does not hold it any more. */
  drop: (cid: CID) => void
  /** The keeper's own work, until the signal fires; never rejects. */
  run: (signal: AbortSignal) => Promise<void>
  /** Reads what was kept before; called before `run`. */
  load?: () => Promise<void>
  /** The tracker works on this pin from now on. The keeper's own work on it ends with the promise. */
  makeWay?: (cid: CID) => Promise<void> | undefined
  /** While the tracker fetches it: so many bytes are here. False where it does not fit after all. */
  takes?: (cid: CID, bytes: number) => boolean
  /** The tracker has pinned or unpinned it. */
  ended?: (cid: CID, result: 'pinned' | 'unpinned') => void
  /** Somebody asks for a pin that is `remote`: it is tried again, if it is one that the keeper sees to. */
  retry?: (cid: CID, options?: AbortOptions) => Promise<void>
  /** What the keeper is still to pin, as far as it remembers. */
  awaited?: () => Iterable<CID>
  /** There are members to ask again. */
  reconnected?: () => void
}

/** What a keeper works with. */
export interface KeeperComponents {
  readonly peerId: PeerId
  readonly pinset: Pick<PinsetReader, 'get' | 'pins'>
  readonly connector: Pick<
    IpfsConnector,
    'pin' | 'unpin' | 'pins' | 'pinnedKeys' | 'blockGet' | 'blockGetLocal'
  >
  /** Remembers what is kept. @default nothing does */
  readonly store?: Store | undefined
  /** Shared with the tracker, which pins into the same store. */
  readonly roomMaker: RoomMaker
  readonly clock: Clock
  readonly log: Logger
  /** Gives the tracker something to do. */
  readonly enqueue: (task: Task, pin: Pin) => void
  /** Puts a pin into `pin_error`, with the message from `Keeper.refusal`. */
  readonly refuse: (pin: Pin) => void
  /** Ends what the tracker does with this pin. Its work ends with the promise. */
  readonly takeOver: (cid: CID) => Promise<void> | undefined
  /** The keeper has pinned it. */
  readonly onKept: (pin: Pin) => void
  /** Tells those who listen to the tracker. */
  readonly announce: (pin: Pin, status: TrackerStatus, progress?: PinProgress) => void
}

export const taskOf = (pin: Pin, self: PeerId): Task => isAllocatedTo(pin, self) ? 'pin' : 'remote'

/** For a usual peer. */
export const keepAllocated = ({ peerId }: Pick<KeeperComponents, 'peerId'>): Keeper => ({
  isCountedOn: true,
  has: () => true,
  offer: (pin) => taskOf(pin, peerId),
  drop: () => {},
  run: async () => {}
})
