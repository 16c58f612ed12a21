/**
 * Ends public links for good. A withdrawal is replicated outside the pinset, so a peer that has missed it cannot undo it
 * by writing a pin. Only an explicit share lifts it. docs/contributors/design.md gives the reasons.
 */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions, Startable } from '../../base/component.ts'
import { stateOf } from '../../content/versions/history.ts'
import type { NameState, NameVersion } from '../../content/versions/names.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { versionPrefix } from '../../model/pin/versions.ts'
import type { ServerTrait } from '../../network/monitor/metric.ts'
import type { Monitor } from '../../network/monitor/monitor.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import type { Member } from '../types.ts'
import type { WithdrawalSet } from './withdrawal-set.ts'
import type { WithdrawnConsensus } from './withdrawn-pinset.ts'

export interface OtherServer extends Pick<Member, 'id' | 'name'> {
  /** The traits that it has last reported. */
  readonly traits?: readonly ServerTrait[] | undefined
}

/** An explicit share that has begun. */
export interface Share {
  /** Throws if the target has been withdrawn since then. */
  readonly require: () => void
  /** Lifts the withdrawal that was known then. Call it once the mark is written. */
  readonly complete: (abort: AbortOptions) => Promise<void>
}

/** `start` loads the records, so it must be called before anything reads the pinset. */
export interface Withdrawals extends Startable {
  readonly records: WithdrawalSet
  /** Undefined in a tab. */
  readonly pinset: WithdrawnConsensus | undefined
  readonly handlers: RpcHandlers
  /** Lists the other trusted servers, online or not. */
  servers: () => readonly OtherServer[]
  /** Withdraws the targets on this peer, durably. The other servers receive that in the background. */
  withdraw: (targets: readonly string[]) => Promise<void>
  /** Returns true if a target is withdrawn, and no lift is on its way. */
  isWithdrawn: (target: string) => boolean
  share: (target: string, abort: AbortOptions) => Promise<Share>
  /**
   * Runs a write with which a user replaces or removes a pin. It withdraws a public link that this ends, and lifts the
   * withdrawal of a pin that gets the mark. A partial tab leaves both to the server that makes the write.
   */
  byUser: (
    before: Pin | undefined,
    after: Pin | undefined,
    write: () => Promise<void>,
    abort: AbortOptions
  ) => Promise<void>
  /** Returns the targets to withdraw before a pin is removed, or loses its mark and `remains`. */
  targetsOf: (pin: Pin, remains: boolean, abort: AbortOptions) => Promise<readonly string[]>
  /** Resolves once a peer has stored the records. Returns false if it runs Go IPFS Cluster or pinswarm before 0.8.0. */
  offer: (peer: PeerId, abort: AbortOptions) => Promise<boolean>
  /** Exchanges the records with all online servers. */
  exchangeWithAll: (abort: AbortOptions) => Promise<void>
  /** Takes the records of a server that has reported its heads. It does nothing in a tab. */
  pull: (peer: PeerId, abort: AbortOptions) => Promise<void>
}

/** Returns true if the last ping of a peer says that it writes and applies withdrawals. */
export const withdraws = (monitor: Pick<Monitor, 'latestPing'>, peer: PeerId): boolean =>
  monitor.latestPing(peer)?.traits?.includes('withdraws') === true

/** Returns true if a server may serve content to the public. Nothing is known about one before 0.8.0. */
export const mayServe = ({ traits = [] }: OtherServer): boolean =>
  traits.includes('public') || !traits.includes('withdraws')

/** Returns the targets to withdraw before one version is removed, or loses its mark and `remains`. */
export function targetsOfVersion (state: NameState, version: NameVersion, remains = false): readonly string[] {
  const next = remains ? undefined : stateOf(state.versions.filter((each) => each !== version))?.current
  const endsLink = version.cid === state.current.cid && next?.shared !== true
  return version.shared ? [version.cid, ...endsLink ? [versionPrefix + state.name] : []] : []
}
