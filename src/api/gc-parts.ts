/** Adapts garbage collection reports for streaming responses. */
import type { Cluster } from '../cluster/cluster.ts'
import type { RepoGcOptions } from '../cluster/types.ts'
import type { RepoGc } from '../network/rpc/methods.ts'

/**
 * Yields the garbage collection report in parts as they arrive. If the cluster has no `repoGcParts` method, nothing is
 * yielded until garbage collection has finished.
 */
export async function* gcPartsOf (
  cluster: Pick<Cluster, 'repoGc' | 'repoGcParts'>,
  options: RepoGcOptions
): AsyncGenerator<RepoGc> {
  if (cluster.repoGcParts === undefined) yield* (await cluster.repoGc(options)).values()
  else yield* cluster.repoGcParts(options)
}
