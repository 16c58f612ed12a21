/**
 * Connects to a peer directly if possible, then by WebRTC signaled through a relay, and as a last resort over the relay
 * itself.
 */
import type { Connection, PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Libp2p } from 'libp2p'
import { backoffTime } from '../../../base/async/backoff.ts'
import { raceSignal, withTimeout } from '../../../base/async/signals.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { AbortOptions, Clock, Logger } from '../../../base/component.ts'
import { errorText, timeSince } from '../../../base/component.ts'
import { isRelayed, isWebRtc, peerOf, withPeer } from '../addresses.ts'
import type { Connections } from '../connections.ts'
import { isDirect } from '../connections.ts'
import { DialError, DifferentSecretError, NotStartedError } from '../errors.ts'
import type { SecretWatch } from '../pnet/wrong-secret.ts'
import { relayHop } from '../relay-reservations.ts'
import { dialTime, longestDial } from './dial-timeout.ts'
import { isDnsaddr } from './dns-addresses.ts'

/**
 * Timeouts of the successive WebRTC attempts, in ms. Several attempts are needed because about one in eight first
 * attempts fails regardless of the timeout, while the second attempt succeeds.
 */
const webRtcAttempts = [4_000, 5_000, 8_000] as const
/**
 * Delays between attempts to upgrade a relayed or WebRTC connection to a direct one, in ms. The first attempt waits for
 * `firstUpgrade`, so that the remote peer can try first. Later delays grow from `secondUpgrade` to `lastUpgrade`.
 */
const firstUpgrade = 5_000
const secondUpgrade = 120_000
const lastUpgrade = 1_800_000
/** Maximum number of relays to try for a peer without known addresses. */
const maxRelays = 4
/** Maximum number of neighbors among which relays are sought. A hub has thousands. */
const maxRelayCandidates = 60
/** How long the relays among more neighbors than that are cached, in ms. */
const relaysLifetime = 5_000

export interface DiallerComponents {
  readonly node: Libp2p
  readonly connections: Connections
  readonly watch: SecretWatch
  readonly clock: Clock
  readonly log: Logger
}

const reasons = (error: unknown): string =>
  error instanceof AggregateError ? [...new Set(error.errors.map(errorText))].join('; ') : errorText(error)

export class Dialler {
  readonly #components: DiallerComponents
  readonly #timeout: number
  readonly #tasks = new TaskGroup()
  /** Dials in progress, by peer. */
  readonly #reaching = new Map<string, Promise<Connection>>()
  #found: { readonly at: number, readonly relays: Promise<readonly Multiaddr[]> } | undefined

  constructor (components: DiallerComponents, timeout: number) {
    this.#components = components
    this.#timeout = timeout
    components.node.addEventListener('connection:open', ({ detail }) => {
      if (!isDirect(detail)) this.#startUpgrade(detail)
    })
    // If only a relayed connection remains, resume the attempts to upgrade it.
    components.node.addEventListener('connection:close', ({ detail }) => {
      const left = detail.limits === undefined ? this.#relayed(detail.remotePeer) : undefined
      if (left !== undefined) this.#startUpgrade(left)
    })
  }

  async stop (): Promise<void> {
    await this.#tasks.stop(new NotStartedError())
  }

  async dial (target: PeerId | Multiaddr, { signal }: AbortOptions = {}): Promise<Connection> {
    const { node, connections, watch, clock } = this.#components
    signal?.throwIfAborted()
    if (node.status !== 'started') throw new NotStartedError()
    const isPeer = 'toMultihash' in target
    const known = isPeer ? target : peerOf(target)
    const existing = known === undefined ? undefined : connections.to(known)
    if (existing !== undefined) return existing
    if (!isPeer && watch.isPaused(target)) throw new DifferentSecretError()
    try {
      if (isPeer) return await this.#firstConnection(target, signal)
      // Force a new dial, or libp2p would return the existing relayed connection.
      const force = known !== undefined && node.getConnections(known).length > 0
      const dial = async (options: { readonly signal: AbortSignal }): Promise<Connection> =>
        await node.dial(target, { force, ...options })
      if (signal !== undefined) return await dial({ signal })
      return await withTimeout(clock, dialTime(target, this.#timeout), {}, dial)
    } catch (error) {
      signal?.throwIfAborted()
      if (!isPeer && watch.isPaused(target)) throw new DifferentSecretError({ cause: error })
      throw new DialError(`could not dial ${target.toString()}: ${reasons(error)}`, { cause: error })
    }
  }

  async addressBook (peer: PeerId): Promise<readonly Multiaddr[]> {
    const { peerStore } = this.#components.node
    if (!await peerStore.has(peer)) return []
    const { addresses } = await peerStore.get(peer)
    return addresses.map(({ multiaddr }) => withPeer(multiaddr, peer))
  }

  #relayed (peer: PeerId): Connection | undefined {
    return this.#components.node.getConnections(peer).find(({ limits, status }) =>
      limits !== undefined && status === 'open'
    )
  }

