/**
 * Serves `/ipfscluster/1.0/rpc`. Each call has its own stream, and the caller is authorized before the arguments are
 * read.
 */
import type { PeerId } from '@libp2p/interface'
import { onAbort } from '../../base/async/signals.ts'
import {
  type AbortOptions,
  type Clock,
  type ComponentLogger,
  errorText,
  type Logger,
  systemClock
} from '../../base/component.ts'
import { decode, encode, encodeAfter } from '../../base/encoding/msgpack/msgpack.ts'
import { ValueReader } from '../../base/encoding/msgpack/value-reader.ts'
import { errorCodeOf } from '../../base/error-codes.ts'
import { RpcError } from '../../base/errors.ts'
import type { SpanOptions, Tracer } from '../../base/observations/tracer.ts'
import { traced, tracedEach } from '../../base/observations/tracer.ts'
import type { ByteStream, Transport } from '../transport/transport.ts'
import { BatchWriter } from './batch-writer.ts'
import { type Caller, type CallerLimits, Callers, type Lent, type Permit } from './callers.ts'
import { finish, resetOnStall } from './finish.ts'
import { isRpcMethod, isStream, isUnary, type MethodSchema, methodSchemas } from './method-schemas.ts'
import {
  type Access,
  isHeld,
  type RpcMethodName,
  type RpcMethods,
  rpcPolicy,
  type RpcStreamName,
  type RpcUnaryName
} from './methods.ts'
import type { CallContext, RpcHandlers, StreamHandler, UnaryHandler } from './rpc.ts'
import { rpcProtocol } from './rpc.ts'
import { response, type ServiceId, serviceId } from './types.ts'

const maxServiceId = 1024
const maxNames = 256
/** Idle timeout while receiving a call header or a partially sent argument, in ms. */
const argumentTimeout = 60_000
/** How long a caller may take to close the stream after the reply, in ms. */
const closeTimeout = 10_000
const errorTypes = { application: 0, server: 1, client: 2, authorization: 3 } as const
const nil = Uint8Array.of(0xc0)

export interface RpcServerComponents {
  readonly transport: Pick<Transport, 'handle' | 'unhandle' | 'penalize'>
  readonly handlers: RpcHandlers
  readonly trust: {
    readonly isTrusted: (peer: PeerId) => boolean,
    /**
     * Calls that need an up-to-date member list wait for `released`. It stays pending while the caller may have been
     * revoked in a newer list that this peer has not received yet.
     */
    readonly policy?: { readonly released: (peer: PeerId, options: AbortOptions) => Promise<void> } | undefined
  }
  readonly logger: ComponentLogger
  readonly clock?: Clock | undefined
  /** @default tracing is disabled */
  readonly tracer?: Tracer | undefined
}

export interface RpcServerOptions {
  /**
   * Additional methods that remote peers may not call, besides those marked `closed` in `rpcPolicy`. For example, a
   * peer in follower mode lists `Cluster.RepoGCLocal`.
   * @default []
   */
  readonly closed?: readonly RpcMethodName[] | undefined
  /** Maximum number of concurrent calls per connection. @default 1024 */
  readonly maxInboundStreams?: number | undefined
  readonly limits?: Partial<CallerLimits> | undefined
}

/** Starts the RPC server. Returns a function that stops it and resets the running calls. */
export async function serveRpc (
  components: RpcServerComponents,
  options: RpcServerOptions = {}
): Promise<() => Promise<void>> {
  const server = new Server(components, options)
  await components.transport.handle(rpcProtocol, (stream) => {
    server.accept(stream)
  }, { maxInboundStreams: options.maxInboundStreams })
  return async () => {
    await components.transport.unhandle(rpcProtocol)
    await server.stop()
  }
}

/** An incoming RPC call. */
class Call implements CallContext {
  readonly stream: ByteStream
  readonly reader: ValueReader
  readonly signal: AbortSignal
  readonly #abort = new AbortController()
  service: ServiceId = { name: '', method: '' }

  constructor (stream: ByteStream, onHeld: (bytes: number) => void) {
    this.stream = stream
    this.reader = new ValueReader(stream.source, onHeld)
    this.signal = this.#abort.signal
    onAbort(stream.closed, () => {
      this.end()
    })
  }

  get caller (): CallContext['caller'] {
    return this.stream.remotePeer
  }

  end (): void {
    if (!this.signal.aborted) this.#abort.abort(new RpcError('rpc: the caller disconnected', 'client'))
  }

  /** Encodes the header of a successful reply. */
  ok (): Uint8Array {
    return encode(response, { service: this.service, error: '', errorType: 0 })
  }

