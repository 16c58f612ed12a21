/**
 * Gets the inventory from another server. A tab does not survey the holders itself, and in a large cluster only hubs do.
 */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions } from '../../../base/component.ts'
import type { PeerContext } from '../../../cluster/components.ts'
import type { Member } from '../../../cluster/types.ts'
import { timedCall } from '../../../network/rpc/timed-call.ts'
import type { FileCheck, Inventory, InventoryFile, InventorySource } from './report.ts'

/** `unavailable` creates the error for a request to which no server responds. */
export function forwardedInventory (
  context: Pick<PeerContext, 'consensus' | 'monitor' | 'scale' | 'rpc' | 'clock'>,
  members: () => readonly Member[],
  unavailable: () => Error
): InventorySource {
  /** The server that responded last. It is asked first, because versions are valid only on one server. */
  let source: PeerId | undefined
  const lags = (id: PeerId): number => Number(context.monitor.latestPing(id)?.lag !== undefined)
  /** Sends a request to each trusted server in turn. Returns the first response, with the server that gave it. */
  async function ask (call: (id: PeerId) => Promise<string>, { signal }: AbortOptions): Promise<[unknown, PeerId]> {
    const { isLarge, mainHubs } = context.scale
    const servers = members()
      .filter(({ id }) => !isLarge || mainHubs.some((hub) => hub.equals(id)))
      .filter(({ id, kind, state }) => kind !== 'tab' && state === 'present' && context.consensus.trust.isTrusted(id))
      .sort((one, other) =>
        lags(one.id) - lags(other.id) || Number(other.id.equals(source)) - Number(one.id.equals(source))
      )
    for (const { id } of servers) {
      try {
        return [JSON.parse(await call(id)), id]
      } catch {
        signal?.throwIfAborted()
      }
    }
    throw unavailable()
  }
  return {
    summary: async ({ signal }) => {
      const [inventory, id] = await ask(
        async (id) => await timedCall(context, id, 'Replication.Inventory', {}, { signal }),
        { signal }
      )
      source = id
      return inventory as Inventory
    },
    check: async ({ cids }, { signal }) => {
      const [check] = await ask(async (id) => await timedCall(context, id, 'Replication.Check', cids, { signal }), {
        signal
      })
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
