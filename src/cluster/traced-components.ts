/**
 * Wrappers that record spans for a peer's components, created only if tracing is enabled. Span names match the Go
 * implementation.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { LruMap } from '../base/collections/bounded-map.ts'
import { replacing } from '../base/collections/override-methods.ts'
import type { SpanOptions, TracePlace, Tracer } from '../base/observations/tracer.ts'
import { traced, tracedEach, tracedNow } from '../base/observations/tracer.ts'
import type { IpfsConnector } from '../model/blocks/connector.ts'
import type { RpcCallName, RpcStreamName } from '../network/rpc/methods.ts'
import type { RpcClient } from '../network/rpc/rpc.ts'
import type { Allocator } from './allocator/allocator.ts'

/**
 * Maximum number of trace contexts to keep. The trace context of a pinset change is kept until the resulting IPFS
 * request is made.
 */
const maxRemembered = 10_000

/** Links a pinset change to the IPFS request that a worker later makes for it. */
export class ChangeContexts {
  readonly #tracer: Tracer
  readonly #contexts = new LruMap<string, TracePlace>(maxRemembered)

  constructor (tracer: Tracer) {
    this.#tracer = tracer
  }

  /** Records the current span as the cause of the next IPFS request for this CID. */
  note (cid: CID): void {
    const span = this.#tracer.current()
    if (span === undefined && this.#contexts.size === 0) return
    const key = cid.toString()
    if (span === undefined) this.#contexts.delete(key)
    else this.#contexts.set(key, span)
  }

  take (cid: CID): readonly TracePlace[] {
    const key = cid.toString()
    const span = this.#contexts.get(key)
    this.#contexts.delete(key)
    return span === undefined ? [] : [span]
  }
}

/** The wrappers that a peer with tracing applies to its components. */
export interface PeerTracing {
  readonly tracer: Tracer
  /** Called when a CID's pin changes, so that the resulting IPFS request is linked to the current span. */
  readonly changed: (cid: CID) => void
  readonly connector: (connector: IpfsConnector) => IpfsConnector
  readonly rpc: (rpc: RpcClient) => RpcClient
  readonly allocator: (allocator: Allocator) => Allocator
}

export function peerTracing (tracer: Tracer): PeerTracing {
  const contexts = new ChangeContexts(tracer)
  return {
    tracer,
    changed: (cid) => {
      contexts.note(cid)
    },
    connector: (connector) => tracedConnector(connector, tracer, contexts),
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

/** Traces calls to other peers. The wire format cannot carry a trace context, so the callee starts its own trace. */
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

/** Traces pins, unpins and block puts. Frequent polling requests are not traced. */
export function tracedConnector (connector: IpfsConnector, tracer: Tracer, contexts: ChangeContexts): IpfsConnector {
  const { pinLocal } = connector
  return replacing(connector, {
    pin: async (pin, progress) => {
      await traced(tracer, 'ipfsconn/Pin', {
        kind: 'client',
        attributes: { 'ipfs.cid': pin.cid.toString() },
        causes: contexts.take(pin.cid)
      }, async () => {
        await connector.pin(pin, progress)
      })
    },
    pinLocal: pinLocal === undefined ? undefined : async (cids, abort) => {
      await traced(tracer, 'ipfsconn/PinLocal', {
        kind: 'client',
        attributes: { 'ipfs.pins': cids.length },
        causes: cids.flatMap((cid) => contexts.take(cid))
      }, async () => {
        await pinLocal.call(connector, cids, abort)
      })
    },
    unpin: async (cid, abort) => {
      await traced(tracer, 'ipfsconn/Unpin', {
        kind: 'client',
        attributes: { 'ipfs.cid': cid.toString() },
        causes: contexts.take(cid)
      }, async () => {
        await connector.unpin(cid, abort)
      })
    },
    blockPutStream: (blocks, abort) =>
      tracedEach(tracer, 'ipfsconn/BlockStream', { kind: 'client' }, () => connector.blockPutStream(blocks, abort))
  })
}
