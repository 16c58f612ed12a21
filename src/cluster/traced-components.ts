/** Components of a peer whose work becomes spans, for peers that trace; others never make them. Names are Go's. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { Allocator } from '../allocator/allocator.ts'
import { LruMap } from '../collections/bounded-map.ts'
import { replacing } from '../collections/override-methods.ts'
import type { IpfsConnector } from '../ipfs/ipfs.ts'
import type { SpanOptions, TracePlace, Tracer } from '../observations/tracer.ts'
import { traced, tracedEach, tracedNow } from '../observations/tracer.ts'
import type { RpcCallName, RpcStreamName } from '../rpc/methods.ts'
import type { RpcClient } from '../rpc/rpc.ts'

/** Changes of the pinset that are remembered until the IPFS is asked for them. */
const maxRemembered = 10_000

/** Leads from a change of the pinset to what the IPFS is asked to do for it, which comes later and from a worker. */
export class ChangePlaces {
  readonly #tracer: Tracer
  readonly #places = new LruMap<string, TracePlace>(maxRemembered)

  constructor (tracer: Tracer) {
    this.#tracer = tracer
  }

  /** The change that is under way concerns this CID. */
  note (cid: CID): void {
    const place = this.#tracer.current()
    if (place === undefined && this.#places.size === 0) return
    const key = cid.toString()
    if (place === undefined) this.#places.delete(key)
    else this.#places.set(key, place)
  }

  take (cid: CID): readonly TracePlace[] {
    const key = cid.toString()
    const place = this.#places.get(key)
    this.#places.delete(key)
    return place === undefined ? [] : [place]
  }
}

/** What a peer that traces puts in place of its parts. */
export interface PeerTracing {
  readonly tracer: Tracer
  /** The change of the pinset that is under way concerns this CID. */
  readonly changed: (cid: CID) => void
  readonly connector: (connector: IpfsConnector) => IpfsConnector
  readonly rpc: (rpc: RpcClient) => RpcClient
  readonly allocator: (allocator: Allocator) => Allocator
}

export function peerTracing (tracer: Tracer): PeerTracing {
  const places = new ChangePlaces(tracer)
  return {
    tracer,
    changed: (cid) => {
      places.note(cid)
    },
    connector: (connector) => tracedConnector(connector, tracer, places),
    rpc: (rpc) => tracedRpc(rpc, tracer),
    allocator: (allocator) => tracedAllocator(allocator, tracer)
  }
}

const tracedAllocator = (allocator: Allocator, tracer: Tracer): Allocator => ({
  metricNames: allocator.metricNames,
  allocate: (request) =>
    tracedNow(tracer, 'cluster/allocate', {
      attributes: {
        'cluster.replication_factor_min': request.replicationFactorMin,
        'cluster.replication_factor_max': request.replicationFactorMax
      }
    }, () => allocator.allocate(request))
})

/** Calls to other peers. The wire has no room for where they belong: the callee begins a trace of its own. */
function tracedRpc (rpc: RpcClient, tracer: Tracer): RpcClient {
  const options = (peer: PeerId): SpanOptions => ({
    kind: 'client',
    attributes: { 'rpc.system': 'libp2p-gorpc', 'rpc.peer': peer.toString() }
  })
  return {
    call: async <M extends RpcCallName>(...[peer, method, argument, abort]: Parameters<typeof rpc.call<M>>) =>
      await traced(tracer, method, options(peer), async () => await rpc.call(peer, method, argument, abort)),
    stream: <M extends RpcStreamName>(...[peer, method, args, abort]: Parameters<typeof rpc.stream<M>>) =>
      tracedEach(tracer, method, options(peer), () => rpc.stream(peer, method, args, abort)),
    chunks: <M extends RpcStreamName>(...[peer, method, args, abort]: Parameters<typeof rpc.chunks<M>>) =>
      tracedEach(tracer, method, options(peer), () => rpc.chunks(peer, method, args, abort))
  }
}

/** Pins, unpins and blocks put; what is asked all the time is not told. */
export function tracedConnector (connector: IpfsConnector, tracer: Tracer, places: ChangePlaces): IpfsConnector {
  const { pinLocal } = connector
  return replacing(connector, {
    pin: async (pin, progress) => {
      await traced(tracer, 'ipfsconn/Pin', {
        kind: 'client',
        attributes: { 'ipfs.cid': pin.cid.toString() },
        causes: places.take(pin.cid)
      }, async () => {
        await connector.pin(pin, progress)
      })
    },
    pinLocal: pinLocal === undefined ? undefined : async (cids, abort) => {
      await traced(tracer, 'ipfsconn/PinLocal', {
        kind: 'client',
        attributes: { 'ipfs.pins': cids.length },
        causes: cids.flatMap((cid) => places.take(cid))
      }, async () => {
        await pinLocal.call(connector, cids, abort)
      })
    },
    unpin: async (cid, abort) => {
      await traced(tracer, 'ipfsconn/Unpin', {
        kind: 'client',
        attributes: { 'ipfs.cid': cid.toString() },
        causes: places.take(cid)
      }, async () => {
        await connector.unpin(cid, abort)
      })
    },
    blockPutStream: (blocks, abort) =>
      tracedEach(tracer, 'ipfsconn/BlockStream', { kind: 'client' }, () => connector.blockPutStream(blocks, abort))
  })
}
