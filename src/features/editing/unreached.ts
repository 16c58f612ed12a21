/** Sends the withdrawals to the servers that could make withdrawn content public, and reports those that lack them. */
import { backoffTime } from '../../base/async/backoff.ts'
import { within } from '../../base/async/signals.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import { isConnected, isOnline, onlineServers, profileOf } from '../../cluster/members/peer-profile.ts'
import { mayServe, type OtherServer } from '../../cluster/withdrawals/withdrawals.ts'

/** How long the other servers are awaited, in ms. */
const waitTime = 10_000
/** The maximum numbers of servers that are asked, and that are named. */
const maxServers = 16

export interface UnreachedServer {
  readonly name: string
  /** False if it has last reported no gateway, no node on the public network and no IPNS key. */
  readonly mayServe: boolean
  readonly hasJobs: boolean
}

/** Lists the other trusted servers. One that has just joined is online before it is a member. */
function otherServers ({ self, withdrawals, monitor, consensus: { trust } }: PeerContext): readonly OtherServer[] {
  const online = onlineServers(monitor).filter((id) => !id.equals(self) && trust.isTrusted(id)).map((id) => {
    const { peerName: name = '', traits } = monitor.latestPing(id) ?? {}
    return { id, name, traits }
  })
  const [pinged, unnamed] = [online.filter(({ name }) => name !== ''), online.filter(({ name }) => name === '')]
  return [
    ...new Map([...unnamed, ...withdrawals.servers(), ...pinged].map((each) => [each.id.toString(), each])).values()
  ]
}

/**
 * Lists the servers that have not stored the withdrawals. It waits only for those with a gateway or a job. A server before 0.8.0 takes none, so
 * it counts as reached once `isSharedOn` returns false for it. `isAlone` is true if no other server was reached.
 */
export async function unreachedServers (
  peer: PeerContext,
  abort: AbortOptions,
  isSharedOn?: (server: OtherServer['id'], abort: AbortOptions) => Promise<boolean>
): Promise<{ readonly servers: readonly UnreachedServer[], readonly isAlone: boolean }> {
  const { withdrawals, monitor, transport, clock, log } = peer
  const all = otherServers(peer)
  const reachable = all.filter(({ id }) => isConnected(transport, id) || isOnline(monitor, id))
  // Go IPFS Cluster has no gateway.
  const serves = (server: OtherServer): boolean => mayServe(server) && profileOf(monitor, server.id).kind !== 'go'
  const matters = (server: OtherServer): boolean => serves(server) || server.traits?.includes('jobs') === true
  async function reach ({ id }: OtherServer, limited: AbortOptions): Promise<void> {
    if (await withdrawals.offer(id, limited)) return
    for (let attempt = 1; await isSharedOn?.(id, limited) === true; attempt++) {
      await clock.sleep(backoffTime(attempt, 20, 500), limited)
    }
  }
  const reached = new Set(reachable.filter((server) => !matters(server)))
  await Promise.all(
    reachable.filter(matters).slice(0, maxServers).map(async (server) => {
      try {
        await within(clock, waitTime, abort, async (limited) => await reach(server, limited))
        reached.add(server)
      } catch (error) {
        abort.signal?.throwIfAborted()
        log.debug('%s has not confirmed a withdrawal: %s', server.id, errorText(error))
      }
    })
  )
  const servers = all.filter((server) => !reached.has(server)).map((server) => ({
    name: machineName(server.id, server.name),
    mayServe: serves(server),
    hasJobs: server.traits?.includes('jobs') === true
  }))
  const first = servers.toSorted((one, other) => Number(other.mayServe) - Number(one.mayServe)).slice(0, maxServers)
  return { servers: first, isAlone: reached.size === 0 }
}
