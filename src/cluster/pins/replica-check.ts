/** Queries the holders of a pin to find out which of them have its content. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { within } from '../../async/signals.ts'
import { LruMap } from '../../collections/bounded-map.ts'
import { shuffled } from '../../collections/shuffle.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText, timeSince } from '../../component.ts'
import type { Pin } from '../../pin/pin.ts'
import { isEverywhere } from '../../pin/pin.ts'
import { responseTimeout } from '../../rpc/rpc.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'

type Components = Pick<PeerContext, 'monitor' | 'rpc' | 'clock' | 'random' | 'log'>

/** Whether a holder has the pin, or the reason why that is unknown. */
type Replica = { readonly pinned: boolean } | { readonly unknown: string }

/**
 * Time in ms during which a peer is not queried after a request to it has failed. Without this pause, a failing request
 * would be sent for each pin that has moved to that peer, and there may be thousands.
 */
const failureBackoff = 60_000
const maxPeers = 4096
/** Maximum number of servers queried in one check of a pin with replication factor -1. */
const maxServers = 16

export class ReplicaCheck {
  readonly #components: Components
  readonly #failures = new LruMap<string, { readonly at: number, readonly unknown: string }>(maxPeers)
  /** Peers that do not support the `PinTracker.Holds` RPC method: Go peers, and pinswarm up to 0.2.0. */
  readonly #legacy = new LruMap<string, true>(maxPeers)
  /** The server that last confirmed a pin with replication factor -1. It probably has the next one too. */
  #lastServer: PeerId | undefined

  constructor (components: Components) {
    this.#components = components
  }

  /**
   * Returns the reason why this peer must keep content whose pin has moved to other peers. Returns undefined once
   * enough of those peers report `pinned` to meet the minimum replication factor. Peers that are offline, fail or deny
   * the request are not counted.
   */
  async reasonToRetain (pin: Pin, options: AbortOptions): Promise<string | undefined> {
    const { cid, allocations, replicationFactorMin } = pin
    if (isEverywhere(pin)) {
      return await this.#isOnServer(cid, options) ? undefined : 'retained: no other server has confirmed a replica'
    }
    const needed = Math.max(1, replicationFactorMin)
    const problems: string[] = []
    let confirmed = 0
    for (const peer of allocations) {
      const replica = await this.#query(peer, cid, options)
      if ('unknown' in replica) problems.push(`${peer.toString()} ${replica.unknown}`)
      else if (!replica.pinned) problems.push(`${peer.toString()} has not pinned it`)
      else if (++confirmed >= needed) return undefined
    }
    return [`retained: ${confirmed} of ${needed} replicas confirmed`, ...problems].join('; ')
  }

  /** Returns true if a server has the pin. The local peer reports `remote` during its own check, so it never counts. */
  async #isOnServer (cid: CID, options: AbortOptions): Promise<boolean> {
    const { monitor, random } = this.#components
    const servers = monitor.latestValid('ping').map(({ peer }) => peer).filter((peer) =>
      monitor.latestPing(peer)?.light !== true && this.#lastServer?.equals(peer) !== true
    )
    for (const peer of [this.#lastServer ?? [], shuffled(servers, random)].flat().slice(0, maxServers)) {
      const replica = await this.#query(peer, cid, options)
      if ('unknown' in replica || !replica.pinned) continue
      this.#lastServer = peer
      return true
    }
    return false
  }

  /** Returns false only if the peer responds that it does not have the pin. */
  async mayHold (peer: PeerId, cid: CID, options: AbortOptions): Promise<boolean> {
    const replica = await this.#query(peer, cid, options)
    return 'unknown' in replica || replica.pinned
  }

  async #query (peer: PeerId, cid: CID, options: AbortOptions): Promise<Replica> {
    const { monitor, clock, log } = this.#components
    const key = peer.toString()
    if (!monitor.latestValid('ping').some((ping) => ping.peer.equals(peer))) return { unknown: 'is offline' }
    if (monitor.latestPing(peer)?.light === true) return { unknown: 'is a browser tab' }
    const failure = this.#failures.get(key)
    if (failure !== undefined && timeSince(clock, failure.at) < failureBackoff) return failure
    try {
      return {
        pinned: await within(clock, responseTimeout, options, async (abort) => await this.#holds(peer, cid, abort))
      }
    } catch (error) {
      options.signal?.throwIfAborted()
      log.debug('status request for %s to %s failed: %s', cid, peer, errorText(error))
      const unknown = isAuthorizationError(error) ? 'refuses status requests from this peer' : 'does not respond'
      this.#failures.set(key, { at: clock.now(), unknown })
      // Try `PinTracker.Holds` again next time, because the peer may have been upgraded by then.
      this.#legacy.delete(key)
      return { unknown }
    }
  }

  async #holds (peer: PeerId, cid: CID, options: AbortOptions): Promise<boolean> {
    const { rpc } = this.#components
    if (this.#legacy.get(peer.toString()) === undefined) {
      try {
        return await rpc.call(peer, 'PinTracker.Holds', cid, options)
      } catch (error) {
        if (!(error instanceof Error && error.name === 'RpcError')) throw error
        this.#legacy.set(peer.toString(), true)
      }
    }
    return (await rpc.call(peer, 'PinTracker.Status', cid, options)).status === 'pinned'
  }
}
