/** RPC client that opens one stream per call. Calls to the local peer invoke the handlers directly. */
import type { PeerId } from '@libp2p/interface'
import { anySignal, onAbort } from '../../base/async/signals.ts'
import { type AbortOptions, asError, type Clock, systemClock } from '../../base/component.ts'
import { decode, encodeAfter } from '../../base/encoding/msgpack/msgpack.ts'
import { ValueReader } from '../../base/encoding/msgpack/value-reader.ts'
import { DecodeError, RpcError } from '../../base/errors.ts'
import { codeOfText } from '../../base/foreign-errors.ts'
import type { ByteStream, Transport } from '../transport/transport.ts'
import { type Arguments, ArgumentSender, readWithTimeout } from './argument-sender.ts'
import { finish } from './finish.ts'
import { wholeReports } from './gc-report.ts'
import { callHeader, type InParts, type MethodSchema, methodSchemas } from './method-schemas.ts'
import type { RpcCallName, RpcMethodName, RpcMethods, RpcStreamName, RpcUnaryName } from './methods.ts'
import type { RpcClient, RpcHandlers, StreamHandler, UnaryHandler } from './rpc.ts'
import { rpcProtocol } from './rpc.ts'
import { response } from './types.ts'

const maxHeader = 256 * 1024
/** How long a peer may take to close the stream after its reply was received, in ms. */
const closeTimeout = 1000
/** Maximum number of replies per chunk. */
const maxChunk = 1000
const kinds = ['application', 'server', 'client', 'authorization'] as const

export interface RpcClientComponents {
  readonly transport: Pick<Transport, 'peerId' | 'openStream'>
  /** Handlers for calls addressed to the local peer. */
  readonly local: RpcHandlers
  readonly clock?: Clock | undefined
}

export const createRpcClient = (components: RpcClientComponents): RpcClient => new Client(components)

class Client implements RpcClient {
  readonly #transport: Pick<Transport, 'peerId' | 'openStream'>
  readonly #local: RpcHandlers
  readonly #clock: Clock

  constructor ({ transport, local, clock = systemClock }: RpcClientComponents) {
    this.#transport = transport
    this.#local = local
    this.#clock = clock
  }

  async call<M extends RpcCallName> (
    peer: PeerId,
    method: M,
    argument: RpcMethods[M]['argument'],
    options: AbortOptions = {}
  ): Promise<RpcMethods[M]['reply']> {
    const name: RpcCallName = method
    if (name !== 'Cluster.RepoGCLocal') {
      return await this.#unary(peer, name, argument as RpcMethods[typeof name]['argument'], options)
    }
    const parts = this.stream(peer, name, [argument as RpcMethods[typeof name]['argument']], options)
    const [report] = (await wholeReports(parts, peer)).values()
    if (report === undefined) throw new Error('empty garbage collection report')
    return report
  }

