/** Interfaces for RPC between peers over `/ipfscluster/1.0/rpc`. */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions } from '../../base/component.ts'
import type { RpcCallName, RpcMethodName, RpcMethods, RpcStreamName, RpcUnaryName } from './methods.ts'

export const rpcProtocol = '/ipfscluster/1.0/rpc'

/** How long a peer has to respond to a broadcast call, in ms. */
export const responseTimeout = 15_000

/** Calls RPC methods on peers. Calls to the local peer bypass the network. Throws RpcError or transport errors. */
export interface RpcClient {
  call: <M extends RpcCallName>(
    peer: PeerId,
    method: M,
    argument: RpcMethods[M]['argument'],
    options?: AbortOptions
  ) => Promise<RpcMethods[M]['reply']>
  /**
   * Streams the arguments and yields replies as they arrive. Ending the iteration early resets the stream. `onSent` is
   * called whenever a part of the arguments has been sent.
   */
  stream: <M extends RpcStreamName>(
    peer: PeerId,
    method: M,
    args: Iterable<RpcMethods[M]['argument']> | AsyncIterable<RpcMethods[M]['argument']>,
    options?: AbortOptions & { readonly onSent?: (() => void) | undefined }
  ) => AsyncIterable<RpcMethods[M]['reply']>
  /** Like `stream`, but yields batches of replies that arrived together, which is faster for very long listings. */
  chunks: <M extends RpcStreamName>(
    peer: PeerId,
    method: M,
    args: Iterable<RpcMethods[M]['argument']> | AsyncIterable<RpcMethods[M]['argument']>,
    options?: AbortOptions
  ) => AsyncIterable<ReadonlyArray<RpcMethods[M]['reply']>>
}

export interface CallContext {
  readonly caller: PeerId
  /** Aborts when the caller disconnects or cancels the call. */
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

/** Handlers for the open and trusted methods. `rpcPolicy` refuses closed methods before a handler is looked up. */
export type RpcHandlers =
  & { readonly [M in RpcUnaryName]?: UnaryHandler<M> }
  & { readonly [M in RpcStreamName]?: StreamHandler<M> }

export type { RpcMethodName }
