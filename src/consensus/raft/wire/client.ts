/** Sends the frames of Raft to other members. */
import { onAbort } from '../../../async/signals.ts'
import type { AbortOptions, Clock } from '../../../component.ts'
import { decode, encode } from '../../../encoding/msgpack/msgpack.ts'
import { peerIdOfText } from '../../../encoding/parse-address.ts'
import type { Transport } from '../../../transport/transport.ts'
import type { Position, Request, Response, SnapshotRequest } from '../core/messages.ts'
import { isHeartbeat, origin } from '../core/messages.ts'
import type { SnapshotData } from '../storage.ts'
import { type Change, changesSchema, forwardProtocol, outcomeSchema } from './forward-frames.ts'
import { decodeResponse, encodeRequest, type Frame, raftProtocol } from './frames.ts'
import { Lane } from './pipeline.ts'

export class RaftClient {
  readonly #transport: Transport
  readonly #self: string
  readonly #clock: Clock
  readonly #timeout: number
  readonly #lanes = new Map<string, Lane>()

  constructor (transport: Transport, clock: Clock, networkTimeout: number) {
    this.#transport = transport
    this.#self = transport.peerId.toString()
    this.#clock = clock
    this.#timeout = networkTimeout
  }

  /** Each kind of request has a stream of its own, so that no heartbeat waits for a disk or a snapshot. */
  async call (to: string, request: Exclude<Request, SnapshotRequest>, onProgress?: () => void): Promise<Response> {
    const lane = this.#lane(to, isHeartbeat(request) ? 'heartbeat' : request.kind, raftProtocol)
    return decodeResponse(await lane.call([encodeRequest(this.#self, request)], onProgress))
  }

  /**
   * Term and last index of a member. Go's and ours tell them when they reject an append of term 0. A Go peer that is in
   * term 0 itself would take the sender for its leader, so a pre-vote asks for the term first.
   */
  async probe (to: string): Promise<Response> {
    const ask = async (frame: Frame): Promise<Response> =>
      decodeResponse(
        await this.#lane(to, 'probe', raftProtocol).call([encodeRequest(this.#self, frame)])
      )
    const first = await ask({ kind: 'pre-vote', term: 0, last: origin, isTransfer: false })
    return first.term === 0 ? first : await ask({ kind: 'append', term: 0, previous: origin, entries: [], commit: 0 })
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
    const lane = this.#open(to, raftProtocol)
    const leave = onAbort(options.signal, (reason) => lane.end(reason))
    try {
      return decodeResponse(await lane.call(parts(), onProgress))
    } finally {
      leave()
      lane.close()
    }
  }

  async forward (to: string, changes: readonly Change[]): Promise<Position | undefined> {
    const lane = this.#lane(to, 'forward', forwardProtocol)
    return decode(outcomeSchema, await lane.call([encode(changesSchema, changes)]))
  }

  /** Ends all calls. */
  reset (): void {
    for (const lane of this.#lanes.values()) lane.end(new Error('the peer stops'))
    this.#lanes.clear()
  }

  #lane (to: string, purpose: string, protocol: string): Lane {
    const name = `${to} ${purpose}`
    const open = this.#lanes.get(name)
    if (open?.hasEnded === false) return open
    for (const [key, { hasEnded }] of this.#lanes) if (hasEnded) this.#lanes.delete(key)
    const lane = this.#open(to, protocol)
    this.#lanes.set(name, lane)
    return lane
  }

  #open (to: string, protocol: string): Lane {
    return new Lane(
      this.#clock,
      this.#timeout,
      async (options) => await this.#transport.openStream(peerIdOfText(to), protocol, options)
    )
  }
}

/** Whether a call has failed because the other peer does not speak its protocol. */
export const isUnspoken = (error: unknown): boolean =>
  error instanceof Error && error.cause instanceof Error && error.cause.name === 'UnsupportedProtocolError'