  async #unary<M extends RpcUnaryName> (
    peer: PeerId,
    method: M,
    argument: RpcMethods[M]['argument'],
    { signal }: AbortOptions
  ): Promise<RpcMethods[M]['reply']> {
    signal?.throwIfAborted()
    if (peer.equals(this.#transport.peerId)) {
      const handler = required(this.#local[method] as UnaryHandler<M> | undefined, method)
      return await handler(argument, { caller: peer, signal: signal ?? new AbortController().signal })
    }
    const schema: MethodSchema<M> = methodSchemas[method]
    const request = encodeAfter(callHeader(method), schema.argument, argument)
    const stream = await this.#transport.openStream(peer, rpcProtocol, { signal })
    const reader = new ValueReader(stream.source)
    const reply = await abortable(stream, signal, async () => {
      // Keep the write side open until the reply arrives. The Go implementation treats EOF as a cancellation.
      await stream.write(request, { signal })
      if (!await readHeader(reader)) throw noReply(method)
      return decode(schema.reply, await reader.next(schema.maxReply) ?? truncated())
    })
    await finish(this.#clock, closeTimeout, stream, reader)
    return reply
  }

  stream<M extends RpcStreamName> (
    peer: PeerId,
    method: M,
    args: Arguments<M>,
    options: AbortOptions = {}
  ): AsyncIterable<RpcMethods[M]['reply']> {
    return peer.equals(this.#transport.peerId)
      ? this.#streamLocal(method, args, options)
      : each(this.#chunksFrom(peer, method, args, options))
  }

  chunks<M extends RpcStreamName> (
    peer: PeerId,
    method: M,
    args: Arguments<M>,
    options: AbortOptions = {}
  ): AsyncIterable<ReadonlyArray<RpcMethods[M]['reply']>> {
    return peer.equals(this.#transport.peerId)
      ? singly(this.#streamLocal(method, args, options))
      : this.#chunksFrom(peer, method, args, options)
  }

  async *#streamLocal<M extends RpcStreamName> (
    method: M,
    args: Arguments<M>,
    { signal }: AbortOptions
  ): AsyncGenerator<RpcMethods[M]['reply'], void> {
    signal?.throwIfAborted()
    const handler = required(this.#local[method] as StreamHandler<M> | undefined, method)
    const canceled = new AbortController()
    const either = anySignal([signal, canceled.signal])
    try {
      yield* handler(asyncOf(args), { caller: this.#transport.peerId, signal: either })
    } finally {
      canceled.abort()
      either.clear()
    }
  }

  /**
   * Sends the arguments, and yields one large reply in parts. There is no timeout, because a peer that runs a garbage
   * collection may send nothing for hours.
   */
  async *#partsFrom<M extends RpcStreamName> (
    peer: PeerId,
    method: M,
    args: Arguments<M>,
    { signal }: AbortOptions,
    { read }: InParts<RpcMethods[M]['reply']>
  ): AsyncGenerator<ReadonlyArray<RpcMethods[M]['reply']>, void> {
    const schema: MethodSchema<M> = methodSchemas[method]
    const stream = await this.#transport.openStream(peer, rpcProtocol, { signal })
    const unsubscribe = resetWith(stream, signal)
    const reader = new ValueReader(stream.source)
    let complete = false
    try {
      for await (const argument of args) {
        await stream.write(encodeAfter(callHeader(method), schema.argument, argument), { signal })
      }
      if (!await readHeader(reader)) throw noReply(method)
      yield* singly(read(reader))
      complete = true
    } catch (error) {
      signal?.throwIfAborted()
      throw error
    } finally {
      unsubscribe()
      if (complete) await finish(this.#clock, closeTimeout, stream, reader)
      else stream.abort(new Error('rpc: call canceled'))
    }
  }

  async *#chunksFrom<M extends RpcStreamName> (
    peer: PeerId,
    method: M,
    args: Arguments<M>,
    { signal, onSent }: Parameters<RpcClient['stream']>[3] = {}
  ): AsyncGenerator<ReadonlyArray<RpcMethods[M]['reply']>, void> {
    signal?.throwIfAborted()
    const schema: MethodSchema<M> = methodSchemas[method]
    if (schema.inParts !== undefined) {
      yield* this.#partsFrom(peer, method, args, { signal }, schema.inParts)
      return
    }
    const stream = await this.#transport.openStream(peer, rpcProtocol, { signal })
    const unsubscribe = resetWith(stream, signal)
    const sending = new ArgumentSender(stream, this.#clock, method, args, signal, onSent)
    const reader = new ValueReader(readWithTimeout(stream, this.#clock, sending.outcome))
    let complete = false
    try {
      while (await readHeader(reader)) {
        const replies = [decode(schema.reply, await reader.next(schema.maxReply) ?? truncated())]
        const failure = await readReady(reader, schema, replies)
        yield replies
        if (failure !== undefined) throw failure
      }
      await sending.done()
      complete = true
    } catch (error) {
      signal?.throwIfAborted()
      throw error instanceof Error && error.name === 'RpcError' ? error : sending.sourceFailure() ?? error
    } finally {
      unsubscribe()
      if (!complete) {
        stream.abort(new Error('rpc: call canceled'))
        sending.stop()
      }
    }
  }
}

const resetWith = (stream: ByteStream, signal: AbortSignal | undefined): () => void =>
  onAbort(signal, (reason) => {
    stream.abort(asError(reason))
  })

/** Runs `work`, and resets the stream if the signal aborts or `work` fails. */
async function abortable<T> (stream: ByteStream, signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
  const unsubscribe = resetWith(stream, signal)
  try {
    return await work()
  } catch (error) {
    stream.abort(asError(error))
    signal?.throwIfAborted()
    throw error
  } finally {
    unsubscribe()
  }
}

/**
 * Reads a reply header. Returns false at the end of the stream. Throws RpcError, ignoring the body, if the header
 * contains an error.
 */
async function readHeader (reader: ValueReader): Promise<boolean> {
  const bytes = await reader.next(maxHeader)
  if (bytes === undefined) return false
  const failure = failureIn(bytes)
  if (failure !== undefined) throw failure
  return true
}

function failureIn (header: Uint8Array): RpcError | undefined {
  const { error, errorType, errorCode } = decode(response, header)
  if (error === '' && errorType === 0) return undefined
  return new RpcError(error, kinds[errorType] ?? 'application', { errorCode: errorCode ?? codeOfText(error) })
}

/**
 * Appends to `replies` all replies that can be read without waiting. Returns the error if one of them is an error
 * reply.
 */
async function readReady<M extends RpcStreamName> (
  reader: ValueReader,
  schema: MethodSchema<M>,
  replies: Array<RpcMethods[M]['reply']>
): Promise<RpcError | undefined> {
  while (replies.length < maxChunk) {
    const header = reader.ready(maxHeader)
    if (header === undefined) return undefined
    const failure = failureIn(header)
    if (failure !== undefined) return failure
    replies.push(
      decode(schema.reply, reader.ready(schema.maxReply) ?? await reader.next(schema.maxReply) ?? truncated())
    )
  }
  return undefined
}

function required<T> (handler: T | undefined, method: RpcMethodName): T {
  if (handler === undefined) {
    throw new RpcError(`rpc: can't find method ${method.split('.')[1] ?? ''}`, 'server', {
      errorCode: 'unknown_method'
    })
  }
  return handler
}

const noReply = (method: RpcMethodName): RpcError =>
  new RpcError(`rpc: ${method}: the peer closed the stream without a response`, 'client')
const truncated = (): never => {
  throw new DecodeError('rpc: the stream ended after a reply header')
}

async function* each<T> (chunks: AsyncIterable<readonly T[]>): AsyncGenerator<T, void> {
  for await (const chunk of chunks) yield* chunk
}
async function* singly<T> (values: AsyncIterable<T>): AsyncGenerator<readonly T[], void> {
  for await (const value of values) yield [value]
}
async function* generated<T> (values: Iterable<T>): AsyncGenerator<T, void> {
  yield* values
}
const asyncOf = <T>(values: Iterable<T> | AsyncIterable<T>): AsyncIterable<T> =>
  Symbol.asyncIterator in values ? values : generated(values)
