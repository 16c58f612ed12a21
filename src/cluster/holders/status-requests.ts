/** Requests the statuses of many pins at once, for the health assessment and the reconciler. */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { mapInOrder } from '../../base/async/concurrently.ts'
import { within } from '../../base/async/signals.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import { formatGoTime } from '../../base/encoding/go/time.ts'
import { peerIdFromText } from '../../base/encoding/peer-ids.ts'
import { codeOfStatus } from '../../base/foreign-errors.ts'
import type { PinInfo } from '../../model/pin/pin-info.ts'
import { matchesFilter, trackerStatusBits as bits } from '../../model/pin/status.ts'
import { responseTimeout } from '../../network/rpc/rpc.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'
import { profileOf } from '../members/peer-profile.ts'
import type { HolderStatus, StatusRequests, StatusResponse } from './holder-status.ts'

type Components = Pick<PeerContext, 'rpc' | 'monitor' | 'consensus' | 'clock' | 'log'>

/** The maximum number of statuses that are read from one response. */
const maxStatuses = 100_000
/**
 * The maximum number of pins in the pinset for which status requests include `unexpectedly_unpinned`. To report that
 * status, the holder must compare the whole pinset with the pins of its IPFS node. In a larger pinset, the holder's
 * periodic recovery finds the missing pins instead, and queues them.
 */
const maxCompared = 20_000

/**
 * Returns true if a peer has skipped a pin with replication factor -1 because of its storage budget. The peer reports
 * such a pin as `remote`.
 */
const isSkipped = ({ status, allocations }: PinInfo): boolean => status === 'remote' && allocations.length === 0

/** Yields a peer's status of each CID, in order. Go peers take one CID per call. */
export const requestStatuses = (
  { rpc, monitor }: Pick<Components, 'rpc' | 'monitor'>,
  peer: PeerId,
  cids: readonly CID[],
  options: AbortOptions
): AsyncIterable<PinInfo> =>
  profileOf(monitor, peer).hasExtensions
    ? rpc.stream(peer, 'PinTracker.StatusMany', cids, options)
    : mapInOrder(cids, async (cid) => await rpc.call(peer, 'PinTracker.Status', cid, options))

export function statusRequests ({ rpc, monitor, consensus, clock, log }: Components): StatusRequests {
  const statusOf = (info: PinInfo, peer: PeerId): HolderStatus => {
    const { cid, allocations, created, status, timestamp, blocks } = info
    // If the peer reports no block count, use the age of the attempt as its progress. The attempt then always appears
    // to advance, which is safe because `pin_timeout` ends an attempt that has stalled.
    const progress = profileOf(monitor, peer).verifies ? blocks : clock.now() - timestamp
    return {
      cid: cid.toString(),
      allocations: allocations.map(String),
      // The pinset stores whole seconds.
      timestamp: formatGoTime(Math.floor(created / 1000) * 1000),
      status,
      outOfSpace: status === 'pin_error' ? codeOfStatus(info) === 'out_of_space' : isSkipped(info),
      progress: status === 'pinning' ? progress : undefined
    }
  }
  const collect = async (
    id: string,
    options: AbortOptions,
    request: (peer: PeerId, options: AbortOptions) => AsyncIterable<PinInfo>
  ): Promise<StatusResponse> => {
    const statuses: HolderStatus[] = []
    try {
      const peer = peerIdFromText(id)
      await within(clock, responseTimeout, options, async (limited) => {
        for await (const info of request(peer, limited)) if (statuses.push(statusOf(info, peer)) >= maxStatuses) break
      })
      if (statuses.length < maxStatuses) return statuses
    } catch (error) {
      options.signal?.throwIfAborted()
      log.debug('status request to %s failed: %s', id, errorText(error))
      if (statuses.length === 0) return isAuthorizationError(error) ? 'refused' : 'silent'
    }
    return Object.assign(statuses, { isPartial: true })
  }
  const list = async (
    id: string,
    options: AbortOptions,
    withSkipped: boolean,
    withPinned = false
  ): Promise<StatusResponse> =>
    await collect(id, options, async function* (peer, limited) {
      const isCompared = consensus.log.pinset.count() <= maxCompared
      const filter = bits.pin_error | bits.pinning | bits.pin_queued | (isCompared ? bits.unexpectedly_unpinned : 0)
        | (withPinned ? bits.pinned : 0)
      // Call `RepoStat` to test that the peer's IPFS node works. The ping of a Go peer or an earlier release does not
      // report that.
      if (!isCompared && !profileOf(monitor, peer).verifies) {
        await rpc.call(peer, 'IPFSConnector.RepoStat', {}, limited)
      }
      const infos = rpc.stream(peer, 'PinTracker.StatusAll', [filter | (withSkipped ? bits.remote : 0)], limited)
      // In a status listing, a Go peer wrongly reports direct pins, such as a list of shards, as
      // `unexpectedly_unpinned`. Its status for a single CID is correct, so query those pins again one by one.
      const mayBeGo = !profileOf(monitor, peer).hasExtensions
      const doubtful: CID[] = []
      for await (const info of infos) {
        const isDoubtful = mayBeGo && info.status === 'unexpectedly_unpinned'
          && (await consensus.log.pinset.get(info.cid, limited))?.maxDepth === 0
        if (isDoubtful) doubtful.push(info.cid)
        else if (matchesFilter(info.status, filter) || isSkipped(info)) yield info
      }
      if (doubtful.length === 0) return
      for await (const info of requestStatuses({ rpc, monitor }, peer, doubtful, limited)) {
        if (matchesFilter(info.status, filter)) yield info
      }
    })
  /**
   * Lists the unfinished pins of a holder whose pinset is out of date. The holder cannot report pins that it has not
   * heard of yet. Therefore, a pin also counts as unfinished if the holder should store it but omits it from the
   * response.
   */
  const listLagging = async (id: string, options: AbortOptions, withSkipped: boolean): Promise<StatusResponse> => {
    const isCompared = consensus.log.pinset.count() <= maxCompared
    const response = await list(id, options, withSkipped, isCompared)
    if (typeof response === 'string') return response
    const statuses = response.filter(({ status }) => status !== 'pinned')
    if (!isCompared || response.isPartial === true) return Object.assign(statuses, { isPartial: true })
    const listed = new Set(response.map(({ cid }) => cid))
    const holdsAll = withSkipped || monitor.latestPing(peerIdFromText(id))?.partial !== true
    for await (const pins of consensus.log.pinset.listed(options)) {
      for (const { cid, type, allocations, timestamp, replication_factor_min: min } of pins) {
        if (listed.has(cid) || type === 'meta-pin' || !(min < 0 ? holdsAll : allocations?.includes(id) === true)) {
          continue
        }
        statuses.push({ cid, allocations, timestamp, status: 'unpinned', outOfSpace: false })
      }
    }
    return statuses
  }
  return {
    unfinished: async (id, options, withSkipped = false) =>
      await (monitor.latestPing(peerIdFromText(id))?.lag === undefined ? list : listLagging)(id, options, withSkipped),
    statuses: async (id, texts, options) =>
      await collect(
        id,
        options,
        (peer, limited) => requestStatuses({ rpc, monitor }, peer, texts.map((text) => CID.parse(text)), limited)
      )
  }
}
