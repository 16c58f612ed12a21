/** The public interface of a peer in a browser tab, exported from `pinswarm/web`. */
import type { Helia } from '@helia/interface'
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { ClusterClient } from '../src/api/client.ts'
import type { AddInput, FileContent } from '../src/api/client/add-input.ts'
import type { NameClient } from '../src/api/client/name-client/name-client.ts'
import type { AbortOptions, ComponentLogger, Startable } from '../src/base/component.ts'
import type { AddOptions } from '../src/content/adder/adder.ts'
import type { PinOptions } from '../src/model/pin/pin.ts'
import type { JoinLink } from '../src/network/join/join-link.ts'
import type { WebRtcOptions } from '../src/network/transport/webrtc/webrtc.ts'
import type { AddedHere } from './ipfs/local-only.ts'

export interface WebPeerOptions {
  /** A join link, its URL fragment, or a decoded link. @default the link that this browser profile last joined */
  readonly join?: string | JoinLink | undefined
  /** The cluster secret as 64 hex characters. Needed if the link does not contain it. */
  readonly secret?: string | undefined
  /** Whether to save the secret in browser storage, so that it is not needed again after a reload. @default true */
  readonly keepSecret?: boolean | undefined
  /** The peer name. @default `tab-` followed by the end of the peer ID */
  readonly name?: string | undefined
  /**
   * Prefix for the names of this peer's databases, locks and channels. One peer runs per store and browser profile.
   * @default a separate store for each cluster
   */
  readonly store?: string | undefined
  /** Maximum bytes of content to store in this browser. @default half of the browser's quota */
  readonly storageMax?: bigint | undefined
  /** Whether to replicate pins that are allocated to all peers, subject to free space and `copyMax`. @default true */
  readonly keepEverywhere?: boolean | undefined
  /**
   * The number of stored bytes at which this peer stops replicating other peers' pins. Replication is throttled and
   * runs only while the app makes no requests.
   * @default 50 MB
   */
  readonly copyMax?: bigint | undefined
  /**
   * Whether the browser asks for confirmation before closing the page while added content exists only in this browser.
   * @default true
   */
  readonly askBeforeClose?: boolean | undefined
  /** STUN and TURN servers for WebRTC. @default none */
  readonly iceServers?: WebRtcOptions['iceServers']
  /**
   * URL of a JSON DNS-over-HTTPS resolver for /dnsaddr addresses, such as `https://cloudflare-dns.com/dns-query`.
   * @default /dnsaddr addresses are not resolved
   */
  readonly dnsResolver?: string | undefined
  /**
   * The URL of the service worker script that lets `peer.url` stream audio and video. The script is either the
   * package's `dist/media-worker.js`, or the application's own service worker that imports that file. It must be served
   * from the folder of the page, or from a folder above it.
   * @default `peer.url` reads the whole file first
   */
  readonly mediaWorker?: string | URL | undefined
  /** @default a logger that discards all output */
  readonly logger?: ComponentLogger | undefined
}

/**
 * The role of this tab:
 * - `leader`: the peer runs in this tab.
 * - `follower`: the peer runs in another tab of this browser profile, and this tab uses it.
 * - `electing`: the leader is not known yet.
 * - `stopped`: the peer is not running.
 */
export type WebPeerRole = 'electing' | 'leader' | 'follower' | 'stopped'

/** The options of `put`, which include those of the pin. */
export interface PutOptions extends AbortOptions, Partial<Omit<PinOptions, 'name' | 'mode'>> {
  /** The name of the pin. @default the name that the pin already has, or the name of the `File` */
  readonly name?: string | undefined
  /** Reports how many bytes of the file the peer has read. After the last byte, `put` still waits for a server. */
  readonly onProgress?: ((progress: { readonly loaded: number, readonly total: number }) => void) | undefined
}

export interface WebPeerEvents {
  'role:changed': CustomEvent<WebPeerRole>
  /** The peer failed to start or failed permanently, for example because its database was deleted. */
  'peer:failed': CustomEvent<Error>
}

/**
 * A cluster peer that runs in this tab, or a proxy for the peer that runs in another tab. Every method works in both
 * cases.
 */
export interface WebPeer extends Startable {
  readonly role: WebPeerRole
  /** A client for the peer's full API, regardless of which tab runs the peer. */
  readonly client: ClusterClient
  /** Like `client.names`, but `watch` ends when the peer stops. Reading works offline, and changes need a server. */
  readonly names: NameClient
  /** The peer ID of this browser profile. Available once the peer has started. */
  readonly peerId: PeerId
  /** The join link that this peer used, without the secret. */
  readonly joined: Omit<JoinLink, 'secret'>
  /**
   * Resolves once at least one cluster peer is connected. Rejects with WebRtcDirectUnsupportedError after 10 seconds if
   * the join link depends on `/webrtc-direct` and the browser cannot dial it. The peer keeps running in that case.
   */
  readonly connected: (options?: AbortOptions) => Promise<void>
  /**
   * Returns the Helia node of this peer's store, for modules such as `@helia/unixfs`. It works in every tab, and keeps
   * working when another tab takes over. Rejects if the peer is not running.
   */
  readonly helia: () => Promise<Helia>
  /** Asks the browser not to evict this peer's data. Best called from a click handler. */
  readonly persist: () => Promise<boolean>
  /**
   * Adds and pins one file, and resolves with its CID once a server reports a complete copy. While no server is
   * reachable, the call waits until `signal` aborts. The pin remains even if the wait fails or is aborted.
   */
  readonly put: (file: FileContent, options?: PutOptions) => Promise<CID>
  /**
   * Returns a URL of the file at a CID or `CID/path`, for an `<img>`, `<video>` or `<audio>` element of this page. It is
   * valid until `signal` aborts. Without the `mediaWorker` option, the whole file is read first, up to 256 MB.
   */
  readonly url: (path: CID | string, options?: AbortOptions) => Promise<string>
  /**
   * Adds and pins files while the caller iterates over the result.
   *
   * When iteration ends, the files are stored in this browser. The last entry's `durable` field reports whether a
   * server in the cluster also has all of them. With the `durable` option, iteration ends only once a server has the
   * files. To wait for a server's copy later instead, call `client.waitFor(cid, 'pinned', { durable: true })`.
   */
  readonly add: (
    entries: AddInput,
    options?: Partial<Omit<AddOptions, 'pin' | 'restrict'>> & {
      readonly pin?: Partial<PinOptions> | undefined,
      readonly durable?: boolean | undefined,
      /**
       * Called with the total number of bytes read so far. The total includes multipart headers, so it exceeds the size
       * of the files.
       */
      readonly onUpload?: ((bytes: number) => void) | undefined
    }
  ) => AsyncIterable<AddedHere>
  readonly addEventListener: <K extends keyof WebPeerEvents>(
    type: K,
    listener: (event: WebPeerEvents[K]) => void
  ) => void
  readonly removeEventListener: <K extends keyof WebPeerEvents>(
    type: K,
    listener: (event: WebPeerEvents[K]) => void
  ) => void
  /** Stops the peer and deletes its identity, secret, pinset and stored content from this browser profile. */
  readonly leave: () => Promise<void>
}
