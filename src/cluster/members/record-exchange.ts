/**
 * Decides when to send records that are not part of the pinset to the other servers. A server is called only if it may
 * lack a record: after the records have changed, or after that server has restarted. An idle cluster therefore sends
 * nothing.
 */
import type { PeerId } from '@libp2p/interface'
import { backoffTime } from '../../base/async/backoff.ts'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { type AbortOptions, errorText, timeSince } from '../../base/component.ts'
import { maxPeers } from '../../network/transport/transport.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'
import { onlinePeers, profileOf } from './peer-profile.ts'

type Components = Pick<PeerContext, 'self' | 'options' | 'monitor' | 'scale' | 'clock' | 'log'>
type Result = 'accepted' | 'refused' | 'failed'

export interface ExchangedRecords {
  /** The name of this kind of record, for log messages. */
  readonly name: string
  /** Returns a number that grows with every change. */
  readonly version: () => number
  /** Selects the servers that get the records. @default all */
  readonly isFor?: (peer: PeerId) => boolean
  /** Sends the records to a server. Rejects unless the server has stored them. */
  readonly send: (peer: PeerId, options: AbortOptions) => Promise<void>
}

interface Attempt {
  /** The version of the local records, and the process of the other server. */
  readonly stamp: string
  readonly at: number
  /** The number of consecutive failures. */
  readonly failures: number
}

/** The number of concurrent calls, and the number of servers that one call of `catchUp` handles. */
const maxCalls = 16
/** The number of servers that one call of `catchUp` handles in a large cluster. */
const maxCallsOfHub = 256
const longestBackoff = 3_600_000

export class RecordExchange {
  readonly #components: Components
  readonly #records: ExchangedRecords
  readonly #attempts = new LruMap<string, Attempt>(maxPeers)

  constructor (components: Components, records: ExchangedRecords) {
    this.#components = components
    this.#records = records
  }

  /** Exchanges records with all online servers. Returns false if some refuse the call and none accepts it. */
  async withAll (options: AbortOptions): Promise<boolean> {
    const results = new Set<Result>()
    await forEachConcurrently(this.#servers(), maxCalls, async (peer) => {
      results.add(await this.#exchange(peer, options))
    })
    return results.has('accepted') || !results.has('refused')
  }

  /**
   * Exchanges records with some of the servers that may lack one. In a large cluster, the hubs pass them on, so any other
   * server calls only the main hubs.
   */
  async catchUp (options: AbortOptions): Promise<void> {
    const { scale } = this.#components
    const due = this.#servers(scale.pollsMembers ? undefined : scale.mainHubs).filter((peer) => this.#isDue(peer))
      .slice(0, scale.isLarge ? maxCallsOfHub : maxCalls)
    await forEachConcurrently(due, maxCalls, async (peer) => void await this.#exchange(peer, options))
  }

  /** Returns the other online servers that run pinswarm. */
  #servers (among = onlinePeers(this.#components.monitor)): readonly PeerId[] {
    const { self, monitor } = this.#components
    return among.filter((peer) =>
      !peer.equals(self) && this.#records.isFor?.(peer) !== false && profileOf(monitor, peer).kind === 'server'
    )
  }

  #stampOf (peer: PeerId): string {
    return `${this.#records.version()} ${this.#components.monitor.latestPing(peer)?.instance ?? ''}`
  }

  #isDue (peer: PeerId): boolean {
    const { clock, options } = this.#components
    const last = this.#attempts.get(peer.toString())
    if (last?.stamp !== this.#stampOf(peer)) return true
    return last.failures > 0
      && timeSince(clock, last.at) >= backoffTime(last.failures, options.monitorPingInterval, longestBackoff)
  }

  async #exchange (peer: PeerId, options: AbortOptions): Promise<Result> {
    const { clock, log } = this.#components
    const key = peer.toString()
    const stamp = this.#stampOf(peer)
    const last = this.#attempts.get(key)
    try {
      await this.#records.send(peer, options)
      this.#attempts.set(key, { stamp, at: clock.now(), failures: 0 })
      return 'accepted'
    } catch (error) {
      options.signal?.throwIfAborted()
      log.debug('failed to exchange %s with %s: %s', this.#records.name, peer, errorText(error))
      this.#attempts.set(key, { stamp, at: clock.now(), failures: last?.stamp === stamp ? last.failures + 1 : 1 })
      return isAuthorizationError(error) ? 'refused' : 'failed'
    }
  }
}
