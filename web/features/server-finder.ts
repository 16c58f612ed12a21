/** Finds the servers to which a tab can forward a call, and explains why if there is none. */
import type { PeerId } from '@libp2p/interface'
import { ApiError } from '../../src/api/errors.ts'
import { Backoff } from '../../src/base/async/backoff.ts'
import { within } from '../../src/base/async/signals.ts'
import { type AbortOptions, errorText } from '../../src/base/component.ts'
import { CodedError, errorCodeOf } from '../../src/base/error-codes.ts'
import { FollowerModeError } from '../../src/base/errors.ts'
import { isAuthorizationError } from '../../src/cluster/errors.ts'
import { onlinePeers } from '../../src/cluster/members/peer-profile.ts'
import { rankedServers, sortedById } from '../../src/cluster/members/server-choice.ts'
import type { ClusterPeer } from '../../src/cluster/peer.ts'

/** A feature that a tab uses through a server. */
export interface Forwarded<Reply> {
  /** What the tab needs the server for, such as `change names`. */
  readonly action: string
  /** Asks a server whether it can serve the feature now. Rejects if it cannot. */
  readonly probe: (server: PeerId, options: AbortOptions) => Promise<Reply>
}

export interface Found<Reply> {
  readonly server: PeerId
  readonly reply: Reply
}

/** Chooses among usable servers by their replies to the probe. */
export interface Preference<Reply> {
  readonly isBetter: (reply: Reply, best: Reply) => boolean
  /** Returns true to end the search, after `tried` servers. */
  readonly isEnough: (best: Reply, tried: number) => boolean
}

/** The time in ms after which the next server is probed too. A frozen server stays connected for half a minute. */
const patience = 2000

/**
 * Tries the servers in the order of their peer IDs. All tabs thus use the same server, which orders their changes. A
 * server that has failed recently is tried last, so that it does not delay every call.
 */
export class ServerFinder<Reply> {
  readonly #tab: ClusterPeer
  readonly #feature: Forwarded<Reply>
  readonly #backoff: Backoff

  constructor (tab: ClusterPeer, feature: Forwarded<Reply>) {
    this.#tab = tab
    this.#feature = feature
    this.#backoff = new Backoff(tab.context.clock, 5000, 300_000)
  }

  /** Returns the first usable server or, with a `preference`, the best one. `query` replaces the feature's probe. */
  async find (
    { signal }: AbortOptions,
    preference?: Preference<Reply>,
    query = this.#feature.probe
  ): Promise<Found<Reply>> {
    const failures: unknown[] = []
    const pending = new Set<Promise<void>>()
    let best: Found<Reply> | undefined
    const isFound = (): boolean => best !== undefined
    const probe = async (server: PeerId): Promise<void> => {
      try {
        const reply = await query(server, { signal })
        this.#backoff.succeeded(server.toString())
        if (best === undefined || preference?.isBetter(reply, best.reply) === true) best = { server, reply }
      } catch (error) {
        if (signal?.aborted !== true) this.#postpone(server)
        failures.push(error)
      }
    }
    for (const [tried, server] of this.#candidates().entries()) {
      if (best !== undefined && preference?.isEnough(best.reply, tried) !== false) break
      const probing: Promise<void> = probe(server).finally(() => pending.delete(probing))
      pending.add(probing)
      await within(this.#tab.context.clock, patience, { signal }, async () => {
        await Promise.race(pending)
        while (pending.has(probing) && !isFound()) await Promise.race(pending)
      }).catch(() => {
        signal?.throwIfAborted()
        this.#postpone(server)
      })
    }
    while (!isFound() && pending.size > 0) await Promise.race(pending)
    signal?.throwIfAborted()
    return best ?? this.#fail(failures)
  }

  #postpone (server: PeerId): void {
    if (!this.#backoff.isWaiting(server.toString())) this.#backoff.failed(server.toString())
  }

  #candidates (): readonly PeerId[] {
    const { options, transport, monitor, consensus: { trust } } = this.#tab.context
    if (options.followerMode) throw new FollowerModeError()
    if (this.#tab.connection() === 'revoked') trust.policy?.requireMember()
    if (this.#tab.connection() === 'offline') return []
    // Include the connected peers, because a tab that has just connected has no pings yet to show who is online.
    const peers = sortedById([...transport.connectedPeers(), ...onlinePeers(monitor)])
    return rankedServers(this.#tab.context, peers, [(server) => !this.#backoff.isWaiting(server.toString())])
  }

  /** Throws an error that explains why no server can be used. `failures` has the error of each server that was tried. */
  #fail (failures: readonly unknown[]): never {
    const { self, consensus: { trust } } = this.#tab.context
    const { action } = this.#feature
    const forbidden = failures.find((error) => errorCodeOf(error) === 'forbidden')
    if (forbidden !== undefined) throw new CodedError(errorText(forbidden), { errorCode: 'untrusted_peer' })
    if (failures.some(isAuthorizationError)) {
      trust.policy?.requireMember()
      throw new CodedError(
        `this tab is not trusted, so it cannot ${action}. Add ${self.toString()} to consensus.crdt.trusted_peers on the servers`,
        { errorCode: 'untrusted_peer' }
      )
    }
    const cause = failures.find((error) => errorCodeOf(error) !== 'unknown_method')
    if (cause === undefined && failures.length > 0) {
      throw new ApiError(
        501,
        `the reachable servers run Go IPFS Cluster, or a pinswarm that is too old to let a tab ${action}. Upgrade one`,
        { errorCode: 'unknown_method' }
      )
    }
    const reason = cause === undefined
      ? 'it is offline, or reaches only other tabs. Check that this device is online, that a server is running, and that the tab has not been revoked'
      : `none is ready: ${errorText(cause)}. Try again later`
    throw new ApiError(503, `this tab needs a server to ${action}, but ${reason}`, { errorCode: 'peer_unreachable' })
  }
}
