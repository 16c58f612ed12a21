/** The pin status that peers report. Times are in Unix ms. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import type { ErrorCode } from '../../base/error-codes.ts'
import type { TrackerStatus } from './status.ts'

/** One peer's view of a pin, without the pin's own fields. */
export interface PinInfoShort {
  readonly peerName: string
  readonly ipfsId?: PeerId | undefined
  readonly ipfsAddresses: readonly Multiaddr[]
  readonly status: TrackerStatus
  readonly timestamp: number
  /** The error message, or empty if there is no error. */
  readonly error: string
  /** The code of the error, if it has one. Go peers and pinswarm up to 0.3.0 send none. */
  readonly errorCode?: ErrorCode | undefined
  readonly attemptCount: number
  readonly priorityPin: boolean
}

/** The pin fields that every status response includes. */
export interface PinSummary {
  readonly cid: CID
  readonly name: string
  readonly allocations: readonly PeerId[]
  readonly origins: readonly Multiaddr[]
  readonly created: number
  readonly metadata: Readonly<Record<string, string>>
}

export interface PinInfo extends PinSummary, PinInfoShort {
  readonly peer: PeerId
  /** The number of blocks that the current pin attempt has found so far. Go peers do not report it. @internal */
  readonly blocks?: number | undefined
}

export interface GlobalPinInfo extends PinSummary {
  /** The status on each peer, keyed by peer ID string so that it maps directly to JSON. */
  readonly peerMap: ReadonlyMap<string, PinInfoShort>
}
