/** Passes each request to its route, and handles redirects and errors. Access control is in service.ts. */
import { PatternRouter } from 'hono/router/pattern-router'
import type { Clock } from '../base/component.ts'
import { errorText, systemClock } from '../base/component.ts'
import { percentDecode } from '../base/encoding/file-names.ts'
import { escapeHtml } from '../base/encoding/html.ts'
import { errorCodeOf } from '../base/error-codes.ts'
import { candidatesIn } from '../base/errors.ts'
import { badRequest, statusOf } from './errors.ts'
import type { Problem } from './http/problem.ts'
import type { ApiRequest, HeaderList } from './http/response.ts'
import { ApiResponse, empty } from './http/response.ts'
import type { RequestParts, Route } from './routes/route.ts'

export interface RouterComponents<C> {
  readonly routes: ReadonlyArray<Route<C>>
  /** Builds a handler's context from the parsed request. */
  readonly context: (parts: RequestParts) => C
  /** Formats error responses. */
  readonly problem: Problem
  /** Responds to a request for a path that has no route. @default a 404 with the message "not found" */
  readonly notFound?: ((method: string, path: string) => ApiResponse) | undefined
  /** Headers added to every response except redirects and 405. @default none */
  readonly extra?: HeaderList | undefined
  /** @default systemClock */
  readonly clock?: Clock | undefined
}

/** What the sender of a request may do. */
export interface Access<C> extends Pick<RequestParts, 'isAuthenticated' | 'grant' | 'rights' | 'isStillAuthorized'> {
  /** Returns the error response if the sender may not use the route. */
  readonly refusal?: ((route: Route<C>) => ApiResponse | undefined) | undefined
}

export interface Router<C> {
  /** Handles a request. Never rejects: errors become responses. */
  readonly route: (request: ApiRequest, access: Access<C>) => Promise<ApiResponse>
  /** Ends all long-lived responses. */
  readonly close: () => void
}

export const errorResponse = (problem: Problem, error: unknown): ApiResponse =>
  problem(statusOf(error), errorText(error), [], candidatesIn(error), errorCodeOf(error))

/**
 * Percent-decodes a path parameter. With `allowBytes`, the result need not be valid UTF-8. Only download routes set
 * `allowBytes`, because the other routes pass their parameters to kubo as text.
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

/** Returns the first segment of a path, or undefined if it has a character that may be part of a pattern. */
const literalSegment = (path: string): string | undefined => /^\/([\w-]*)(?:\/|$)/.exec(path)?.[1]

export function createRouter<C> (
  { routes, context, problem, notFound = () => problem(404, 'not found'), extra = [], clock = systemClock }:
    RouterComponents<C>
): Router<C> {
  // Use only a router from Hono, and not its application class, which cannot send trailers, treats HEAD as GET, and
  // never responds with 405. PatternRouter is the smallest of Hono's routers.
  // It tests every pattern in turn, so each first path segment gets a router with only the routes that it can match.
  const routerOf = (segment: string | undefined): PatternRouter<Route<C> | undefined> => {
    const router = new PatternRouter<Route<C> | undefined>()
    const own = routes.filter(([, path]) => [segment, undefined].includes(literalSegment(path)))
    for (const route of own) router.add(route[0], route[1], route)
    for (const path of new Set(own.map(([, path]) => path))) router.add('ALL', path, undefined)
    return router
  }
  const routers = new Map(
    Array.from(new Set(routes.map(([, path]) => literalSegment(path))), (segment) => [segment, routerOf(segment)])
  )
  const closing = new AbortController()

  return {
    close: () => {
      closing.abort()
    },
    route: async (request, { refusal, ...access }) => {
      const { path, search } = splitUrl(request.url)
      if (path.length > 1 && path.endsWith('/')) {
        const location = path.replaceAll(/\/{2,}/g, '/').replace(/\/$/, '') + search
        const href = escapeHtml(location)
        return new ApiResponse({
          status: 307,
          headers: [['Content-Type', 'text/html; charset=utf-8'], ['Location', location === '' ? '/' : location]],
          body: request.method === 'GET' ? `<a href="${href}">Temporary Redirect</a>.\n\n` : undefined
        })
      }
      if (path.includes('//')) {
        return new ApiResponse({ status: 301, headers: [['Location', path.replaceAll(/\/{2,}/g, '/') + search]] })
      }
      const router = routers.get(literalSegment(path)) ?? routers.get(undefined)
      const found = router?.match(request.method, path)[0][0]
      if (found === undefined) return notFound(request.method, path).with(extra)
      const [route, params] = found as [Route<C> | undefined, Readonly<Record<string, string>>]
      if (route === undefined) return empty(405)
      const [, , handler] = route
      try {
        const response = refusal?.(route) ?? await handler(
          context({
            clock,
            closing: closing.signal,
            request,
            ...access,
            query: new URLSearchParams(search),
            param: (name) => decodeSegment(params[name] ?? '', name === 'path' && /^\/(?:ipfs|names)\//.test(path))
          })
        )
        return response.with(extra)
      } catch (error) {
        return errorResponse(problem, error).with(extra)
      }
    }
  }
}
