/** What every route is given and what it gives. */
import type { Cluster } from '../../cluster/cluster.ts'
import type { Clock } from '../../component.ts'

import type { JsonObject } from '../../encoding/go/json.ts'
import type { JoinLink } from '../../join/join-link.ts'
import type { Scope } from '../auth/scopes.ts'
import type { TokenGate } from '../auth/token-gate.ts'
import type { Grant } from '../auth/tokens.ts'
import type { ApiRequest, ApiResponse } from '../http/response.ts'
import type { OperationName } from '../openapi/operations.ts'

/** What a peer tells newcomers; its addresses as they are now. An empty secret: the cluster has none. */
export interface Invitation extends Omit<JoinLink, 'role' | 'secret'> {
  readonly secret: string
}

/** A request, taken apart. */
export interface RequestParts {
  readonly clock: Clock
  /** Fires when the API is to end what has no end of its own. */
  readonly closing: AbortSignal
  readonly request: ApiRequest
  /** Credentials were asked for, and were right. */
  readonly isAuthenticated: boolean
  /** What the scoped token of the request allows; undefined where none was used: then it may do everything. */
  readonly grant: Grant | undefined
  readonly query: URLSearchParams
  /** A variable of the path, decoded. */
  readonly param: (name: string) => string
}

/**
 * A method and a path pattern with its handler; of two that match, the first counts. A scoped token needs all of the
 * scopes.
 * @default ['admin']
 */
export type Route<C> = readonly [
  method: 'GET' | 'HEAD' | 'POST' | 'DELETE' | 'PUT',
  path: string,
  handler: (context: C) => Promise<ApiResponse> | ApiResponse,
  scopes?: readonly Scope[]
]

/** For the routes of the REST API. */
export interface RouteContext extends RequestParts {
  readonly cluster: Cluster
  /** What a join link says; undefined where this API makes none. */
  readonly invitation: (() => Invitation | Promise<Invitation>) | undefined
  /** What looks at scoped tokens; undefined where this API takes none. */
  readonly tokens: TokenGate | undefined
  /** The description of this API; undefined where it has none. */
  readonly openApi: (() => JsonObject) | undefined
}
/** A route and the name of what `/openapi.json` says of it. */
export type RestRoute = readonly [
  method: Route<RouteContext>[0],
  path: string,
  handler: Route<RouteContext>[2],
  operation: OperationName
]
export type Handler = Route<RouteContext>[2]