  /**
   * Dials a peer, and resolves as soon as any connection to it is usable. Attempts to open a better connection may
   * continue in the background.
   */
  async #firstConnection (peer: PeerId, signal: AbortSignal | undefined): Promise<Connection> {
    const { connections } = this.#components
    const { promise, resolve, reject } = Promise.withResolvers<Connection>()
    const stopListening = connections.listen('connect', (connected) => {
      const connection = connected.equals(peer) ? connections.to(peer) : undefined
      if (connection !== undefined) resolve(connection)
    })
    this.#reachOnce(peer).then(resolve, reject)
    return await raceSignal(promise, signal).finally(stopListening)
  }

  async #reachOnce (peer: PeerId): Promise<Connection> {
    const name = peer.toString()
    const reaching = this.#reaching.get(name) ?? this.#reach(peer).finally(() => {
      this.#reaching.delete(name)
    })
    this.#reaching.set(name, reaching)
    return await reaching
  }

  async #reach (peer: PeerId): Promise<Connection> {
    const { node, connections, clock } = this.#components
    const failures: unknown[] = []
    const relayed = (): Connection | undefined => this.#relayed(peer)
    const attempt = async (addresses: readonly Multiaddr[], time: number): Promise<Connection | undefined> => {
      if (addresses.length === 0) return undefined
      try {
        return await withTimeout(
          clock,
          time,
          this.#tasks,
          async ({ signal }) => await node.dial([...addresses], { force: node.getConnections(peer).length > 0, signal })
        )
      } catch (error) {
        failures.push(error)
        return undefined
      }
    }
    const addresses = await this.#routes(peer)
    const unrelayed = addresses.filter((address) => !isRelayed(address))
    const unlimited = (): Connection | undefined => {
      const connection = connections.to(peer)
      return connection?.limits === undefined ? connection : undefined
    }
    // Dial /dnsaddr addresses in a separate attempt, because libp2p fails the whole dial if one name does not resolve.
    const direct = await attempt(unrelayed.filter((address) => !isDnsaddr(address)), this.#timeout)
      ?? await attempt(unrelayed.filter(isDnsaddr), this.#timeout) ?? unlimited()
    if (direct !== undefined) return direct
    const webRtc = addresses.filter(isWebRtc)
    for (const time of webRtcAttempts) {
      const connection = await attempt(webRtc, time)
      if (connection?.limits === undefined && connection !== undefined) return connection
      const [found, fallback] = [unlimited(), relayed()]
      if (found !== undefined) return found
      // Stop if no relayed connection exists: no relay knows the peer, so further attempts would fail too.
      if (fallback === undefined || this.#tasks.signal.aborted) break
      // Start using the relayed connection while WebRTC is retried, because WebRTC never succeeds if both peers are
      // behind NAT.
      connections.useRelayed(fallback)
    }
    const last = relayed()
      ?? await attempt(
        addresses.filter((address) => isRelayed(address) && !isWebRtc(address)),
        longestDial(this.#timeout)
      )
      ?? await attempt(unrelayed.length > 0 ? [] : await this.#lookUp(peer), this.#timeout)
    if (last === undefined) {
      throw failures.length === 0 ? new Error('no known addresses') : new AggregateError(failures)
    }
    if (last.limits !== undefined) {
      connections.useRelayed(last)
      // Restart the attempts to replace this relayed connection with a direct one. Earlier attempts may have stopped,
      // because they end as soon as a direct connection opens, even if it closes again.
      this.#startUpgrade(last)
    }
    return last
  }

  /**
   * Looks up the peer's addresses in the cluster's DHT, if there is one. The cache is bypassed, because the DHT would
   * return a cached entry even if it has no addresses, and it refreshes entries only every five minutes.
   */
  async #lookUp (peer: PeerId): Promise<readonly Multiaddr[]> {
    try {
      const { node, clock } = this.#components
      const { multiaddrs } = await withTimeout(
        clock,
        this.#timeout,
        this.#tasks,
        async ({ signal }) => await node.peerRouting.findPeer(peer, { useCache: false, signal })
      )
      return multiaddrs.map((address) => withPeer(address, peer))
    } catch (error) {
      this.#components.log.debug('failed to look up the addresses of %s: %s', peer, errorText(error))
      return []
    }
  }

  /**
   * Returns the peer's known addresses, plus addresses through the connected relays. A browser tab can only be reached
   * through its relay.
   */
  async #routes (peer: PeerId): Promise<readonly Multiaddr[]> {
    const known = await this.addressBook(peer)
    const relays = (await this.#relays()).filter((relay) => peerOf(relay)?.equals(peer) !== true).slice(0, maxRelays)
    const through = relays.flatMap((relay) =>
      ['/p2p-circuit/webrtc', '/p2p-circuit'].map((route) => relay.encapsulate(`${route}/p2p/${peer.toString()}`))
    )
    return [...new Map([...known, ...through].map((address) => [address.toString(), address])).values()]
  }

  /** Returns the connected relays. With many neighbors, the result is cached, because a hub dials thousands of peers. */
  async #relays (): Promise<readonly Multiaddr[]> {
    const { connections, clock } = this.#components
    if (this.#found !== undefined && timeSince(clock, this.#found.at) < relaysLifetime) return await this.#found.relays
    const neighbors = connections.peers()
    const relays = this.#findRelays(neighbors)
    this.#found = neighbors.length > maxRelayCandidates ? { at: clock.now(), relays } : undefined
    return await relays
  }

  async #findRelays (neighbors: readonly PeerId[]): Promise<readonly Multiaddr[]> {
    const { node, connections } = this.#components
    // Trusted peers come first, because a member usually makes its reservation on the server through which it joined.
    const candidates = neighbors
      .toSorted((one, other) => Number(connections.isProtected(other)) - Number(connections.isProtected(one)))
    const relays: Multiaddr[] = []
    for (const relay of candidates.slice(0, maxRelayCandidates)) {
      const connection = connections.to(relay)
      if (connection === undefined || isRelayed(connection.remoteAddr)) continue
      const entry = await node.peerStore.get(relay).catch(() => undefined)
      if (entry?.protocols.includes(relayHop) === true) relays.push(withPeer(connection.remoteAddr, relay))
      // One of the relays may be the peer that is being dialed.
      if (relays.length > maxRelays) break
    }
    return relays
  }

  #startUpgrade (connection: Connection): void {
    // Ignore the rejection, which only means that the dialer has stopped. `#upgrade` logs failed dials itself.
    void this.#tasks.singleFlight(connection, async () => await this.#upgrade(connection).catch(() => {}))
  }

  /** Keeps trying to open a direct connection for as long as only this relayed or WebRTC connection exists. */
  async #upgrade (connection: Connection): Promise<void> {
    const { clock, connections, log } = this.#components
    const { remotePeer } = connection
    for (let attempts = 0;; attempts++) {
      const delay = attempts === 0 ? firstUpgrade : backoffTime(attempts, secondUpgrade, lastUpgrade)
      await clock.sleep(delay, this.#tasks)
      const best = connections.to(remotePeer)
      if (connection.status !== 'open' || (best !== undefined && isDirect(best))) return
      await this.#reachOnce(remotePeer).catch((error: unknown) => {
        log.debug('failed to open a direct connection to %s: %s', remotePeer, errorText(error))
      })
    }
  }
}
