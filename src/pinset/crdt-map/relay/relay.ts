/**
 * The interface between a map and its relay (head-relay.ts), which stores signed announcements of heads and exchanges
 * them with other peers. Tabs have no relay.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { Clock, Logger, Startable } from '../../../base/component.ts'
import type { Store } from '../../../base/store/store.ts'
import type { PubSubMessage } from '../../../network/transport/transport.ts'
import type { Head } from '../../crdt/heads.ts'

/** The parts of a map that its relay uses. */
export interface RelayHost {
  readonly topic: string
  readonly store: Store
  /** The store key for the announcements. It is removed with the map's state. */
  readonly key: string
  readonly dag: {
    /** The current heads, by block ID. */
    readonly heads: ReadonlyMap<string, Head>,
    isMerged: (cid: CID) => Promise<boolean>,
    block: (cid: CID) => Promise<Uint8Array | undefined>
  }
  readonly isTrusted: (peer: PeerId) => boolean
  /** Fetches and merges these heads, which the peer `from` is expected to have. */
  readonly fetch: (heads: readonly CID[], from: PeerId) => void
  /** Calls the listener after each merge or commit. Returns a function that removes the listener. */
  readonly onProgress: (listener: () => void) => () => void
  readonly clock: Clock
  readonly logger: Logger
  readonly random?: (() => number) | undefined
}

/** Keeps the signed announcements of trusted peers, and exchanges them with other peers. */
export interface AnnouncementRelay extends Startable {
  /** Called with each valid announcement from a trusted peer. Returns false if the map must ignore it. */
  receive: (message: PubSubMessage) => boolean
  /** Called when a connected peer has subscribed to the map's topic. */
  onPeerReady: (peer: PeerId) => void
}
