/** The public interface of a peer in a browser tab, exported from `pinswarm/web`. */
import type { ClusterClient } from '../src/api/client.ts'
import type { AddInput } from '../src/api/client/add-input.ts'
import type { NameClient } from '../src/api/client/name-client/name-client.ts'
import type { OnUpload } from '../src/api/client/requests/counted-body.ts'
import type { PeerAddOptions, PeerApi, PeerEvents } from '../src/api/peer/peer-api.ts'
import type { AbortOptions, ComponentLogger } from '../src/base/component.ts'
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
  /**
   * How much of the pinset this browser keeps. With `used`, it keeps only the pins and names that the app reads or
   * writes, and asks a server for the rest. Offline, all others are unknown, and listings fail. `synced()` switches to
   * `all` for good, as does another tab that uses `all`. The dashboard uses `auto`, which may change in any release.
   * @default 'all'
   */
  readonly pinset?: 'all' | 'used' | 'auto' | undefined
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

export interface WebPeerEvents extends PeerEvents {
  'role:changed': CustomEvent<WebPeerRole>
  /** The value of `serverReachable` has changed. */
  'reachability:changed': CustomEvent<boolean>
  /** The peer has stopped because of an error, for example because the browser has closed or deleted its database. */
  'peer:failed': CustomEvent<Error>
}

/**
 * A cluster peer that runs in this tab, or a proxy for the peer that runs in another tab. Every method works in both
 * cases.
 */
export interface WebPeer extends PeerApi<WebPeerEvents> {
  readonly role: WebPeerRole
  /**
   * Whether the peer is connected to a server, which `put` and changes of names need. `connection` is also `connected`
   * if the peer reaches only other tabs.
   */
  readonly serverReachable: boolean
  /** A client for the peer's full API, regardless of which tab runs the peer. */
  readonly client: ClusterClient
  /**
   * Like `client.names`, but `watch` ends when the peer stops, and throws if it fails. Reading works offline, and
   * changes need a server.
   */
  readonly names: NameClient
  /**
   * Identifies the cluster, without revealing its secret. Unlike `peerId`, it stays the same if the browser joins again,
   * so use it in the keys of data that the app stores for one cluster.
   */
  readonly clusterKey: string
  /** The join link that this peer used, without the secret. */
  readonly joined: Omit<JoinLink, 'secret'>
  /**
   * Resolves once another peer has accepted a connection. Rejects with RevokedError if this peer has lost its access.
   * Rejects with WebRtcDirectUnsupportedError after 10 seconds if the join link depends on `/webrtc-direct`, and the
   * browser has no WebRTC, or needs version 2 and no server has responded to it. The same goes for InvalidJoinLinkError
   * if a public page has saved a link with only loopback addresses. The peer keeps running in all cases.
   */
  readonly connected: (options?: AbortOptions) => Promise<void>
  /** Asks the browser not to evict this peer's data. Best called from a click handler. */
  readonly persist: () => Promise<boolean>
  /**
   * Adds and pins files while the caller iterates over the result.
   *
   * When iteration ends, the files are stored in this browser. The last entry's `durable` field reports whether a
   * server in the cluster also has all of them. With the `durable` option, iteration ends only once a server has the
   * files. To wait for a server's copy later instead, call `client.waitFor(cid, 'pinned', { durable: true })`.
   */
  readonly add: (
    content: AddInput,
    options?: PeerAddOptions & { readonly onUpload?: OnUpload | undefined }
  ) => AsyncIterable<AddedHere>
  /** Stops the peer and deletes its identity, secret, pinset and stored content from this browser profile. */
  readonly leave: () => Promise<void>
}
