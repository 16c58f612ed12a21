/** Calls between peers over `/ipfscluster/1.0/rpc`. */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions } from '../component.ts'
import type { RpcCallName, RpcMethodName, RpcMethods, RpcStreamName, RpcUnaryName } from './methods.ts'

export const rpcProtocol = '/ipfscluster/1.0/rpc'

/** Ms that a member has to answer a call of a broadcast. */
export const answerTimeout = 15_000

/**
 * Calls other peers. A call to this peer itself never uses the network. Errors are RpcError, or those of the transport.
 */
export interface RpcClient {
  call: <M extends RpcCallName>(
    peer: PeerId,
    method: M,
    argument: RpcMethods[M]['argument'],
    options?: AbortOptions
  ) => Promise<RpcMethods[M]['reply']>
  /** Sends arguments and yields replies as soon as they are there. Leaving the loop early resets the stream. */
  stream: <M extends RpcStreamName>(
    peer: PeerId,
    method: M,
    args: Iterable<RpcMethods[M]['argument']> | AsyncIterable<RpcMethods[M]['argument']>,
    options?: AbortOptions
  ) => AsyncIterable<RpcMethods[M]['reply']>
  /** The same, but yields together what arrived together. That is quicker for listings of millions. */
  chunks: <M extends RpcStreamName>(
    peer: PeerId,
    method: M,
    args: Iterable<RpcMethods[M]['argument']> | AsyncIterable<RpcMethods[M]['argument']>,
    options?: AbortOptions
  ) => AsyncIterable<ReadonlyArray<RpcMethods[M]['reply']>>
}

export interface CallContext {
  readonly caller: PeerId
  /** Fires when the caller is gone. */
  readonly signal: AbortSignal
}

export type UnaryHandler<M extends RpcUnaryName> = (
  argument: RpcMethods[M]['argument'],
  context: CallContext
) => Promise<RpcMethods[M]['reply']>
export type StreamHandler<M extends RpcStreamName> = (
  args: AsyncIterable<RpcMethods[M]['argument']>,
  context: CallContext
) => AsyncIterable<RpcMethods[M]['reply']>

/**
 * What a peer serves: every open and trusted method. The table refuses closed methods before a handler is looked up.
 */
export type RpcHandlers =
  & { readonly [M in RpcUnaryName]?: UnaryHandler<M> }
  & { readonly [M in RpcStreamName]?: StreamHandler<M> }

export type { RpcMethodName }
