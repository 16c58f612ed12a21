/** In-memory peers and RPC endpoints with tracing enabled. */
import { onTestFinished } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import type { Tracer } from '../../../../src/base/observations/tracer.ts'
import { peerTracing } from '../../../../src/cluster/traced-components.ts'
import type { RpcHandlers } from '../../../../src/network/rpc/rpc.ts'
import { serveRpc } from '../../../../src/network/rpc/server.ts'
import { TestCluster } from '../../cluster/test-cluster.ts'
import type { Pair } from '../../network/rpc/peers.ts'
import { openPair } from '../../network/rpc/peers.ts'

/** Starts a cluster of one traced peer. */
export async function createTestCluster (tracer: Tracer): Promise<TestCluster> {
  const cluster = new TestCluster()
  cluster.create({ components: { tracing: peerTracing(tracer) } })
  await cluster.start()
  return cluster
}

export async function openServed (handlers: RpcHandlers, tracer: Tracer): Promise<Pair> {
  const pair = await openPair()
  const stop = await serveRpc({
    transport: pair.callee,
    handlers,
    trust: { isTrusted: () => true },
    logger: silentLogger,
    tracer
  })
  onTestFinished(stop)
  return { ...pair, client: peerTracing(tracer).rpc(pair.client) }
}
