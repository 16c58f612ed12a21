/** Scoped tokens as an API takes them. Only APIs that are given a gate carry the code behind it: tabs have none. */
import type { Cluster } from '../../cluster/cluster.ts'
import { granted } from './scoped-cluster.ts'
import type { Grant, TokenSource } from './tokens.ts'
import { checkToken } from './tokens.ts'

export interface TokenGate {
  /** What the token allows; undefined for a text that is no token, or none that counts at `now` (unix ms). */
  readonly check: (text: string, now: number) => Promise<Grant | undefined>
  /** The cluster as the holder of a token has it. */
  readonly limit: (cluster: Cluster, grant: Grant) => Cluster
}

export const tokenGate = (source: TokenSource): TokenGate => ({
  check: async (text, now) => await checkToken(source, text, now),
  limit: granted
})

/** The cluster as whoever asks has it. */
export function clusterOf (cluster: Cluster, tokens: TokenGate | undefined, grant: Grant | undefined): Cluster {
  if (grant === undefined) return cluster
  if (tokens === undefined) throw new Error('a grant without a gate')
  return tokens.limit(cluster, grant)
}
