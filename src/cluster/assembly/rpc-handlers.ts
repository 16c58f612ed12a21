/** Handlers for incoming RPC calls. Authorization happens before they run. */
import { mapInOrder } from '../../base/async/concurrently.ts'
import { InvalidValueError } from '../../base/errors.ts'
import { version } from '../../base/version.ts'
import type { BlockPutOptions } from '../../model/blocks/connector.ts'
import type { NodeWithMeta } from '../../network/rpc/methods.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import { repoGcHere } from '../ipfs/repo-gc.ts'
import { currentHeads } from '../members/known-changes.ts'
import { profileOf } from '../members/peer-profile.ts'
import type { PeersService } from '../members/peers.ts'
import { type RemovalComponents, removePeer } from '../members/remove-peer.ts'
import type { StatusService } from '../status/status.ts'
import type { Background } from '../tasks/background.ts'

/** The services that the RPC handlers call. */
export interface ServedComponents extends RemovalComponents {
  readonly background: Background
  readonly peers: PeersService
  readonly status: StatusService
}

/**
 * Returns the handlers for all RPC methods that other peers can call, including the methods that only trusted peers may
 * call.
 */
export function rpcHandlers (components: ServedComponents): RpcHandlers {
  const { context: { connector, consensus, monitor, tracker, lookup, options }, drains, peers, status } = components
  return {
    // The pinset of a tab does not speak for the cluster.
    ...options.lightPeer === undefined
      && { ...lookup.handlers, 'Replication.Heads': async () => await currentHeads({ consensus }) },
    'Cluster.ID': async (_, call) => await peers.id(call, true),
    'Cluster.IDStream': async function* (_, call) {
      yield await peers.id(call, true)
    },
    'Cluster.Version': async () => version,
    'Cluster.PeerAdd': async (peer, call) => await peers.add(peer, call),
    'Cluster.PeerRemove': async (peer, call) => {
      await removePeer(components, peer, call)
      return {}
    },
    'Cluster.Peers': (_, call) => peers.all(call),
    'Cluster.RecoverAllLocal': (_, call) => tracker.recoverAll(call),
    'Cluster.RecoverLocal': async (cid, call) => await status.recoverLocal(cid, call),
    'Cluster.RepoGCLocal': async function* (requests, call) {
      for await (const { force } of requests) {
        yield* repoGcHere(components.context, { signal: call.signal, force })
        return
      }
    },
    'PinTracker.Status': async (cid, call) => await tracker.status(cid, call),
    'PinTracker.StatusAll': async function* (filters, call) {
      yield* tracker.statusAll(await firstOf(filters) ?? 0, call)
    },
    'PinTracker.StatusMany': (cids, call) => mapInOrder(cids, async (cid) => await tracker.status(cid, call)),
    'PinTracker.Holds': async (cid, call) =>
      (await tracker.status(cid, call)).status === 'pinned'
      && await connector.checkStorage().then(() => true, () => false),
    'PinTracker.Retained': async function* () {
      for (const { cid } of tracker.retained()) yield cid
    },
    'PinTracker.Recover': async (cid, call) => await tracker.recover(cid, call),
    'PeerMonitor.IsDoubled': async (instance, { caller }) => {
      monitor.met(caller, instance)
      return monitor.doubled().some((peer) => peer.equals(caller))
    },
    'IPFSConnector.BlockStream': async function* (blocks, call) {
      yield* await putBlocks(components, blocks, call)
    },
    'IPFSConnector.RepoStat': async (_, call) => await connector.repoStat(call),
    'IPFSConnector.SwarmPeers': async (_, call) => await connector.swarmPeers(call),
    'Consensus.LogPin': async (pin, call) => {
      await consensus.log.put(pin, call)
      return {}
    },
    'Consensus.LogUnpin': async ({ cid }, call) => {
      await consensus.log.delete(cid, call)
      return {}
    },
    'Consensus.AddPeer': async (peer, call) => {
      await consensus.peerset.add(peer, call)
      return {}
    },
    'Consensus.RmPeer': async (peer, call) => {
      const remove = async (): Promise<void> => await consensus.peerset.remove(peer, call)
      // If a Go peer requests the removal, check first that no content would be lost. A pinswarm peer forwards a
      // removal only after it has made that check itself, or if the removal is forced.
      await (drains !== undefined && profileOf(monitor, call.caller).kind === 'go'
        ? drains.removeForGo(peer, remove)
        : remove())
      return {}
    }
  }
}

/** Stores blocks as they arrive. The response is empty and only signals success. */
async function putBlocks (
  { context: { connector }, background }: ServedComponents,
  blocks: AsyncIterable<NodeWithMeta>,
  options: BlockPutOptions
): Promise<readonly never[]> {
  let stored = false
  for await (const cid of connector.blockPutStream(blocks, options)) {
    stored = cid !== undefined
    background.trigger(1)
  }
  if (!stored) throw new InvalidValueError('blocks', 'the stream contains no blocks')
  return []
}

async function firstOf<T> (items: AsyncIterable<T>): Promise<T | undefined> {
  for await (const item of items) return item
  return undefined
}
