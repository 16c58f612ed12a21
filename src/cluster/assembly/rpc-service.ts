/** Serves RPC while the peer runs. */
import { type ComponentLogger, errorText, type Startable } from '../../base/component.ts'
import type { Tracer } from '../../base/observations/tracer.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import { serveRpc } from '../../network/rpc/server.ts'
import type { PeerContext } from '../components.ts'

export interface RpcServiceComponents {
  readonly context: PeerContext
  readonly handlers: RpcHandlers
  readonly logger: ComponentLogger
  readonly tracer: Tracer | undefined
}

/** Creates the RPC service. In follower mode, it rejects garbage collection requests from other peers. */
export function rpcService ({ context, handlers, logger, tracer }: RpcServiceComponents): Startable {
  const { transport, consensus, clock, options, log } = context
  let end: (() => Promise<void>) | undefined
  return {
    start: async () => {
      end = await serveRpc(
        { transport, handlers, trust: consensus.trust, logger, clock, tracer },
        { closed: options.followerMode ? ['Cluster.RepoGCLocal'] : [] }
      )
    },
    stop: async () => {
      try {
        await end?.()
      } catch (error) {
        log.warn('failed to stop the RPC server:', errorText(error))
      }
      end = undefined
    }
  }
}
