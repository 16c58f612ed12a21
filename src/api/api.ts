/** The REST API of a peer. */
import type { JsonObject } from '../base/encoding/go/json.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { localRights } from './auth/rights.ts'
import { clusterOf } from './auth/token-gate.ts'
import { allRoutes, uploadScopes } from './definitions/all.ts'
import type { Definition } from './definitions/definition.ts'
import type { Endpoint } from './definitions/operations.ts'
import { ApiError } from './errors.ts'
import { failure, failureWith } from './http/response.ts'
import { createRouter } from './router.ts'
import { addRoutes } from './routes/add.ts'
import { contentRoutes } from './routes/content.ts'
import { eventRoutes } from './routes/events.ts'
import { healthRoutes } from './routes/health.ts'
import { inviteRoutes } from './routes/invite.ts'
import { peerRoutes } from './routes/peers.ts'
import { pinRoutes } from './routes/pins.ts'
import type { Invitation, RestRoute, Route, RouteContext } from './routes/route.ts'
import type { Api, Pages, ServiceOptions } from './service.ts'
import { createService } from './service.ts'

export type { Api, Pages } from './service.ts'

export interface ApiOptions extends ServiceOptions {
  /** Static pages served alongside the API, without authentication. @default none */
  readonly pages?: Pages | undefined
  /** Called once for each new join link, to get the data for the link. If omitted, the peer creates no join links. */
  readonly invitation?: (() => Invitation | Promise<Invitation>) | undefined
  /**
   * Additional routes to serve. Server peers use this option for routes that peers in browser tabs do not have.
   * @default none
   */
  readonly routes?: readonly RestRoute[] | undefined
  /**
   * Builds the `/openapi.json` document. Pass `openApiOf` for the standard document. If omitted, `/openapi.json`
   * responds with 404.
   */
  readonly describe?:
    | ((endpoints: readonly Endpoint[], options: { readonly isSecured: boolean }) => JsonObject)
    | undefined
}

const restRoutes: readonly RestRoute[] = [
  ...peerRoutes,
  ...addRoutes,
  ...pinRoutes,
  ...healthRoutes,
  ...eventRoutes,
  ...inviteRoutes,
  ...contentRoutes
]
export const endpointOf = ([method, path, , operation]: RestRoute): Endpoint => [method, path, operation]

/** The endpoints that every peer serves. `POST /token` is handled in service.ts when authentication is enabled. */
export const endpoints: readonly Endpoint[] = [
  ...restRoutes.map(endpointOf),
  ['POST', '/token', 'token']
]

/** Adds the access rules from a route's definition to the route. */
function guarded ([method, path, handler, operation]: RestRoute): Route<RouteContext> {
  const { scopes, needs }: Pick<Definition, 'scopes' | 'needs'> = allRoutes[operation]
  return [method, path, handler, scopes, uploadScopes[operation], needs]
}

export function createApi (cluster: Cluster, { invitation, describe, routes = [], ...options }: ApiOptions = {}): Api {
  let description: JsonObject | undefined
  const openApi = describe === undefined
    ? undefined
    : (): JsonObject =>
      description ??= describe([...endpoints, ...routes.map(endpointOf)], { isSecured: options.login !== undefined })
  return createService({
    ...options,
    routes: [...restRoutes, ...routes].map(guarded),
    loginPath: allRoutes.login.path,
    context: (parts) => ({
      ...parts,
      cluster: clusterOf(cluster, options.tokens, parts.grant),
      invitation,
      openApi,
      tokens: options.tokens
    })
  })
}

export const notInTabsError = (status: number, route: string): ApiError =>
  new ApiError(
    status,
    `${route} is not available in a browser tab. Call it on a server, with new ClusterClient({ url })`,
    {
      errorCode: 'unknown_method'
    }
  )

/**
 * Creates the API for callers in the same process. It has no authentication and no CORS rules, so never serve it over
 * a network.
 */
export function createLocalApi (
  cluster: Cluster,
  { invitation, routes = [] }: Pick<ApiOptions, 'invitation'> & {
    readonly routes?: ReadonlyArray<RestRoute<string>> | undefined
  }
): Api {
  const { route, close } = createRouter<RouteContext>({
    routes: [
      ...[...restRoutes, ...routes].map(([method, path, handler]) => [method, path, handler] as const),
      ['POST', '/token', () => failure(notInTabsError(401, 'POST /token'))]
    ],
    context: (parts) => ({ ...parts, cluster, invitation, openApi: undefined, tokens: undefined }),
    problem: failureWith,
    notFound: (method, path) => failure(notInTabsError(404, `${method} ${path}`))
  })
  const access = { isAuthenticated: false, grant: undefined, rights: localRights, isStillAuthorized: async () => true }
  return { close, fetch: async (request) => await route(request, access) }
}
