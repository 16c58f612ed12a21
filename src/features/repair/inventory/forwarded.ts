/**
 * Gets the inventory from another server. A tab does not survey the holders itself, and in a large cluster only hubs do.
 */
import type { PeerId } from '@libp2p/interface'
import { type AbortOptions, errorText } from '../../../base/component.ts'
import { errorCodeOf } from '../../../base/error-codes.ts'
import { limitedLog } from '../../../base/observations/rate-limited-log.ts'
import type { PeerContext } from '../../../cluster/components.ts'
import { isAuthorizationError } from '../../../cluster/errors.ts'
import { rankedServers } from '../../../cluster/members/server-choice.ts'
import type { Member } from '../../../cluster/types.ts'
import { timedCall } from '../../../network/rpc/timed-call.ts'
import type { FileCheck, Inventory, InventoryFile, InventorySource } from './report.ts'

/** Returns true if a server is offline, lacks the method or does not trust this peer. None of these is a fault. */
const isExpected = (error: unknown): boolean =>
  isAuthorizationError(error) || ['peer_unreachable', 'timeout', 'unknown_method'].includes(errorCodeOf(error) ?? '')

/** `unavailable` creates the error for a request to which no server responds. */
export function forwardedInventory (
  context: Pick<PeerContext, 'self' | 'consensus' | 'monitor' | 'scale' | 'rpc' | 'clock' | 'log'>,
  members: () => readonly Member[],
  unavailable: () => Error
): InventorySource {
  /** The server that responded last. It is asked first, because versions are valid only on one server. */
  let source: PeerId | undefined
  const log = limitedLog(context.log, context.clock.now, { perSecond: 1 / 60, burst: 3 })
  /** Sends a request to each server in turn. Returns the first response, with the server that gave it. */
  async function ask (call: (id: PeerId) => Promise<string>, { signal }: AbortOptions): Promise<[unknown, PeerId]> {
    const { monitor, scale: { isLarge, mainHubs } } = context
    const online = members().flatMap(({ id, state }) => state === 'present' ? id : [])
      .filter((id) => !isLarge || mainHubs.some((hub) => hub.equals(id)))
    const isCurrent = (id: PeerId): boolean => monitor.latestPing(id)?.lag === undefined
    for (const id of rankedServers(context, online, [isCurrent, (id) => id.equals(source)])) {
      try {
        return [JSON.parse(await call(id)), id]
      } catch (error) {
        signal?.throwIfAborted()
        if (!isExpected(error)) log.warn(`failed to get the inventory from ${id.toString()}:`, errorText(error))
      }
    }
    throw unavailable()
  }
  return {
    summary: async (options) => {
      const [inventory, id] = await ask((id) => timedCall(context, id, 'Replication.Inventory', {}, options), options)
      source = id
      return inventory as Inventory
    },
    check: async ({ cids }, options) => {
      const [check] = await ask((id) => timedCall(context, id, 'Replication.Check', cids, options), options)
      return check as FileCheck
    },
    files: async function* (since, { signal }) {
      if (source === undefined) throw unavailable()
      for await (const line of context.rpc.stream(source, 'Replication.Files', [String(since)], { signal })) {
        yield JSON.parse(line) as InventoryFile
      }
    }
  }
}
