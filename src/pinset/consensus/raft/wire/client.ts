/** Sends Raft requests to other members. */
import type { PeerId } from '@libp2p/interface'
import { onAbort } from '../../../../base/async/signals.ts'
import type { AbortOptions, Clock } from '../../../../base/component.ts'
import { decode, encode } from '../../../../base/encoding/msgpack/msgpack.ts'
import { peerIdOfText } from '../../../../base/encoding/parse-address.ts'
import type { RpcClient } from '../../../../network/rpc/rpc.ts'
import type { Transport } from '../../../../network/transport/transport.ts'
import type { Position, Request, Response, SnapshotRequest } from '../core/messages.ts'
import { isHeartbeat, origin } from '../core/messages.ts'
import type { SnapshotData } from '../storage.ts'
import { type Change, changesSchema, forwardProtocol, outcomeSchema } from './forward-frames.ts'
import { decodeResponse, encodeRequest, type Frame, raftProtocol } from './frames.ts'
import { RpcPipeline } from './pipeline.ts'

export class RaftClient {
  readonly #transport: Transport
  readonly #rpc: RpcClient
  readonly #self: string
  readonly #clock: Clock
  readonly #timeout: number
  readonly #pipelines = new Map<string, RpcPipeline>()

  constructor (transport: Transport, rpc: RpcClient, clock: Clock, networkTimeout: number) {
    this.#transport = transport
    this.#rpc = rpc
    this.#self = transport.peerId.toString()
    this.#clock = clock
    this.#timeout = networkTimeout
  }

  /**
   * Sends a request. Each kind of request uses its own stream, so that heartbeats never wait behind an append or a
   * snapshot.
   */
  async call (to: string, request: Exclude<Request, SnapshotRequest>, onProgress?: () => void): Promise<Response> {
    const pipeline = this.#pipeline(to, isHeartbeat(request) ? 'heartbeat' : request.kind, raftProtocol)
    return decodeResponse(await pipeline.call([encodeRequest(this.#self, request)], onProgress))
  }

  /**
   * Returns a member's term and last log index. These are read from the member's rejection of an append with term 0. A
   * pre-vote is sent first to check the member's term, because a Go peer that is still in term 0 would accept the
   * append and treat this peer as its leader.
   */
  async probe (to: string): Promise<Response> {
    const send = async (frame: Frame): Promise<Response> =>
      decodeResponse(
        await this.#pipeline(to, 'probe', raftProtocol).call([encodeRequest(this.#self, frame)])
      )
    const first = await send({ kind: 'pre-vote', term: 0, last: origin, isTransfer: false })
    return first.term === 0 ? first : await send({ kind: 'append', term: 0, previous: origin, entries: [], commit: 0 })
  }

  async install (
    to: string,
    request: SnapshotRequest,
    { size, chunks }: SnapshotData,
    options: AbortOptions,
    onProgress: () => void
  ): Promise<Response> {
    const frame = encodeRequest(this.#self, { ...request, size })
    const parts = async function* (): AsyncGenerator<Uint8Array> {
      yield frame
      yield* chunks
    }
    const pipeline = this.#open(to, raftProtocol)
    const removeListener = onAbort(options.signal, (reason) => pipeline.end(reason))
    try {
      return decodeResponse(await pipeline.call(parts(), onProgress))
    } finally {
      removeListener()
      pipeline.close()
    }
  }

  async forward (to: string, changes: readonly Change[]): Promise<Position | undefined> {
    const pipeline = this.#pipeline(to, 'forward', forwardProtocol)
    return decode(outcomeSchema, await pipeline.call([encode(changesSchema, changes)]))
  }

  /** Aborts all calls. */
  reset (): void {
    for (const pipeline of this.#pipelines.values()) pipeline.end(new Error('the peer is stopping'))
    this.#pipelines.clear()
  }

  #pipeline (to: string, purpose: string, protocol: string): RpcPipeline {
    const name = `${to} ${purpose}`
    const open = this.#pipelines.get(name)
    if (open?.hasEnded === false) return open
    for (const [key, { hasEnded }] of this.#pipelines) if (hasEnded) this.#pipelines.delete(key)
    const pipeline = this.#open(to, protocol, purpose === 'append')
    this.#pipelines.set(name, pipeline)
    return pipeline
  }

  #open (to: string, protocol: string, isForEntries = false): RpcPipeline {
    return new RpcPipeline(this.#clock, this.#timeout, async (options) => {
      const peer = peerIdOfText(to)
      if (isForEntries) await this.#requireStarted(peer, options)
      return await this.#transport.openStream(peer, protocol, options)
    })
  }

  /**
   * Rejects while a Go peer is starting. A Go peer accepts Raft messages before its RPC is ready, and crashes if it
   * applies an entry during that window. The window lasts several seconds if another peer is unreachable.
   */
  async #requireStarted (peer: PeerId, options: AbortOptions): Promise<void> {
    try {
      // Only pinswarm peers have this protocol.
      const stream = await this.#transport.openStream(peer, forwardProtocol, options)
      await stream.closeWrite(options)
    } catch (error) {
      if (!(error instanceof Error && error.name === 'UnsupportedProtocolError')) throw error
      await this.#rpc.call(peer, 'Cluster.Version', {}, options)
    }
  }
}

/** Returns true if a call failed because the remote peer does not support the protocol. */
export const isUnsupported = (error: unknown): boolean =>
  error instanceof Error && error.cause instanceof Error && error.cause.name === 'UnsupportedProtocolError'