  /** Encodes an error header followed by an empty body. */
  failure (error: unknown): Uint8Array {
    const kind = error instanceof CallError ? error.kind : 'application'
    const header = encode(response, {
      service: this.service,
      error: errorText(error),
      errorCode: errorCodeOf(error),
      errorType: errorTypes[kind]
    })
    const whole = new Uint8Array(header.length + nil.length)
    whole.set(header)
    whole.set(nil, header.length)
    return whole
  }
}

/** An error raised by the RPC server itself rather than by a method handler. */
class CallError extends RpcError {}
const serverError = (text: string): CallError => new CallError(text, 'server')
/** Returns the error for an unknown method. It has no error code, so that the reply is identical to a Go peer's. */
const unknownMethod = ({ method }: ServiceId): CallError => serverError(`rpc: can't find method ${method}`)

class Server {
  readonly #handlers: RpcHandlers
  readonly #trust: RpcServerComponents['trust']
  readonly #clock: Clock
  readonly #log: Logger
  readonly #tracer: Tracer | undefined
  readonly #closed: ReadonlySet<string>
  readonly #penalize: Transport['penalize']
  readonly #callers: Callers
  readonly #running = new Map<Call, Promise<void>>()

  constructor (
    { transport, handlers, trust, logger, clock = systemClock, tracer }: RpcServerComponents,
    { closed = [], limits }: RpcServerOptions
  ) {
    this.#penalize = (peer, offence, points) => {
      transport.penalize(peer, offence, points)
    }
    this.#callers = new Callers(clock, limits)
    this.#handlers = handlers
    this.#trust = trust
    this.#clock = clock
    this.#log = logger.forComponent('p2p-gorpc')
    this.#tracer = tracer
    this.#closed = new Set(closed)
  }

  accept (stream: ByteStream): void {
    const call = new Call(stream, (bytes) => {
      this.#callers.hold(stream.remotePeer, bytes)
    })
    const served = this.#callers.run(stream.remotePeer, call.signal, async (caller, permit) => {
      await this.#serve(call, caller, permit)
    }).then((accepted) => {
      if (accepted) return
      stream.abort(new Error('rpc: too many queued calls'))
      this.#penalize(stream.remotePeer, 'too many queued RPC calls', 5)
    })
    this.#running.set(
      call,
      served.finally(() => {
        this.#running.delete(call)
      })
    )
  }

  async stop (): Promise<void> {
    const running = [...this.#running]
    for (const [call] of running) {
      call.stream.abort(new Error('rpc: the peer is stopping'))
      call.end()
    }
    await Promise.all(running.map(async ([, served]) => {
      await served
    }))
  }

  /** Serves one call. Never throws: errors are sent to the caller if it is still connected. */
  async #serve (call: Call, caller: Caller, permit: Permit): Promise<void> {
    try {
      const request = await this.#request(call, caller, permit)
      if (request !== undefined) await request()
    } catch (error) {
      this.#log.debug(
        '%s.%s called by %s failed: %s',
        call.service.name,
        call.service.method,
        call.caller.toString(),
        errorText(error)
      )
      if (isOffence(error)) {
        this.#penalize(
          call.caller,
          `${call.service.name}.${call.service.method}: ${error.message}`.slice(0, maxNames),
          5
        )
      }
      // Ignore a write error: the call has already failed, and its error is logged above.
      if (!call.stream.closed.aborted) await call.stream.write(call.failure(error)).catch(() => {})
    }
    await finish(this.#clock, closeTimeout, call.stream, call.reader)
    call.end()
  }

  /** Reads and authorizes the call header. Returns a function that runs the call, or undefined if the stream ended. */
  async #request (call: Call, caller: Caller, permit: Permit): Promise<(() => Promise<void>) | undefined> {
    const bytes = await this.#read(call, maxServiceId)
    if (bytes === undefined) return undefined
    call.service = decoded(() => decode(serviceId, bytes))
    const method = this.#authorized(call)
    return async () => {
      await this.#callers.runMethod(caller, permit, method, call.signal, async (lent) => {
        if (isHeld(method)) await this.#trust.policy?.released(call.caller, call)
        // Authorize the call again, because the caller may have lost its rights while the call waited.
        this.#authorized(call)
        if (isUnary(method)) await this.#unary(call, method)
        else if (isStream(method)) await this.#stream(call, method, lent)
      })
    }
  }

  /** Reads the next value. With `deferTimer`, the timeout starts only when its first bytes arrive. */
  async #read ({ reader, stream }: Call, maxBytes: number, deferTimer = false): Promise<Uint8Array | undefined> {
    return await resetOnStall(
      this.#clock,
      argumentTimeout,
      stream,
      async (onProgress) => await asServerErrors(async () => await reader.next(maxBytes, onProgress)),
      deferTimer
    )
  }

  /** Returns the method name, or throws if the method is unknown or `rpcPolicy` denies the call. */
  #authorized ({ service, caller }: Call): RpcMethodName {
    const name = `${service.name}.${service.method}`
    if (name.length > maxNames) throw serverError('rpc: service and method names are too long')
    if (!services.has(service.name)) throw serverError(`rpc: can't find service ${service.name}`)
    if (!Object.hasOwn(rpcPolicy, name)) throw unknownMethod(service)
    const access: Access = this.#closed.has(name) ? 'closed' : rpcPolicy[name as keyof typeof rpcPolicy]
    if (access === 'closed' || !isRpcMethod(name) || (access === 'trusted' && !this.#trust.isTrusted(caller))) {
      throw new CallError(`client does not have permissions to call ${name}`, 'authorization')
    }
    return name
  }

  async #unary<M extends RpcUnaryName> (call: Call, method: M): Promise<void> {
    const schema: MethodSchema<M> = methodSchemas[method]
    const handler = served(this.#handlers[method] as UnaryHandler<M> | undefined, call)
    const bytes = await this.#read(call, schema.maxArgument)
    if (bytes === undefined) throw serverError('rpc: the argument is missing')
    const argument = decoded(() => decode(schema.argument, bytes))
    this.#authorized(call)
    const reply = await traced(this.#tracer, method, spanOf(call), async () => await handler(argument, call))
    await call.stream.write(encodeAfter(call.ok(), schema.reply, reply), { signal: call.signal })
  }

  async #stream<M extends RpcStreamName> (call: Call, method: M, { receiving, sending }: Lent): Promise<void> {
    const schema: MethodSchema<M> = methodSchemas[method]
    const handler = served(this.#handlers[method] as StreamHandler<M> | undefined, call)
    if (schema.inParts !== undefined) {
      const parts = await schema.inParts.encode(
        tracedEach(this.#tracer, method, spanOf(call), () => handler(this.#arguments<M>(call, schema, receiving), call))
      )
      for (const bytes of [call.ok(), ...parts]) await call.stream.write(bytes, { signal: call.signal })
      return
    }
    const writer = new BatchWriter(
      sending === undefined ? call.stream : {
        write: async (bytes, options) => {
          await sending.lend(async () => {
            await call.stream.write(bytes, options)
          })
        }
      },
      { signal: call.signal }
    )
    const header = call.ok()
    try {
      for await (const reply of tracedEach(
        this.#tracer,
        method,
        spanOf(call),
        () => handler(this.#arguments<M>(call, schema, receiving), call)
      )) await writer.write(encodeAfter(header, schema.reply, reply))
    } catch (error) {
      // Flush the earlier replies before sending the error.
      if (!writer.failed) await writer.end()
      throw error
    }
    await writer.end()
  }

  async *#arguments<M extends RpcStreamName> (
    call: Call,
    schema: MethodSchema<M>,
    permit: Permit | undefined
  ): AsyncGenerator<RpcMethods[M]['argument'], void> {
    const next = async (): Promise<Uint8Array | undefined> => await this.#read(call, schema.maxArgument, true)
    for (;;) {
      const bytes = permit === undefined ? await next() : await permit.lend(next)
      if (bytes === undefined) return
      yield decoded(() => decode(schema.argument, bytes))
    }
  }
}

/** Returns the span options for a call. The wire format has no trace context, so each call starts a new trace. */
const spanOf = ({ caller }: Call): SpanOptions => ({
  kind: 'server',
  attributes: { 'rpc.system': 'libp2p-gorpc', 'rpc.peer': caller.toString() },
  causes: []
})

const services = new Set(Object.keys(rpcPolicy).map((name) => name.slice(0, name.indexOf('.'))))

/** Returns `handler`, or throws if it is undefined. The error is the same as for an unknown method. */
function served<T> (handler: T | undefined, { service }: Call): T {
  if (handler === undefined) throw unknownMethod(service)
  return handler
}

/** Returns true if the error can only result from the caller violating the wire format or a limit. */
const isOffence = (error: unknown): error is CallError => error instanceof CallError && error.cause instanceof Error

const toServerError = (error: unknown): unknown =>
  error instanceof Error && error.name === 'DecodeError'
    ? new CallError(error.message, 'server', { cause: error })
    : error

/** Runs a decoder, and converts a DecodeError to the server error that the Go implementation would return. */
function decoded<T> (decodeValue: () => T): T {
  try {
    return decodeValue()
  } catch (error) {
    throw toServerError(error)
  }
}

async function asServerErrors<T> (read: () => Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (error) {
    throw toServerError(error)
  }
}
