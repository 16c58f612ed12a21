/**
 * The `/pinswarm/rewards/1.0.0` protocol. Each stream carries one request and its responses, each as a dag-cbor frame.
 */
import * as dagCbor from '@ipld/dag-cbor'
import * as v from 'valibot'
import { onAbort, withTimeout } from '../../base/async/signals.ts'
import type { AbortOptions, Clock, Startable } from '../../base/component.ts'
import { frame, framesOf } from '../../base/encoding/frames.ts'
import { peerIdOfText } from '../../base/encoding/parse-address.ts'
import type { ByteStream, Transport } from '../../network/transport/transport.ts'
import { RewardsError } from './errors.ts'
import {
  asSentence,
  bytesOf,
  cidText,
  decodeValidated,
  hashText,
  listOf,
  peerText,
  sentence,
  validated,
  whole
} from './schemas.ts'
import { verdicts } from './views.ts'

const rewardsProtocol = '/pinswarm/rewards/1.0.0'
export const cidsInFrame = 1000
export const maxDeclined = 1000
const maxRequest = 4096
const maxResponse = 4 << 20
/** Maximum lifetime of a stream, in ms. */
const maxCallTime = 600_000

const auditSchema = v.object({
  auditor: peerText,
  at: whole(0, 2 ** 45),
  verdict: v.picklist(verdicts),
  bytes: whole(),
  question: sentence,
  reason: sentence
})

const methods = {
  NotHeld: [v.null(), listOf(cidText, cidsInFrame)],
  /** Returns the CIDs of the pins, and the pin names of the versions, that an owner has declined. */
  Declined: [v.null(), listOf(v.pipe(v.string(), v.maxLength(1024)), maxDeclined)],
  /** Makes an auditor call `Declined` on the caller. */
  FetchDeclined: [v.null(), v.null()],
  /**
   * Submits a signed record: a claim for rewards, a vouch for another peer of the same owner, or a Merkle tree root.
   */
  PutClaim: [bytesOf(2048), v.null()],
  Audits: [v.object({ peer: peerText, epoch: whole() }), listOf(auditSchema, 1440)],
  /** Returns how long an auditor has seen a peer offline, or null if that does not affect its placement. */
  Availability: [
    peerText,
    v.nullable(v.object({ sleeps: v.boolean(), observedSeconds: whole(), offlineSeconds: whole() }))
  ],
  AuditMe: [v.null(), auditSchema],
  /** Tells a peer that it has failed a challenge, so that it can repair the pin. */
  Failed: [auditSchema, v.null()],
  TreeRoot: [cidText, v.nullable(hashText)],
  Piece: [
    v.object({ cid: cidText, index: whole() }),
    v.object({ piece: bytesOf(1024), path: listOf(bytesOf(32), 53) })
  ],
  /** Returns the index of a block's first piece among the leaves of the pin's Merkle tree. */
  Locate: [v.object({ cid: cidText, block: cidText }), v.nullable(whole())]
} as const

export type Method = keyof typeof methods
export type Argument<M extends Method> = v.InferOutput<typeof methods[M][0]>
export type Result<M extends Method> = v.InferOutput<typeof methods[M][1]>
type AllHandlers = {
  readonly [M in Method]: (
    argument: Argument<M>,
    caller: string,
    options: AbortOptions
  ) => Promise<Result<M>> | AsyncIterable<Result<M>>
}
/** The methods that earlier releases lack. */
type Optional = 'Availability' | 'Declined' | 'FetchDeclined'
export type Handlers = Omit<AllHandlers, Optional> & Partial<Pick<AllHandlers, Optional>>

const requestSchema = v.object({ method: v.picklist(Object.keys(methods) as Method[]), argument: v.unknown() })
const responseSchema = v.union([v.object({ error: sentence }), v.object({ value: v.unknown() })])

export function decodeRequest (bytes: Uint8Array): { readonly method: Method, readonly argument: unknown } {
  const { method, argument } = decodeValidated(requestSchema, bytes)
  return { method, argument: validated(methods[method][0], argument) }
}

/** Decodes a response. Throws RewardsError if it is an error response. */
export function decodeResponse<M extends Method> (method: M, bytes: Uint8Array): Result<M> {
  const response = decodeValidated(responseSchema, bytes)
  if ('error' in response) throw new RewardsError(response.error)
  return validated(methods[method][1], response.value)
}

const frameOf = (value: object): Uint8Array => frame([dagCbor.encode(value)])
const callEnded = new Error('the request has ended')

export class RewardsClient {
  readonly #transport: Transport

  constructor (transport: Transport) {
    this.#transport = transport
  }

  async *stream<M extends Method> (
    peer: string,
    method: M,
    argument: Argument<M>,
    options: AbortOptions
  ): AsyncGenerator<Result<M>> {
    const stream = await this.#transport.openStream(peerIdOfText(peer), rewardsProtocol, options)
    const unsubscribe = onAbort(options.signal, () => stream.abort(callEnded))
    try {
      await stream.write(frameOf({ method, argument }), options)
      for await (const body of framesOf(stream.source, maxResponse)) yield decodeResponse(method, body)
    } catch (error) {
      options.signal?.throwIfAborted()
      throw error
    } finally {
      unsubscribe()
      stream.abort(callEnded)
    }
  }

  async call<M extends Method> (
    peer: string,
    method: M,
    argument: Argument<M>,
    options: AbortOptions
  ): Promise<Result<M>> {
    for await (const response of this.stream(peer, method, argument, options)) return response
    throw new Error(`${peer} closed the stream without a response`)
  }
}

export function rewardsServer (transport: Transport, clock: Clock, handlers: Handlers): Startable {
  const streams = new Set<ByteStream>()
  const respond = async (stream: ByteStream, body: Uint8Array, options: AbortOptions): Promise<void> => {
    try {
      const { method, argument } = decodeRequest(body)
      const results = handlers[method]?.(argument as never, stream.remotePeer.toString(), options)
      if (results === undefined) throw new RewardsError(`this machine does not support ${method}`)
      for await (const value of results instanceof Promise ? [results] : results) {
        await stream.write(frameOf({ value }), options)
      }
    } catch (error) {
      await stream.write(frameOf({ error: asSentence(error) }), options)
    }
    await stream.closeWrite(options)
  }
  const serve = async (stream: ByteStream): Promise<void> => {
    await withTimeout(clock, maxCallTime, { signal: stream.closed }, async (options) => {
      onAbort(options.signal, () => stream.abort(callEnded))
      const requests = framesOf(stream.source, maxRequest)
      const first = await requests.next()
      if (first.done === true) return
      await respond(stream, first.value, options)
      // Wait for the caller to close the stream, which it does after reading all responses.
      await requests.next()
    })
  }
  return {
    start: async () => {
      await transport.handle(rewardsProtocol, (stream) => {
        streams.add(stream)
        // Ignore a rejection, which only means that the stream failed or timed out. Errors from the handler are sent to
        // the caller instead.
        void serve(stream).catch(() => {}).finally(() => {
          stream.abort(callEnded)
          streams.delete(stream)
        })
      }, { maxInboundStreams: 32 })
    },
    stop: async () => {
      await transport.unhandle(rewardsProtocol)
      for (const stream of streams) stream.abort(callEnded)
    }
  }
}
