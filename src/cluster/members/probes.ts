/** Checks with an RPC call whether a peer is alive. Its last ping stays valid for a while even if it is gone. */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../base/async/signals.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import type { AbortOptions } from '../../base/component.ts'
import type { Metric } from '../../network/monitor/metric.ts'
import { responseTimeout } from '../../network/rpc/rpc.ts'
import { maxPeers } from '../../network/transport/transport.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'
import { validMetric } from './peer-profile.ts'

type ProbesComponents = Pick<PeerContext, 'transport' | 'monitor' | 'rpc' | 'clock'>

/** Time in ms within which a connected peer must respond. */
const connectedTimeout = 5_000

export class Probes {
  readonly #components: ProbesComponents
  /** The ping that each peer had when a probe of it last failed. */
  readonly #failed = new LruMap<string, Metric>(maxPeers)

  constructor (components: ProbesComponents) {
    this.#components = components
  }

  /** Returns true if a peer responds. Otherwise it is listed by `failed` until it pings, or `clear` is called. */
  async probe (peer: PeerId, options: AbortOptions): Promise<boolean> {
    const { transport, monitor } = this.#components
    const isConnected = transport.connectedPeers().some((other) => other.equals(peer))
    if (await this.responds(peer, options, isConnected ? connectedTimeout : responseTimeout)) return true
    const ping = validMetric(monitor, 'ping', peer)
    if (ping !== undefined) this.#failed.set(peer.toString(), ping)
    return false
  }

  /** Returns true if a peer responds, and does not record a failure. */
  async responds (peer: PeerId, options: AbortOptions, timeout = responseTimeout): Promise<boolean> {
    const { rpc, clock } = this.#components
    try {
      await within(clock, timeout, options, async (limited) => await rpc.call(peer, 'Cluster.Version', {}, limited))
      return true
    } catch (error) {
      options.signal?.throwIfAborted()
      // An authorization error shows that the remote peer is alive, although it does not trust the local peer.
      return isAuthorizationError(error)
    }
  }

  clear (peer: PeerId): void {
    this.#failed.delete(peer.toString())
  }

  /** Returns the IDs of the peers that have failed a probe since their last ping. */
  failed (): readonly string[] {
    for (const ping of this.#failed.values()) {
      if (ping !== validMetric(this.#components.monitor, 'ping', ping.peer)) this.clear(ping.peer)
    }
    return [...this.#failed.values()].map(({ peer }) => peer.toString())
  }
}
