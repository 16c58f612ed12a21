/** The peer of a browser tab as its users see it: the entry point `pinswarm/web`. */
import type { PeerId } from '@libp2p/interface'
import type { AddOptions } from '../src/adder/adder.ts'
import type { ClusterClient } from '../src/api/client.ts'
import type { UploadEntry } from '../src/api/multipart/writer.ts'
import type { AbortOptions, ComponentLogger, Startable } from '../src/component.ts'
import type { JoinLink } from '../src/join/join-link.ts'
import type { PinOptions } from '../src/pin/pin.ts'
import type { WebRtcOptions } from '../src/transport/webrtc/webrtc.ts'
import type { AddedHere } from './ipfs/local-only.ts'

export interface WebPeerOptions {
  /** A join link, its fragment, or what it says. @default what this profile joined before */
  readonly join?: string | JoinLink | undefined
  /** 64 hex characters, where the link carries none. */
  readonly secret?: string | undefined
  /** Keep the secret in this profile's storage, so that a reload does not ask for it. @default true */
  readonly keepSecret?: boolean | undefined
  /** Name of the peer. @default `tab-` and the end of its peer ID */
  readonly name?: string | undefined
  /**
   * Prefix of the databases, locks and channels of this peer; one peer runs per store and profile.
   * @default one for each cluster
   */
  readonly store?: string | undefined
  /** Most bytes of content kept here. @default half of what the browser grants */
  readonly storageMax?: bigint | undefined
  /** Keep what is pinned everywhere, as far as there is room and `copyMax` allows. @default true */
  readonly keepEverywhere?: boolean | undefined
  /**
   * Once this many bytes are stored here, no more copies are made of what others pinned. Copies are made slowly, while
   * the app requests nothing.
   * @default 50 MB
   */
  readonly copyMax?: bigint | undefined
  /**
   * Let the browser ask the user before this page closes, as long as added content is only in this browser.
   * @default true
   */
  readonly askBeforeClose?: boolean | undefined
  /** STUN and TURN servers for WebRTC. @default none */
  readonly iceServers?: WebRtcOptions['iceServers']
  /**
   * URL of a DNS resolver that answers in JSON, such as `https://cloudflare-dns.com/dns-query`, for addresses that
   * begin with /dnsaddr.
   * @default nobody is asked, and such addresses lead nowhere
   */
  readonly dnsResolver?: string | undefined
  /** @default silent */
  readonly logger?: ComponentLogger | undefined
}

/**
 * - `leader`: the peer runs in this tab.
 * - `follower`: it runs in another tab of this profile, and this tab uses it.
 * - `electing`: neither is known yet.
 * - `stopped`.
 */
export type WebPeerRole = 'electing' | 'leader' | 'follower' | 'stopped'

export interface WebPeerEvents {
  'role:changed': CustomEvent<WebPeerRole>
  /** The peer could not start, or cannot go on (its database was deleted, for instance). */
  'peer:failed': CustomEvent<Error>
}

/** A light peer, or the way to the one that runs in another tab: every call works in both. */
export interface WebPeer extends Startable {
  readonly role: WebPeerRole
  /** Everything a peer can do, wherever it runs. */
  readonly client: ClusterClient
  /** This profile's peer; known once started. */
  readonly peerId: PeerId
  /** What this peer joined, without the secret. */
  readonly joined: Omit<JoinLink, 'secret'>
  /** Resolves once at least one member is connected. */
  readonly connected: (options?: AbortOptions) => Promise<void>
  /** Asks the browser not to evict this peer's data; best from a click. */
  readonly persist: () => Promise<boolean>
  /**
   * Adds files and pins them. When this ends, they are stored here. The last entry says whether a server of the cluster
   * has them, too (`durable`). With the option `durable` this ends only then. `client.waitFor(cid, 'pinned', { durable:
   * true })` waits for the same later.
   */
  readonly add: (
    entries: readonly UploadEntry[],
    options?: Partial<Omit<AddOptions, 'pin'>> & {
      readonly pin?: Partial<PinOptions> | undefined,
      readonly durable?: boolean | undefined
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
  /** Stops the peer, forgets identity, secret and pinset, and deletes what this profile stored. */
  readonly leave: () => Promise<void>
}
