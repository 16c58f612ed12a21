/** Checks whether a peer can be reached. Its last ping stays valid for a while even if it is gone. */
import type { PeerId } from '@libp2p/interface'
import { Backoff } from '../../base/async/backoff.ts'
import { raceSignal, within } from '../../base/async/signals.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { type AbortOptions, monotonicTime } from '../../base/component.ts'
import type { Metric } from '../../network/monitor/metric.ts'
import { responseTimeout } from '../../network/rpc/rpc.ts'
import { DialError } from '../../network/transport/errors.ts'
import { maxPeers } from '../../network/transport/transport.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'
import { isConnected, validMetric } from './peer-profile.ts'
import type { SilenceWatch } from './silence.ts'

export interface ProbesComponents extends Pick<PeerContext, 'transport' | 'monitor' | 'rpc' | 'clock'> {
  /** Looks up the addresses of a peer, and returns true if it found any. Only a tab needs it, because it has no DHT. */
  readonly locate?: ((peer: PeerId, options: AbortOptions) => Promise<boolean>) | undefined
  readonly silence?: Pick<SilenceWatch, 'isAlive'> | undefined
}

/** Time in ms within which a connected peer must respond. */
const connectedTimeout = 5_000
/** Time in ms for which uploads wait for a connection to a peer that is known to be offline. */
const offlineDialTimeout = 2_000
/**
 * The shortest time in ms for which a failure counts, and the limit up to which it doubles. A ping does not shorten it,
 * because pings arrive late, and also from peers that cannot be dialed.
 */
const firstBackoff = 30_000
const longestBackoff = 600_000

export class Probes {
  readonly #components: ProbesComponents
  /** The ping that each peer had when a probe or a dial of it last failed. */
  readonly #failed = new LruMap<string, Metric>(maxPeers)
  readonly #backoff: Backoff
  /** The dials in progress, with the monotonic time of their start. */
  readonly #dials = new Map<string, { readonly since: number, readonly done: Promise<unknown> }>()

  constructor (components: ProbesComponents) {
    this.#components = components
    this.#backoff = new Backoff(components.clock, firstBackoff, longestBackoff)
  }

  /** Returns true if a peer responds to a call. Otherwise records the failure. */
  async probe (peer: PeerId, options: AbortOptions): Promise<boolean> {
    const wasConnected = isConnected(this.#components.transport, peer)
    const responds = await this.responds(peer, options, wasConnected ? connectedTimeout : responseTimeout)
    if (!responds) this.#fail(peer)
    return responds
  }

  /** Returns true if a peer responds to a call, and does not record a failure. */
  async responds (peer: PeerId, options: AbortOptions, timeout = responseTimeout): Promise<boolean> {
    const { rpc, clock, locate } = this.#components
    try {
      await within(clock, timeout, options, async (limited) => {
        const call = async (): Promise<unknown> => await rpc.call(peer, 'Cluster.Version', {}, limited)
        await call().catch(async (error: unknown) => {
          if (!(error instanceof Error && error.name === 'DialError') || await locate?.(peer, limited) !== true) {
            throw error
          }
          await call()
        })
      })
      return true
    } catch (error) {
      options.signal?.throwIfAborted()
      // An authorization error shows that the remote peer is alive, although it does not trust the local peer.
      return isAuthorizationError(error)
    }
  }

  /**
   * Connects to a peer, or records the failure and rejects. With `isOffline`, waits only for the first moments of the
   * dial, which all callers share: a full dial of a dead machine can take tens of seconds. The dial continues in the
   * background, so a later call succeeds if the peer is only slow.
   */
  async connect (peer: PeerId, isOffline: boolean, options: AbortOptions): Promise<void> {
    const { clock, transport } = this.#components
    const key = peer.toString()
    let dial = this.#dials.get(key)
    if (dial === undefined) {
      dial = { since: monotonicTime(clock), done: transport.connect(peer).finally(() => this.#dials.delete(key)) }
      dial.done.catch(() => this.#fail(peer))
      this.#dials.set(key, dial)
    }
    const { since, done } = dial
    if (!isOffline) return void await raceSignal(done, options.signal)
    const left = since + offlineDialTimeout - monotonicTime(clock)
    try {
      if (left > 0) return void await within(clock, left, options, async () => await done)
    } catch (error) {
      options.signal?.throwIfAborted()
      if (!(error instanceof Error && error.name === 'TimeoutError')) throw error
    }
    throw new DialError(`could not dial ${key}: the machine is offline`)
  }

  #fail (peer: PeerId): void {
    const key = peer.toString()
    const ping = validMetric(this.#components.monitor, 'ping', peer)
    if (ping === undefined) return
    this.#failed.set(key, ping)
    // Concurrent uploads report the same failure.
    if (!this.#backoff.isWaiting(key)) this.#backoff.failed(key)
  }

  clear (peer: PeerId): void {
    this.#failed.delete(peer.toString())
    this.#backoff.succeeded(peer.toString())
  }

  /** Returns true after a failure, until `clear` is called, or the backoff has elapsed and the peer has pinged again. */
  hasFailed (peer: PeerId): boolean {
    const key = peer.toString()
    const ping = this.#failed.get(key)
    if (ping === undefined) return false
    if (this.#backoff.isWaiting(key) || ping === validMetric(this.#components.monitor, 'ping', peer)) return true
    this.#failed.delete(key)
    return false
  }

  /** Returns the IDs of the peers for which `hasFailed` is true. */
  failed (): readonly string[] {
    return [...this.#failed.values()].flatMap(({ peer }) => this.hasFailed(peer) ? peer.toString() : [])
  }
}
