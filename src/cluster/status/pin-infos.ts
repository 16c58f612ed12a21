/** Combines the per-peer statuses of a pin. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { errorText } from '../../base/component.ts'
import { errorCodeOf } from '../../base/error-codes.ts'
import type { GlobalPinInfo, PinInfo, PinInfoShort, PinSummary } from '../../model/pin/pin-info.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { TrackerStatus } from '../../model/pin/status.ts'
import type { PingValue } from '../../network/monitor/metric.ts'

/**
 * Collects the statuses that the peers report for one CID. The pin's details are taken from the last status that is not
 * `cluster_error`.
 */
export class GlobalInfoBuilder {
  readonly #peers = new Map<string, PinInfoShort>()
  #summary: PinSummary | undefined

  add (info: PinInfo): void {
    const { cid, name, allocations, origins, created, metadata, peer, ...short } = info
    if (this.#summary === undefined || info.status !== 'cluster_error') {
      this.#summary = { cid, name, allocations, origins, created, metadata }
    }
    this.#peers.set(peer.toString(), short)
  }

  build (cid: CID, now: number): GlobalPinInfo {
    return { ...this.#summary ?? emptySummary(cid, now), peerMap: this.#peers }
  }
}

const emptySummary = (cid: CID, now: number): PinSummary => ({
  cid,
  name: '',
  allocations: [],
  origins: [],
  created: now,
  metadata: {}
})

export interface Placeholder {
  readonly peer: PeerId
  /** The peer's latest ping; undefined when none was seen. */
  readonly ping: PingValue | undefined
  readonly status: TrackerStatus
  /** The error with which the request to the peer failed. */
  readonly error?: unknown
  readonly now: number
}

/** Builds a placeholder status for a peer that was not queried or did not respond. */
export function placeholderInfo (about: Pin | CID, { peer, ping, status, error, now }: Placeholder): PinInfo {
  const summary = 'type' in about
    ? {
      cid: about.cid,
      name: about.name,
      allocations: about.allocations,
      origins: about.origins,
      created: about.timestamp ?? now,
      metadata: about.metadata
    }
    : emptySummary(about, now)
  return {
    ...summary,
    ...ping ?? { peerName: '', ipfsAddresses: [] },
    peer,
    status,
    error: error === undefined ? '' : errorText(error),
    errorCode: errorCodeOf(error),
    timestamp: now,
    attemptCount: 0,
    priorityPin: false
  }
}

/** Wraps one peer's status as a cluster-wide status. */
export function globalOf (info: PinInfo): GlobalPinInfo {
  const { cid, name, allocations, origins, created, metadata, peer, ...short } = info
  return { cid, name, allocations, origins, created, metadata, peerMap: new Map([[peer.toString(), short]]) }
}
