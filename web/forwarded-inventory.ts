/** Gets the inventory from a server, because a tab does not survey the holders itself. */
import type { PeerId } from '@libp2p/interface'
import { ApiError } from '../src/api/errors.ts'
import type { InventorySource } from '../src/api/routes/inventory.ts'
import type { AbortOptions } from '../src/base/component.ts'
import type { ClusterPeer } from '../src/cluster/peer.ts'
import type { FileCheck, Inventory, InventoryFile } from '../src/features/repair/inventory/report.ts'
import { timedCall } from '../src/network/rpc/timed-call.ts'

export function forwardedInventory (peer: ClusterPeer): InventorySource {
  const { context } = peer
  /** The server that responded last. It is asked first, because versions are valid only on one server. */
  let source: PeerId | undefined
  const unavailable = (): ApiError =>
    new ApiError(503, 'no reachable pinswarm server shares its inventory with this tab')
  const lags = (id: PeerId): number => Number(context.monitor.latestPing(id)?.lag !== undefined)
  /** Sends a request to each trusted server in turn. Returns the first response, with the server that gave it. */
  async function ask (call: (id: PeerId) => Promise<string>, { signal }: AbortOptions): Promise<[unknown, PeerId]> {
    const servers = peer.members()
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
