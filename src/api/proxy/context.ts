/** What hijacked endpoints are given. */
import type { CID } from 'multiformats/cid'
import type { Cluster } from '../../cluster/cluster.ts'
import type { AbortOptions, Clock, Logger } from '../../component.ts'
import type { ApiRequest, ApiResponse } from '../http/response.ts'

/** Answers what is not the cluster's: a kubo that it is sent to, or the embedded store. Rejects where nobody answers. */
export type Forward = (request: ApiRequest) => Promise<ApiResponse>

export interface ProxyComponents {
  readonly forward: Forward
  /** CID at the end of a path. */
  readonly resolve: (path: string, options?: AbortOptions) => Promise<CID>
}

export interface ProxyContext extends ProxyComponents {
  readonly cluster: Cluster
  readonly clock: Clock
  readonly log: Logger
  /** Fires when the proxy closes. */
  readonly closing: AbortSignal
  readonly request: ApiRequest
  readonly query: URLSearchParams
}

export type ProxyHandler = (context: ProxyContext) => Promise<ApiResponse> | ApiResponse
