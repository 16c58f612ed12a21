/**
 * The request handling shared by all HTTP APIs of a peer: authentication, CORS, redirects and routing. An API is one
 * function from request to response; HTTP server adapters only handle the transport.
 */
import { TrieRouter } from 'hono/router/trie-router'
import type { Clock } from '../component.ts'
import { errorText, systemClock } from '../component.ts'
import { percentDecode } from '../encoding/file-names.ts'
import { candidatesIn } from '../errors.ts'
import type { Login } from './auth/auth.ts'
import type { TokenGate } from './auth/token-gate.ts'
import type { Grant } from './auth/tokens.ts'
import { badRequest, statusOf } from './errors.ts'
import type { CorsOptions } from './http/cors.ts'
import { createCors } from './http/cors.ts'
import type { Problem } from './http/problem.ts'
import type { ApiRequest, HeaderList } from './http/response.ts'
import { ApiResponse, empty, failureWith } from './http/response.ts'
import type { RequestParts, Route } from './routes/route.ts'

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

// Creates a hono router for the routes. Hono's application class is not used, because it cannot send trailers, treats
// HEAD as GET, and never responds with 405.
function createRouter<C> (routes: ReadonlyArray<Route<C>>): TrieRouter<Route<C> | undefined> {
  const router = new TrieRouter<Route<C> | undefined>()
  for (const route of routes) router.add(route[0], route[1], route)
  for (const path of new Set(routes.map(([, path]) => path))) router.add('ALL', path, undefined)
  return router
}

/**
 * Percent-decodes a path parameter. With `allowBytes`, the result need not be valid UTF-8. Only `GET /ipfs/…` allows
 * this, because the other routes pass their parameters to kubo as text.
 */
function decodeSegment (text: string, allowBytes: boolean): string {
  const decoded = percentDecode(text)
  if (decoded !== undefined && (allowBytes || decoded.isWellFormed())) return decoded
  throw badRequest(`invalid URL escape in ${JSON.stringify(text.slice(0, 64))}`)
}

/** Splits a URL into its raw path and query. The `URL` class is avoided because it would normalize both. */
export function splitUrl (url: string): { readonly path: string, readonly search: string } {
  const [, path = '', search = ''] = /^[a-z][a-z0-9+.-]*:\/\/[^/?#]*([^?#]*)(\?[^#]*)?/i.exec(url) ?? []
  return { path: path === '' ? '/' : path, search }
}

export function createService<C> (
  {
    routes,
    context,
    pages,
    problem = failureWith,
    cors: corsOptions,
    headers = {},
    login,
    tokens,
    clock = systemClock
  }: ServiceComponents<C>
): Api {
  const router = createRouter(routes)
  const cors = createCors(corsOptions)
  const closing = new AbortController()
  const auth = login?.(problem, { tokens, clock })
  const extra: HeaderList = Object.entries(headers).flatMap(([name, values]) =>
    values.map((value) => [name, value] as const)
  )

  const errorResponse = (error: unknown): ApiResponse =>
    problem(statusOf(error), errorText(error), [], candidatesIn(error))

  const route = async (
    request: ApiRequest,
    path: string,
    search: string,
    user: string | undefined,
    grant: Grant | undefined
  ): Promise<ApiResponse> => {
    if (path.length > 1 && path.endsWith('/')) {
      const location = path.replaceAll(/\/{2,}/g, '/').replace(/\/$/, '') + search
      const href = location.replaceAll('&', '&amp;').replaceAll('"', '&#34;').replaceAll('<', '&lt;')
      return new ApiResponse({
        status: 307,
        headers: [['Content-Type', 'text/html; charset=utf-8'], ['Location', location === '' ? '/' : location]],
        body: request.method === 'GET' ? `<a href="${href}">Temporary Redirect</a>.\n\n` : undefined
      })
    }
    if (path.includes('//')) {
      return new ApiResponse({ status: 301, headers: [['Location', path.replaceAll(/\/{2,}/g, '/') + search]] })
    }
    if (path === '/token') {
      if (request.method !== 'POST') return empty(405)
      if (grant !== undefined) return problem(403, 'forbidden: a scoped token cannot create other tokens').with(extra)
      return (auth === undefined || user === undefined ? problem(401, 'unauthorized') : await auth.token(user)).with(
        extra
      )
    }
    const [matches] = router.match(request.method, path)
    const found = matches[0]
    if (found === undefined) return problem(404, 'not found').with(extra)
    const [route, params] = found as [Route<C> | undefined, Readonly<Record<string, string>>]
    if (route === undefined) return empty(405)
    const [, , handler, needed = ['admin']] = route
    const missing = grant === undefined || grant.scopes.includes('admin')
      ? []
      : needed.filter((scope) => !grant.scopes.includes(scope))
    if (missing.length > 0) {
      return problem(403, `forbidden: this token lacks the scope ${missing.join(', ')}`).with(extra)
    }
    // The router reuses its result object, so copy the parameters before the first await.
    const variables = { ...params }
    try {
      const response = await handler(
        context({
          clock,
          closing: closing.signal,
          request,
          isAuthenticated: user !== undefined || grant?.scopes.includes('admin') === true,
          grant,
          query: new URLSearchParams(search),
          param: (name) => decodeSegment(variables[name] ?? '', path.startsWith('/ipfs/'))
        })
      )
      return response.with(extra)
    } catch (error) {
      return errorResponse(error).with(extra)
    }
  }

  return {
    close: () => {
      closing.abort()
    },
    fetch: async (request) => {
      const { path, search } = splitUrl(request.url)
      const page = await pages?.(request, path).catch(errorResponse)
      if (page !== undefined) return page.with(extra)
      const checked = auth === undefined ? {} : await auth.check(request, path)
      if (checked instanceof ApiResponse) return checked.with(extra)
      const preflight = cors.preflight(request)
      if (preflight !== undefined) return new ApiResponse({ status: 204, headers: preflight })
      const response = cors.isForbidden(request)
        ? problem(
          403,
          'forbidden: cors_allowed_origins and cors_allowed_methods do not allow this cross-origin request'
        ).with(extra)
        : await route(request, path, search, checked.user, checked.grant)
      return response.with(cors.headers(request))
    }
  }
}
