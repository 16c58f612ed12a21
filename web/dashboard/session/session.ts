/** The interface that all dashboard views build on: an API client for a peer, and the peer's event stream. */
import type { ClusterClient } from '../../../src/api/client.ts'
import type { Account } from '../../../src/api/client/account.ts'
import type { ApiEvent } from '../../../src/api/events.ts'
import type { WebPeer } from '../../web-peer.ts'

/**
 * The state of the event stream. `connecting`: the first attempt is in progress. `offline`: the stream broke or never
 * opened, and is retried automatically.
 */
export type LiveState = 'connecting' | 'live' | 'offline'
export type EventType = ApiEvent['type']

/**
 * The peer's live events. After an interruption, `events:dropped` is emitted to signal that cached data may be stale.
 */
export interface Live {
  readonly state: LiveState
  /** The reason for the `offline` state. */
  readonly failure: string | undefined
  /** True if the peer in this browser runs, but reaches no other peer. */
  readonly isIsolated: boolean
  /** Registers a listener for changes of `state` and returns an unsubscribe function. */
  readonly onState: (listener: () => void) => () => void
  readonly subscribe: (types: readonly EventType[], listener: (event: ApiEvent) => void) => () => void
  /** Reconnects immediately, skipping the backoff delay. */
  readonly retry: () => void
}

/** URLs from which the browser itself can load a file or folder. The name sets the file's type and saved name. */
export interface ContentLinks {
  readonly view: (name: string) => string
  readonly download: (name: string) => string
  /** A ZIP archive of a folder. */
  readonly archive: (name: string) => string
}

/** The account of a customer who has logged in with an upload token. */
export interface CustomerAccount {
  readonly token: string
  /** The last known usage and limits. */
  readonly state: Account
  readonly onChange: (listener: () => void) => () => void
}

/** A connection to the peer that the page shows, either over HTTP or within this browser. */
export interface Session {
  readonly mode: 'remote' | 'tab'
  readonly client: ClusterClient
  /**
   * Returns the client to use for creating join links. It differs from `client` when the API requires a token before it
   * puts the cluster secret in a link. If this method is absent, `client` is used.
   */
  readonly inviter?: (() => ClusterClient) | undefined
  /** The base URL of the API. Set only in remote mode. */
  readonly url?: string | undefined
  readonly live: Live
  /** This browser's own peer. Set only in tab mode. */
  readonly peer?: WebPeer | undefined
  /** Set for a customer, who can use only their own names, and learns nothing about machines. */
  readonly account?: CustomerAccount | undefined
  /** Name of the cluster or host, for headings. */
  readonly title: string
  /**
   * Returns URLs for a file or folder, which are valid for an hour. `cid` is the CID of that file or folder, and `path`
   * is its path, starting with the CID of the pin that contains it. If this method is absent, content can be read only
   * through `client`.
   */
  readonly contentLinks?:
    | ((
      content: { readonly cid: string, readonly path: readonly string[] },
      signal: AbortSignal
    ) => Promise<ContentLinks>)
    | undefined
  /** Closes the session but keeps its saved state, so that it can be reopened. */
  readonly close: () => Promise<void>
  /** Ends the session and forgets the credentials. In tab mode, leaves the cluster and deletes the stored data. */
  readonly leave: () => Promise<void>
}
