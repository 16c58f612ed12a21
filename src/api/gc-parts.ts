/** The report of a garbage collection as answers need it. */
import type { Cluster } from '../cluster/cluster.ts'
import type { RepoGcOptions } from '../cluster/types.ts'
import type { RepoGc } from '../rpc/methods.ts'

/** In parts as they come, or at its end from a cluster that gives none. */
export async function* gcPartsOf (
  cluster: Pick<Cluster, 'repoGc' | 'repoGcParts'>,
  options: RepoGcOptions
): AsyncGenerator<RepoGc> {
  if (cluster.repoGcParts === undefined) yield* (await cluster.repoGc(options)).values()
  else yield* cluster.repoGcParts(options)
}
