/** What a command of an embedded IPFS is given. */
import type { Cluster } from '../../cluster/cluster.ts'
import type { IpfsConnector } from '../../ipfs/ipfs.ts'
import type { ApiRequest, ApiResponse } from '../http/response.ts'

export interface EmbeddedContext {
  readonly cluster: Pick<Cluster, 'content'>
  readonly connector: Pick<IpfsConnector, 'id' | 'resolve' | 'blockGet' | 'blockGetLocal' | 'blockPutStream'>
  readonly request: ApiRequest
  readonly query: URLSearchParams
  /** The one argument. */
  readonly arg: string
  /** Fires when the client is gone, or has waited as long as it wanted to. */
  readonly signal: AbortSignal
}

export type EmbeddedCommand = (context: EmbeddedContext) => Promise<ApiResponse> | ApiResponse
