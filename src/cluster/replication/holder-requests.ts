/** Sends the status requests of the reconciler and the inventory to holders. */
import { CID } from 'multiformats/cid'
import { mapInOrder } from '../../async/concurrently.ts'
import { within } from '../../async/signals.ts'
import { type AbortOptions, errorText } from '../../component.ts'
import { formatGoTime } from '../../encoding/go/time.ts'
import { peerIdFromText } from '../../encoding/peer-ids.ts'
import type { PinInfo } from '../../pin/pin-info.ts'
import { matchesFilter, trackerStatusBits } from '../../pin/status.ts'
import type { HolderStatus, StatusRequests, StatusResponse } from '../../replication/host.ts'
import { responseTimeout } from '../../rpc/rpc.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'

const unfinishedBits = trackerStatusBits.pin_error | trackerStatusBits.pinning | trackerStatusBits.pin_queued
/** The maximum number of statuses that are read from one response. */
const maxStatuses = 100_000
/** Matches the errors of a full embedded store, of a full disk under kubo, and of an exhausted storage budget. */
const spaceError = /store is full|no space left|not enough space|disk quota exceeded|storage budget/i

const statusOf = ({ cid, allocations, created, status, error }: PinInfo): HolderStatus => ({
  cid: cid.toString(),
  allocations: allocations.map(String),
  // The pinset stores whole seconds.
  timestamp: formatGoTime(Math.floor(created / 1000) * 1000),
  status,
  outOfSpace: status === 'pin_error' && spaceError.test(error)
})

type Components = Pick<PeerContext, 'rpc' | 'monitor' | 'clock' | 'log'>

/** For the reconciler, a response that breaks off still counts, because a missing status confirms nothing. */
export const holderRequests = (components: Components): StatusRequests => requests(components, unfinishedBits, true)

/**
 * Returns the status requests for the inventory, which counts every copy that its holder does not list as missing.
 * The listing therefore includes content that IPFS has lost, and fails if it is incomplete or IPFS is down.
 */
export function inventoryRequests (components: Components): StatusRequests {
  const { unfinished } = requests(components, unfinishedBits | trackerStatusBits.unexpectedly_unpinned, false)
  const { statuses } = holderRequests(components)
  // A holder reports these statuses until it has received the pin.
  const isOnItsWay = ({ status }: HolderStatus): boolean => status === 'unpinned' || status === 'remote'
  return {
    unfinished,
    statuses: async (peer, cids, options) => {
      const response = await statuses(peer, cids, options)
      if (typeof response === 'string') return response
      return response.map((each) => isOnItsWay(each) ? { ...each, status: 'pin_queued' } : each)
    }
  }
}

/** Without `acceptsPartial`, an incomplete response counts as a refusal, which leaves the holder unverified. */
function requests ({ rpc, monitor, clock, log }: Components, filter: number, acceptsPartial: boolean): StatusRequests {
  const collect = async (
    peer: string,
    options: AbortOptions,
    request: (options: AbortOptions) => AsyncIterable<PinInfo>
  ): Promise<StatusResponse> => {
    const statuses: HolderStatus[] = []
    try {
      await within(clock, responseTimeout, options, async (limited) => {
        for await (const info of request(limited)) if (statuses.push(statusOf(info)) >= maxStatuses) break
      })
    } catch (error) {
      options.signal?.throwIfAborted()
      log.debug('status request to %s failed: %s', peer, errorText(error))
      if (statuses.length === 0) return isAuthorizationError(error) ? 'refused' : 'silent'
      if (!acceptsPartial) return 'refused'
    }
    return acceptsPartial || statuses.length < maxStatuses ? statuses : 'refused'
  }
  return {
    unfinished: async (peer, options) => {
      const response = await collect(
        peer,
        options,
        (limited) => rpc.stream(peerIdFromText(peer), 'PinTracker.StatusAll', [filter], limited)
      )
      return typeof response === 'string'
        ? response
        : response.filter(({ status }) => matchesFilter(status, filter))
    },
    statuses: async (peer, texts, options) =>
      await collect(peer, options, (limited) => {
        const [id, cids] = [peerIdFromText(peer), texts.map((text) => CID.parse(text))]
        // Go peers, whose pings have no instance ID, accept only one CID per call.
        return monitor.latestPing(id)?.instance === undefined
          ? mapInOrder(cids, async (cid) => await rpc.call(id, 'PinTracker.Status', cid, limited))
          : rpc.stream(id, 'PinTracker.StatusMany', cids, limited)
      })
  }
}
