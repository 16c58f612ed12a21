/**
 * Keeps content safe that only a tab has. Pins with a fixed number of copies are not allocated to the tab, so it would
 * delete their blocks, even if no server has received them.
 */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions } from '../../base/component.ts'
import type { Delivery, KeepOptions } from '../../content/adder/adder.ts'
import { isEverywhere, type Pin } from '../../model/pin/pin.ts'
import type { PeerContext } from '../components.ts'
import { isTab } from '../members/peer-profile.ts'
import { NoDestinationsError } from './copies.ts'
import type { ReplicationDefaults } from './pin-rules.ts'
import { union } from './repeated-add.ts'

export type TabPlacementComponents = Pick<PeerContext, 'self' | 'options' | 'connector' | 'transport' | 'monitor'>

/** A pin that is submitted to the pipeline. */
export interface PipelineRequest {
  readonly requested: Pin
  /** Set for an add, which is merged into an existing pin instead of replacing it. */
  readonly keep: KeepOptions | undefined
  readonly isProtected?: ((existing: Pin) => boolean) | undefined
  /** `resumed` is the commit of a deferred add. Like `cid`, it sends no blocks. */
  readonly origin: 'upload' | 'cid' | 'resumed'
  /** The result of the upload. `place` removes the spare copy in the tab, or the result if the tab is offline. */
  readonly delivery: Delivery | undefined
  readonly canDefer: boolean
  /** Set by `place` if only the tab has the upload. The pin is then allocated once servers can fetch the content. */
  readonly isLocalOnly: boolean
}

const everywhere: ReplicationDefaults = { replicationFactorMin: -1, replicationFactorMax: -1 }

export class TabPlacement {
  readonly #components: TabPlacementComponents

  constructor (components: TabPlacementComponents) {
    this.#components = components
  }

  get #isTab (): boolean {
    return this.#components.options.lightPeer !== undefined
  }

  /** True in a tab that reaches no server. Its uploads have no holders yet. */
  get isAlone (): boolean {
    const { transport, monitor } = this.#components
    return this.#isTab && transport.connectedPeers().every((peer) => isTab(monitor, peer))
  }

  /** Removes the allocations of a tab's request that do not say where the content is. */
  place (request: PipelineRequest): PipelineRequest {
    const { requested: pin, origin, delivery, canDefer } = request
    const isSelf = (peer: PeerId): boolean => peer.equals(this.#components.self)
    const unallocated = { ...request, requested: { ...pin, allocations: [] } }
    if (!this.#isTab) return request
    // An add that was deferred while the tab pinned everywhere lists the tab among its recipients.
    if (pin.allocations.some(isSelf)) return origin === 'resumed' ? unallocated : request
    if (delivery === undefined || isEverywhere(pin) || pin.type === 'meta-pin') return request
    const delivered = delivery.delivered.filter((peer) => !isSelf(peer))
    const failed = delivery.failed.filter(({ peer }) => !isSelf(peer))
    const toOthers = { ...delivery, delivered, failed }
    if (delivered.length > 0) return { ...request, delivery: toOthers }
    if (!canDefer && (pin.replicationFactorMin > 0 || pin.type !== 'pin')) {
      throw new NoDestinationsError('no server has received the content. Try again when one is connected')
    }
    const isOffline = this.isAlone || failed.every(({ isAway }) => isAway)
    return { ...unallocated, delivery: isOffline ? undefined : toOthers, isLocalOnly: true }
  }

  /** Returns true if a tab stores the root of a pin that comes without an upload, as after a write through Helia. */
  async isSource ({ requested: { cid }, origin }: PipelineRequest, abort: AbortOptions): Promise<boolean> {
    const { options, connector } = this.#components
    if (!this.#isTab || isEverywhere(options) || origin === 'upload') return false
    return await connector.blockGetLocal(cid, abort) !== undefined
  }

  /**
   * Returns the replication factors for a pin that sets none. A tab pins everywhere, which includes itself, if the pin
   * can be neither allocated nor deferred, or if the tab may be the only source of the content.
   */
  defaults ({ requested, origin, canDefer, isLocalOnly }: PipelineRequest, isOnlySource: boolean): ReplicationDefaults {
    const { options } = this.#components
    if (origin === 'resumed' || requested.type !== 'pin') return options
    const isAtRisk = origin === 'upload' ? isLocalOnly && !canDefer : isOnlySource || this.isAlone
    return isAtRisk ? everywhere : options
  }

  /** Returns the pin to list for a deferred add. The tab is among its holders until the add is allocated. */
  listed ({ requested }: PipelineRequest, pin: Pin): Pin {
    if (!this.#isTab || requested.allocations.length > 0 || isEverywhere(pin) || pin.type === 'meta-pin') return pin
    return { ...pin, allocations: union(pin.allocations, [this.#components.self]) }
  }
}
