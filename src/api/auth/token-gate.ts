/** The interface through which an API checks and enforces scoped tokens. */
import type { Cluster } from '../../cluster/cluster.ts'
import { scopedCluster } from './scoped-cluster.ts'
import type { Grant, TokenSource } from './tokens.ts'
import { checkToken } from './tokens.ts'

export interface TokenGate {
  /** Returns the token's permissions, or undefined if the string is not a token that is valid at `now` (Unix ms). */
  readonly check: (text: string, now: number) => Promise<Grant | undefined>
  /** Returns a view of the cluster that allows only what the token's permissions (`grant`) allow. */
  readonly limit: (cluster: Cluster, grant: Grant) => Cluster
}

export const tokenGate = (source: TokenSource): TokenGate => ({
  check: async (text, now) => await checkToken(source, text, now),
  limit: scopedCluster
})

/**
 * Returns a view of the cluster limited to the permissions of the caller's scoped token, or the unrestricted cluster if
 * the caller used no scoped token.
 */
export function clusterOf (cluster: Cluster, tokens: TokenGate | undefined, grant: Grant | undefined): Cluster {
  if (grant === undefined) return cluster
  if (tokens === undefined) {
    throw new Error('a scoped token was used, but this API is not configured to accept scoped tokens')
  }
  return tokens.limit(cluster, grant)
}
