/** Remembers who turned out to use another secret: one log line each in a while, and no dialling storm. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { Backoff } from '../../async/backoff.ts'
import { LruMap } from '../../collections/bounded-map.ts'
import type { Clock, Logger } from '../../component.ts'
import { timeSince } from '../../component.ts'
import { ipOf, withoutPeer } from '../addresses.ts'

/** The same host is named in the log again after this time, in ms. */
const logInterval = 600_000
/** An address is dialled again after 1 min, then after twice that each time, up to half an hour. */
const firstPause = 60_000
const longestPause = 1_800_000
/** Hosts, and addresses, that are remembered. */
const maxRemembered = 1000

/** What the protector reports and the dialler asks. */
export class SecretWatch {
  readonly #clock: Clock
  readonly #log: Logger
  readonly #logged = new LruMap<string, number>(maxRemembered)
  readonly #backoff: Backoff
  /** Addresses that were dialled in vain, until one succeeds. */
  readonly #refused = new LruMap<string, true>(maxRemembered)

  constructor (clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = log
    this.#backoff = new Backoff(clock, firstPause, longestPause)
  }

  report (remote: Multiaddr, direction: 'inbound' | 'outbound'): void {
    if (direction === 'outbound') {
      this.#backoff.failed(withoutPeer(remote))
      this.#refused.set(withoutPeer(remote), true)
    }
    this.#say(
      '',
      remote,
      direction,
      'refused: different cluster secret? One of the two has to join the cluster of the other: ipfs-cluster-service join'
    )
  }

  /** The remote was let in, or reached, by a secret that the cluster is leaving. */
  reportPrevious (remote: Multiaddr, direction: 'inbound' | 'outbound'): void {
    this.#say('previous ', remote, direction, 'uses a previous cluster secret: that peer has not got the new one yet')
  }

  #say (kind: string, remote: Multiaddr, direction: 'inbound' | 'outbound', what: string): void {
    // Inbound connections come from a new port each time, and whom we dial often dials us.
    const host = kind + (ipOf(remote)?.join('.') ?? withoutPeer(remote))
    if (timeSince(this.#clock, this.#logged.get(host) ?? -Infinity) < logInterval) return
    this.#logged.set(host, this.#clock.now())
    this.#log.warn(`connection ${direction === 'inbound' ? 'from' : 'to'} ${withoutPeer(remote)} ${what}`)
  }

  /** The address was found to use another secret a short while ago. */
  isPaused (address: Multiaddr): boolean {
    return this.#backoff.isWaiting(withoutPeer(address))
  }

  /** The address used another secret when it was dialled last. */
  isRefused (address: Multiaddr): boolean {
    return this.#refused.has(withoutPeer(address))
  }

  /** Other hosts may have these addresses now. */
  forgetPauses (): void {
    this.#backoff.clear()
    this.#refused.clear()
  }

  /** A connection to the address succeeded. */
  forget (address: Multiaddr): void {
    this.#backoff.succeeded(withoutPeer(address))
    this.#refused.delete(withoutPeer(address))
  }
}
