/** The context passed to kubo commands that the embedded IPFS store implements. */
import type { Cluster } from '../../cluster/cluster.ts'
import type { IpfsConnector } from '../../model/blocks/connector.ts'
import type { ApiRequest, ApiResponse } from '../http/response.ts'

export interface EmbeddedContext {
  readonly cluster: Pick<Cluster, 'content' | 'block'>
  readonly connector: Pick<IpfsConnector, 'id' | 'resolve' | 'blockGet' | 'blockGetLocal' | 'blockPutStream'>
  readonly request: ApiRequest
  readonly query: URLSearchParams
  /** The command's single argument. */
  readonly arg: string
  /** Aborts when the client disconnects or its requested timeout expires. */
  readonly signal: AbortSignal
}

export type EmbeddedCommand = (context: EmbeddedContext) => Promise<ApiResponse> | ApiResponse
