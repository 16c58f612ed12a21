/** Errors that prevent a tab from running a cluster peer. */

/** This page has not joined a cluster, so a join link is required. */
export class NotJoinedError extends Error {
  override name = 'NotJoinedError'
  /** Clusters that other pages of this site have joined. */
  readonly others: readonly string[]
  constructor (others: readonly string[] = []) {
    super(
      others.length === 0
        ? 'this browser has not joined a cluster. Open a join link'
        : `this page has not joined a cluster. Open a join link. Other pages of this site joined ${others.join(', ')}`
    )
    this.others = others
  }
}

/** Neither the join link nor this profile's storage holds the cluster secret. */
export class SecretNeededError extends Error {
  override name = 'SecretNeededError'
  readonly clusterName: string
  constructor (clusterName: string) {
    super(`the secret of cluster ${clusterName} is required: it is not in the link or in browser storage`)
    this.clusterName = clusterName
  }
}

export const oldestBrowsers = 'Chrome or Edge 119, Firefox 124, Safari 17.4, or later'

/** The page lacks browser features that a peer requires. `missing` lists them. */
export class UnsupportedPageError extends Error {
  override name = 'UnsupportedPageError'
  readonly missing: readonly string[]
  constructor (missing: readonly string[], isSecure: boolean, isOutdated = false) {
    const remedy = isOutdated
      ? `. Update the browser to ${oldestBrowsers}`
      : isSecure
      ? ''
      : '. Open it over HTTPS or on localhost: these features require a secure context'
    super(`this page cannot run a peer: it lacks ${missing.join(', ')}${remedy}`)
    this.missing = missing
  }
}

/**
 * No address of the join link has connected, and its `/webrtc-direct` addresses need something that is missing: WebRTC
 * in the browser, its permission to reach the local network, or version 2 of WebRTC Direct on the server.
 */
export class WebRtcDirectUnsupportedError extends Error {
  override name = 'WebRtcDirectUnsupportedError'
  /** @param reason Replaces the default message. */
  constructor (reason?: string) {
    const [cause, remedy] = 'WorkerGlobalScope' in globalThis
      ? ['a worker', 'Run the peer in the page']
      : ['this browser', 'Use a browser with WebRTC']
    super(
      reason ?? ('RTCPeerConnection' in globalThis
        ? 'this browser needs version 2 of /webrtc-direct, and no server of the join link has responded to it. Upgrade the server to pinswarm 0.7.0 or later. If it has that version, check that it is running, and that no firewall blocks its UDP port'
        : `${cause} does not support /webrtc-direct, and the join link has no other address that this page can reach. ${remedy}, or get a new link from a peer that has a /tls/ws address`)
    )
  }
}

/** The leader tab went away before it completed the request. */
export class LeaderGoneError extends Error {
  override name = 'LeaderGoneError'
  constructor () {
    super('the tab that ran the peer was closed during this request')
  }
}

/**
 * Thrown when an unresponsive page that uses pinswarm 0.1.0 is running the peer or waiting to run it. This tab cannot
 * take over, because such a page cannot be forced to stop.
 */
export class SleepingTabError extends Error {
  override name = 'SleepingTabError'
  constructor () {
    super('a tab with an older pinswarm version is blocking the peer. Reload or close that tab')
  }
}

/**
 * Another tab runs a peer of a different cluster, and the two peers cannot run concurrently. This happens if the app
 * uses the same `store` option for both clusters, or if the other page runs pinswarm 0.1.0.
 */
export class OtherClusterError extends Error {
  override name = 'OtherClusterError'
  constructor () {
    super(
      'another tab has joined a different cluster. Close that tab or leave its cluster, then reload this page'
    )
  }
}

/** This browser profile has left its cluster, because `leave` was called in this tab or in another tab. */
export class LeftError extends Error {
  override name = 'LeftError'
  constructor () {
    super('this browser has left the cluster')
  }
}

/**
 * Converts a SecurityError to an UnsupportedPageError. Browsers throw SecurityError when they deny storage, for example
 * in a sandboxed frame or with cookies blocked.
 */
export function asDenied (error: unknown): unknown {
  const reasons = error instanceof Error ? [error, error.cause] : []
  return reasons.some((reason) => reason instanceof Error && reason.name === 'SecurityError')
    ? new UnsupportedPageError(['storage access (denied by the browser)'], true)
    : error
}
