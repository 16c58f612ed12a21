import type { PeerId } from '@libp2p/interface'
import { within } from '../../base/async/signals.ts'
import type { AbortOptions, Clock } from '../../base/component.ts'
import type { RpcCallName, RpcMethods } from './methods.ts'
import { responseTimeout, type RpcClient } from './rpc.ts'

/** Calls an RPC method, and rejects with a TimeoutError if the peer does not respond within `responseTimeout`. */
export const timedCall = async <M extends RpcCallName>(
  { rpc, clock }: { readonly rpc: Pick<RpcClient, 'call'>, readonly clock: Clock },
  peer: PeerId,
  method: M,
  argument: RpcMethods[M]['argument'],
  options: AbortOptions
): Promise<RpcMethods[M]['reply']> =>
  await within(clock, responseTimeout, options, async (limited) => await rpc.call(peer, method, argument, limited))
