/** Types for routes and their handlers. */
import type { Clock } from '../../base/component.ts'
import type { Cluster } from '../../cluster/cluster.ts'

import type { JsonObject } from '../../base/encoding/go/json.ts'
import type { JoinLink } from '../../network/join/join-link.ts'
import type { Rights } from '../auth/rights.ts'
import type { Right, Scope } from '../auth/scopes.ts'
import type { TokenGate } from '../auth/token-gate.ts'
import type { Grant } from '../auth/tokens.ts'
import type { OperationName } from '../definitions/operations.ts'
import type { ApiRequest, ApiResponse } from '../http/response.ts'

/**
 * The data for a join link, including the peer's current addresses. The secret is empty if the cluster has no secret.
 */
export interface Invitation extends Omit<JoinLink, 'role' | 'secret'> {
  readonly secret: string
}

/** A parsed request. */
export interface RequestParts {
  readonly clock: Clock
  /** Aborts when the API closes, to end long-lived responses. */
  readonly closing: AbortSignal
  readonly request: ApiRequest
  /** True if the API requires credentials and the request had valid ones. */
  readonly isAuthenticated: boolean
  /**
   * The permissions of the request's scoped token. Undefined if the request used no scoped token, in which case access
   * is unrestricted.
   */
  readonly grant: Grant | undefined
  readonly rights: Rights
  /** Checks the request's credentials again. A long-lived response must call this as it continues to send new data. */
  readonly isStillAuthorized: () => Promise<boolean>
  readonly query: URLSearchParams
  /** Returns a decoded path parameter. */
  readonly param: (name: string) => string
}

/**
 * A route of an API. A request goes to the first route whose method and path pattern match. Access is controlled by:
 * - `scopes`: the scopes that a token needs. The default is `['admin']`.
 * - `uploadScopes`: the scopes that an upload token needs instead. If omitted, upload tokens are refused.
 * - `needs`: a right that every caller must have.
 */
export type Route<C> = readonly [
  method: 'GET' | 'HEAD' | 'POST' | 'DELETE' | 'PUT',
  path: string,
  handler: (context: C) => Promise<ApiResponse> | ApiResponse,
  scopes?: readonly Scope[],
  uploadScopes?: readonly Scope[] | undefined,
  needs?: Right | undefined
]

/** The context passed to REST API handlers. */
export interface RouteContext extends RequestParts {
  readonly cluster: Cluster
  /** Returns the contents of a join link. Undefined if this API does not create join links. */
  readonly invitation: (() => Invitation | Promise<Invitation>) | undefined
  /** Validates scoped tokens. Undefined if this API does not accept scoped tokens. */
  readonly tokens: TokenGate | undefined
  /** Returns the OpenAPI document. Undefined if this API has none. */
  readonly openApi: (() => JsonObject) | undefined
}
/** A REST route and the name of its operation in `/openapi.json`. */
export type RestRoute<Name = OperationName> = readonly [
  method: Route<RouteContext>[0],
  path: string,
  handler: Route<RouteContext>[2],
  operation: Name
]
export type Handler = Route<RouteContext>[2]
