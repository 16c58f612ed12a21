/** Receives Raft requests from other members. */
import type { Startable } from '../../../../base/component.ts'
import { decode, encode } from '../../../../base/encoding/msgpack/msgpack.ts'
import { ValueReader } from '../../../../base/encoding/msgpack/value-reader.ts'
import { DecodeError } from '../../../../base/errors.ts'
import type { ByteStream, Transport } from '../../../../network/transport/transport.ts'
import type { Position, Request, Response, SnapshotRequest } from '../core/messages.ts'
import { type Change, changesSchema, forwardProtocol, outcomeSchema } from './forward-frames.ts'
import { decodeRequest, encodeResponse, kindOf, maxFrameBytes, raftProtocol } from './frames.ts'
import { type CallReader, servePipeline } from './pipeline.ts'

export interface RaftHandlers {
  readonly request: (from: string, request: Request) => Promise<Response>
  /**
   * Receives the data of a snapshot. It must read all chunks or reject. The `request` handler is then called with the
   * snapshot request.
   */
  readonly snapshot: (from: string, request: SnapshotRequest, chunks: AsyncIterable<Uint8Array>) => Promise<void>
  /** Called when another part of a long append or a snapshot has arrived. */
  readonly progress: (from: string) => void
  readonly forwarded: (changes: readonly Change[]) => Promise<Position | undefined>
}

export function raftServer (transport: Transport, handlers: RaftHandlers): Startable {
  const self = transport.peerId.toString()
  const streams = new Set<ByteStream>()
  let held = 0
  const onHeld = (bytes: number): void => {
    held += bytes
    if (bytes > 0 && held > 2 * maxFrameBytes) throw new DecodeError('raft: incomplete frames exceed the buffer limit')
  }
  const serve = (stream: ByteStream, next: CallReader): void => {
    streams.add(stream)
    void servePipeline(stream, new ValueReader(stream.source, onHeld), next).finally(() => streams.delete(stream))
  }
  const requestsOf = (from: string): CallReader => async (reader) => {
    const type = await reader.next(1)
    if (type === undefined) return undefined
    const kind = kindOf(type[0])
    const progress = (): void => handlers.progress(from)
    let chunks = 0
    const body = await reader.next(maxFrameBytes, () => {
      if (kind === 'append' && ++chunks > 1) progress()
    })
    const frame = decodeRequest(kind, body ?? new Uint8Array(0))
    if (frame.kind === 'snapshot') await handlers.snapshot(from, frame, rawBytes(reader, frame.size, progress))
    return { response: handlers.request(from, frame).then((response) => encodeResponse(self, frame.kind, response)) }
  }
  const forwarded: CallReader = async (reader) => {
    const body = await reader.next(maxFrameBytes)
    return body && { response: handlers.forwarded(decode(changesSchema, body)).then((at) => encode(outcomeSchema, at)) }
  }
  return {
    start: async () => {
      await transport.handle(raftProtocol, (stream) => serve(stream, requestsOf(stream.remotePeer.toString())))
      await transport.handle(forwardProtocol, (stream) => serve(stream, forwarded))
    },
    stop: async () => {
      for (const protocol of [raftProtocol, forwardProtocol]) await transport.unhandle(protocol)
      for (const stream of streams) stream.abort(new Error('the peer is stopping'))
    }
  }
}

async function* rawBytes (reader: ValueReader, size: number, onChunk: () => void): AsyncGenerator<Uint8Array> {
  for (let left = size; left > 0;) {
    const chunk = await reader.raw(left)
    left -= chunk.length
    onChunk()
    yield chunk
  }
}
