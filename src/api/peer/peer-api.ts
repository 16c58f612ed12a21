/** The interface that the ready-made peers for Node.js and for browsers have in common. */
import type { Helia } from '@helia/interface'
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { ConnectionState, LocalOptions } from '../../cluster/types.ts'
import type { Added, AddOptions } from '../../content/adder/adder.ts'
import type { ContentNode } from '../../content/ipfs/dag/content-reader.ts'
import type { GlobalPinInfo } from '../../model/pin/pin-info.ts'
import type { Pin, PinOptions } from '../../model/pin/pin.ts'
import type { PinsFilter } from '../../pinset/reader/pinset.ts'
import type { AddInput } from '../client/add-input.ts'
import type { NameClient } from '../client/name-client/name-client.ts'

/** The options of `put`, which include those of the pin. */
export interface PutOptions extends AbortOptions, Partial<Omit<PinOptions, 'name' | 'mode'>> {
  /** The name of the pin. @default the name that the pin already has, or the name of the file or folder */
  readonly name?: string | undefined
  /**
   * Whether to wait until the file is safe, instead of until one server has a copy. `put` then rejects with
   * NotSafeError if no online machine can supply a missing copy. The file stays pinned, and is copied later.
   * @default false
   */
  readonly safe?: boolean | undefined
  /**
   * Reports how many bytes of the content the peer has read. `total` is 0 if the content has a stream. After the last
   * byte, `put` still waits for a server.
   */
  readonly onProgress?: ((progress: { readonly loaded: number, readonly total: number }) => void) | undefined
}

/** The options of `add`. Omitted options use the cluster's defaults. */
export interface PeerAddOptions extends Omit<AddOptions, 'pin' | 'restrict'> {
  readonly pin?: Partial<PinOptions> | undefined
  /** Whether iteration ends only once a server reports a complete copy. @default false */
  readonly durable?: boolean | undefined
}

export interface SyncedOptions extends AbortOptions {
  /** Reports how many of the known changes of the pinset the peer has applied. `known` can grow. */
  readonly onProgress?: ((progress: { readonly synced: number, readonly known: number }) => void) | undefined
}

export interface PeerEvents {
  /** The value of `connection` has changed. */
  'connection:changed': CustomEvent<ConnectionState>
}

/** The cluster refuses this peer, because it was revoked, or is unlisted in a closed cluster. */
export class RevokedError extends Error {
  override name = 'RevokedError'
  constructor () {
    super('this peer has lost its access to the cluster. Ask a manager of the cluster to admit it again')
  }
}

/** A cluster peer that runs in this program. */
export interface PeerApi<Events extends PeerEvents = PeerEvents> {
  readonly peerId: PeerId
  /** Reads, publishes and watches names. `watch` ends when the peer stops. */
  readonly names: NameClient
  /** Whether the peer reaches its cluster. It is `offline` while the peer is stopped. */
  readonly connection: ConnectionState
  /**
   * Resolves once the peer runs. Calls of `start` and `stop` may be repeated and may overlap, and the last call decides
   * whether the peer runs.
   */
  start: (options?: AbortOptions) => Promise<void>
  stop: () => Promise<void>
  /** Resolves once the peer's store has responded and its pinset can be used. This needs no connection with CRDT. */
  readonly ready: (options?: AbortOptions) => Promise<void>
  /**
   * Resolves once another peer has accepted a connection. Rejects if the peer stops, and with RevokedError if it has
   * lost its access. A revoked peer keeps running.
   */
  readonly connected: (options?: AbortOptions) => Promise<void>
  /**
   * Resolves once the peer has the cluster's whole pinset, so that listings are complete. A tab first waits for a
   * connection. While changes are missing that no peer supplies, the call waits until `signal` aborts.
   */
  readonly synced: (options?: SyncedOptions) => Promise<void>
  /**
   * Adds and pins one file or folder, and resolves with its CID once a server reports a complete copy. A list of files
   * becomes a folder. While no server is reachable, the call waits until `signal` aborts. The pin remains even if the
   * wait fails or is aborted.
   */
  readonly put: (content: AddInput, options?: PutOptions) => Promise<CID>
  /** Adds and pins files while the caller iterates over the result. The last entry yielded is the root. */
  readonly add: (content: AddInput, options?: PeerAddOptions) => AsyncIterable<Added>
  /** Returns the file or directory at a CID or `CID/path` that the cluster stores. */
  readonly get: (path: CID | string, options?: AbortOptions) => Promise<ContentNode>
  /**
   * Returns a URL of the file at a CID or `CID/path`, for `fetch` and the media elements of this page or process. It is
   * valid until `signal` aborts. Unless a browser peer has a `mediaWorker`, the whole file is read first, up to 256 MB.
   */
  readonly url: (path: CID | string, options?: AbortOptions) => Promise<string>
  readonly pin: (cid: CID, options?: Partial<PinOptions>, abort?: AbortOptions) => Promise<Pin>
  readonly unpin: (cid: CID, options?: AbortOptions) => Promise<Pin>
  readonly pins: (filter?: PinsFilter) => AsyncIterable<Pin>
  readonly status: (cid: CID, options?: LocalOptions) => Promise<GlobalPinInfo>
  /**
   * Returns the Helia node of the embedded store, for modules such as `@helia/unixfs`. Rejects if the peer uses kubo or
   * is not running.
   */
  readonly helia: () => Promise<Helia>
  readonly addEventListener: <K extends keyof Events>(type: K, listener: (event: Events[K]) => void) => void
  readonly removeEventListener: <K extends keyof Events>(type: K, listener: (event: Events[K]) => void) => void
}
