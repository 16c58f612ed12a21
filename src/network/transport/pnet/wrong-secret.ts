/** Tracks peers that use a different secret, in order to rate-limit warnings and back off from dialing them. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { Backoff } from '../../../base/async/backoff.ts'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import type { Clock, Logger } from '../../../base/component.ts'
import { timeSince } from '../../../base/component.ts'
import { ipOf, withoutPeer } from '../addresses.ts'

/** Minimum interval between warnings about the same host, in ms. */
const logInterval = 600_000
/** Dial backoff: starts at 1 minute and doubles up to 30 minutes. */
const minBackoff = 60_000
const maxBackoff = 1_800_000
/** Maximum number of hosts to track. The same limit applies to addresses. */
const maxRemembered = 1000

/** Records the secret mismatches reported by the protector, for the dialer to query. */
export class SecretWatch {
  readonly #clock: Clock
  readonly #log: Logger
  readonly #logged = new LruMap<string, number>(maxRemembered)
  readonly #backoff: Backoff
  /** The addresses whose peers rejected this peer's secret. An address is removed after a successful connection. */
  readonly #refused = new LruMap<string, true>(maxRemembered)

  constructor (clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = log
    this.#backoff = new Backoff(clock, minBackoff, maxBackoff)
  }

  report (remote: Multiaddr, direction: 'inbound' | 'outbound'): void {
    if (direction === 'outbound') {
      this.#backoff.failed(withoutPeer(remote))
      this.#refused.set(withoutPeer(remote), true)
    }
    this.#warn(
      '',
      remote,
      direction,
      'refused: different cluster secret? To put both machines in one cluster, run on one of them: pinswarm join'
    )
  }

  /** Logs that a connection uses a previous cluster secret. */
  reportPrevious (remote: Multiaddr, direction: 'inbound' | 'outbound'): void {
    this.#warn(
      'previous ',
      remote,
      direction,
      'uses a previous cluster secret: that machine does not have the new secret yet'
    )
  }

  #warn (kind: string, remote: Multiaddr, direction: 'inbound' | 'outbound', what: string): void {
    // Key by host, because inbound connections use a new port each time and peers often dial each other.
    const host = kind + (ipOf(remote)?.join('.') ?? withoutPeer(remote))
    if (timeSince(this.#clock, this.#logged.get(host) ?? -Infinity) < logInterval) return
    this.#logged.set(host, this.#clock.now())
    this.#log.warn(`connection ${direction === 'inbound' ? 'from' : 'to'} ${withoutPeer(remote)} ${what}`)
  }

  /** Returns true if the address is in backoff because it recently used a different secret. */
  isPaused (address: Multiaddr): boolean {
    return this.#backoff.isWaiting(withoutPeer(address))
  }

  /** Returns true if the address used a different secret when it was last dialed. */
  isRefused (address: Multiaddr): boolean {
    return this.#refused.has(withoutPeer(address))
  }

  /** Clears all backoffs after a network change, since the addresses may now belong to other hosts. */
  resetBackoff (): void {
    this.#backoff.clear()
    this.#refused.clear()
  }

  /** Clears the state of an address after a successful connection. */
  forget (address: Multiaddr): void {
    this.#backoff.succeeded(withoutPeer(address))
    this.#refused.delete(withoutPeer(address))
  }
}
