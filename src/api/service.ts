/**
 * The request handling shared by all HTTP APIs of a peer: authentication, CORS, redirects and routing. An API is one
 * function from request to response; HTTP server adapters only handle the transport.
 */
import type { Clock, Logger } from '../base/component.ts'
import { systemClock } from '../base/component.ts'
import type { OnSent } from '../features/customers/downloads.ts'
import type { Caller, Login } from './auth/auth.ts'
import { rightsOf, whyRefused } from './auth/rights.ts'
import { hasScope, isUploadToken } from './auth/scopes.ts'
import type { TokenGate } from './auth/token-gate.ts'
import { isScopedToken } from './auth/tokens.ts'
import { withoutDetails } from './auth/upload-errors.ts'
import type { CorsOptions } from './http/cors.ts'
import { createCors } from './http/cors.ts'
import type { Problem } from './http/problem.ts'
import type { ApiRequest, HeaderList } from './http/response.ts'
import { ApiResponse, counted, empty, failureWith } from './http/response.ts'
import { createRouter, errorResponse, splitUrl } from './router.ts'
import type { RequestParts, Route } from './routes/route.ts'

export { splitUrl } from './router.ts'

/**
 * Serves a static page, or returns undefined if the request is not for a static page. `path` is the raw path without
 * the query.
 */
export type Pages = (request: ApiRequest, path: string) => Promise<ApiResponse | undefined>

/** Options common to all APIs. */
export interface ServiceOptions {
  readonly cors?: CorsOptions | undefined
  /** Headers added to every response except redirects and 405. @default none */
  readonly headers?: Readonly<Record<string, readonly string[]>> | undefined
  /** The authenticator, created by `loginWith`. If omitted, anyone who can connect has access. */
  readonly login?: Login | undefined
  /** Scoped tokens to accept in addition to the credentials. @default none */
  readonly tokens?: TokenGate | undefined
  /** Logs the error details that are hidden from callers with an upload token. @default silent */
  readonly log?: Logger | undefined
  /** Receives the bytes that are sent to callers with an upload token. @internal */
  readonly onSent?: OnSent | undefined
  /** @default systemClock */
  readonly clock?: Clock | undefined
}

export interface ServiceComponents<C> extends ServiceOptions {
  readonly routes: ReadonlyArray<Route<C>>
  /** Builds a handler's context from the parsed request. */
  readonly context: (parts: RequestParts) => C
  /** Static pages served alongside the API, without authentication. @default none */
  readonly pages?: Pages | undefined
  /** Formats error responses. Defaults to the REST API's `{"code","message"}`. */
  readonly problem?: Problem | undefined
  /** The `aud` claim of the JWTs that this API issues. @default none */
  readonly audience?: string | undefined
  /** The path of a route that needs no credentials, because it issues them. @default none */
  readonly loginPath?: string | undefined
}

export interface Api {
  /**
   * Handles a request, which is a web Request or the `ApiRequest` subset of it. Never rejects: errors become responses.
   */
  readonly fetch: (request: ApiRequest) => Promise<ApiResponse>
  /**
   * Ends all long-lived responses, such as event streams. Long-lived responses that start after this call end
   * immediately.
   */
  readonly close: () => void
}

const crossOriginRefusal = 'cors_allowed_origins and cors_allowed_methods do not allow this cross-origin request'
const privateNote = '. This API has no credentials, so add the exact origin of the page there'

export function createService<C> (components: ServiceComponents<C>): Api {
  const {
    routes,
    context,
    pages,
    problem = failureWith,
    audience,
    loginPath,
    cors: corsOptions,
    headers = {},
    login,
    tokens,
    log,
    onSent,
    clock = systemClock
  } = components
  const cors = createCors(corsOptions)
  const auth = login?.(problem, { tokens, clock, audience })
  const extra: HeaderList = Object.entries(headers).flatMap(([name, values]) =>
    values.map((value) => [name, value] as const)
  )
  const router = createRouter({ routes, context, problem, extra, clock })

  const route = async (request: ApiRequest, path: string, { user, grant }: Caller): Promise<ApiResponse> => {
    if (path === '/token') {
      if (request.method !== 'POST') return empty(405)
      if (grant !== undefined) return problem(403, 'forbidden: a scoped token cannot create other tokens').with(extra)
      return (auth === undefined || user === undefined ? problem(401, 'unauthorized') : await auth.token(user)).with(
        extra
      )
    }
    const rights = await rightsOf(request, { user, grant }, async (text) => await tokens?.check(text, clock.now()))
    const response = await router.route(request, {
      isAuthenticated: user !== undefined || (grant !== undefined && hasScope(grant, 'admin')),
      grant,
      rights,
      isStillAuthorized: async () => !(await auth?.check(request, path) instanceof ApiResponse),
      refusal: ([, , , scopes = ['admin'], uploadScopes, needs]) => {
        const reason = whyRefused({ scopes, uploadScopes, needs }, grant, rights)
        return reason === undefined ? undefined : problem(403, `forbidden: ${reason}`)
      }
    })
    if (grant === undefined || !isUploadToken(grant)) return response
    const { status, headers, body, trailers } = withoutDetails(response, problem, log)
    const onBytes = (bytes: number): void => onSent?.(grant.owner, 'token', bytes)
    return new ApiResponse({ status, headers, trailers, body: response.status < 300 ? counted(body, onBytes) : body })
  }

  return {
    close: router.close,
    fetch: async (request) => {
      const { path } = splitUrl(request.url)
      const page = await pages?.(request, path).catch((error: unknown) => errorResponse(problem, error))
      if (page !== undefined) return page.with(extra)
      const checked = auth === undefined || path === loginPath ? {} : await auth.check(request, path)
      if (checked instanceof ApiResponse) {
        // Like Go, send no CORS headers with a 401, unless the request has a scoped token. A page with such a token
        // needs the headers to distinguish an expired token from a network failure.
        const hasToken = isScopedToken(request.headers.get('authorization')?.replace(/^bearer\s+/i, '') ?? '')
        return checked.with([...extra, ...hasToken ? cors.headers(request) : []])
      }
      const preflight = cors.preflight(request)
      if (preflight !== undefined) return new ApiResponse({ status: 204, headers: preflight })
      const response = cors.isForbidden(request)
        ? problem(403, `forbidden: ${crossOriginRefusal}${corsOptions?.isPrivate === true ? privateNote : ''}`).with(
          extra
        )
        : await route(request, path, checked)
      return response.with(cors.headers(request))
    }
  }
}
