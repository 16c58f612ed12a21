/** Selects the server through which a tab changes names. */
import type { PeerId } from '@libp2p/interface'
import { ApiError } from '../../../src/api/errors.ts'
import { Backoff } from '../../../src/base/async/backoff.ts'
import { type AbortOptions, errorText } from '../../../src/base/component.ts'
import { CodedError, errorCodeOf } from '../../../src/base/error-codes.ts'
import { FollowerModeError } from '../../../src/base/errors.ts'
import { isAuthorizationError } from '../../../src/cluster/errors.ts'
import { isTab, onlinePeers } from '../../../src/cluster/members/peer-profile.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import { timedCall } from '../../../src/network/rpc/timed-call.ts'

/** Returns an error that explains why no server can be used. `failures` has the error of each server that was tried. */
function noServer (self: PeerId, failures: readonly unknown[]): Error {
  if (failures.some(isAuthorizationError)) {
    return new CodedError(
      `this tab is not trusted, so it cannot change names. Add ${self.toString()} to consensus.crdt.trusted_peers on the servers`,
      { errorCode: 'untrusted_peer' }
    )
  }
  const cause = failures.find((error) => errorCodeOf(error) !== 'unknown_method')
  if (cause === undefined && failures.length > 0) {
    return new ApiError(501, 'the reachable servers run Go IPFS Cluster or a pinswarm without names. Upgrade one', {
      errorCode: 'unknown_method'
    })
  }
  const reason = cause === undefined ? 'this tab is offline, or connected only to other tabs' : errorText(cause)
  return new ApiError(503, `changing a name needs a server: ${reason}. Try again later`, {
    errorCode: 'peer_unreachable'
  })
}

/**
 * Returns a function that finds the usable server with the lowest peer ID. All tabs thus use the same server, which
 * orders their updates. A server that has failed recently is tried last, so that it does not delay every change.
 */
export function nameServer (tab: ClusterPeer): (options: AbortOptions) => Promise<PeerId> {
  const { context } = tab
  const { self, options, transport, monitor, consensus: { trust }, clock } = context
  const backoff = new Backoff(clock, 5000, 300_000)
  return async ({ signal }) => {
    if (options.followerMode) throw new FollowerModeError()
    if (tab.connection() === 'revoked') trust.policy?.requireMember()
    if (tab.connection() === 'offline') throw noServer(self, [])
    // Include the connected peers, because a tab that has just connected has no pings yet to show who is online.
    const servers = [...transport.connectedPeers(), ...onlinePeers(monitor)]
      .filter((peer) => !peer.equals(self) && trust.isTrusted(peer) && !isTab(monitor, peer))
    const ordered = [...new Map(servers.map((peer) => [peer.toString(), peer]))].sort(([one], [other]) =>
      Number(backoff.isWaiting(one)) - Number(backoff.isWaiting(other)) || (one < other ? -1 : 1)
    )
    const failures: unknown[] = []
    for (const [id, peer] of ordered) {
      try {
        await timedCall(context, peer, 'Names.Ready', {}, { signal })
        backoff.succeeded(id)
        return peer
      } catch (error) {
        signal?.throwIfAborted()
        if (!backoff.isWaiting(id)) backoff.failed(id)
        failures.push(error)
      }
    }
    throw noServer(self, failures)
  }
}
