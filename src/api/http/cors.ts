/** CORS rules and cross-origin request protection for the API. */
import type { ApiRequest, HeaderList } from './response.ts'

export interface CorsOptions {
  /** `*` alone allows every origin; a single `*` inside an origin is a wildcard. @default ['*'] */
  readonly allowedOrigins?: readonly string[] | undefined
  /**
   * While this returns true, two kinds of entries in `allowedOrigins` are ignored: those with a wildcard, and `null`,
   * which is the origin of every sandboxed page.
   * @default () => false
   */
  readonly exactOriginsOnly?: (() => boolean) | undefined
  /**
   * If true, `*` in `allowedOrigins` matches only pages on `localhost`, `127.0.0.1` and `[::1]`. A page that is not
   * allowed gets 403 even for read requests, so that it cannot embed private files.
   * @default false
   */
  readonly isPrivate?: boolean | undefined
  /** @default ['GET'] */
  readonly allowedMethods?: readonly string[] | undefined
  /** Allowed request headers. An empty list means accept, content-type and x-requested-with. @default [] */
  readonly allowedHeaders?: readonly string[] | undefined
  /** @default Content-Type, X-Stream-Output, X-Chunked-Output, X-Content-Length */
  readonly exposedHeaders?: readonly string[] | undefined
  /** @default true */
  readonly allowCredentials?: boolean | undefined
  /** How long a preflight result may be cached, in ms; 0 omits the header. @default 0 */
  readonly maxAge?: number | undefined
}

const defaultHeaders = ['accept', 'content-type', 'x-requested-with']

export interface Cors {
  /** Returns the headers for a preflight response, or undefined if the request is not a preflight. */
  readonly preflight: (request: ApiRequest) => HeaderList | undefined
  /** Returns the CORS headers for the response to a request that is not a preflight. */
  readonly headers: (request: ApiRequest) => HeaderList
  /**
   * Returns true if the request must be rejected as cross-site request forgery: it changes state, comes from another
   * origin, and is not allowed by the CORS rules. Browsers send simple requests without a preflight, so any web page
   * could otherwise pin on the visitor's machine. Requests without an origin (non-browser clients) are allowed. Matches
   * Go's http.CrossOriginProtection, except with `isPrivate`.
   */
  readonly isForbidden: (request: ApiRequest) => boolean
}

const localOrigin = /^https?:\/\/(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?$/i
const sameOriginOnly = ['Cross-Origin-Resource-Policy', 'same-origin'] as const
const safeMethods = new Set(['GET', 'HEAD', 'OPTIONS'])

/** Checks whether the request comes from a page served by this API, or was not sent by a web page at all. */
export function isSameOrigin ({ headers }: ApiRequest): boolean {
  const site = headers.get('sec-fetch-site')
  if (site !== null) return site === 'same-origin' || site === 'none'
  // Without Sec-Fetch-Site, compare Origin with Host. Browsers omit Sec-Fetch-Site over plain HTTP, except to
  // localhost.
  const origin = headers.get('origin')
  return origin === null || origin.replace(/^https?:\/\//, '') === headers.get('host')
}

/** Returns the origin of a Referer header, or the string `null`, which browsers send for an unknown origin. */
export const originOf = (referer: string): string => URL.canParse(referer) ? new URL(referer).origin : 'null'

function matchesOrigin (pattern: string, origin: string): boolean {
  const [before = '', after] = pattern.split('*')
  return after === undefined
    ? pattern === origin
    : origin.length >= before.length + after.length && origin.startsWith(before) && origin.endsWith(after)
}

export function createCors (
  {
    allowedOrigins = ['*'],
    exactOriginsOnly = () => false,
    isPrivate = false,
    allowedMethods = ['GET'],
    allowedHeaders = [],
    exposedHeaders = ['Content-Type', 'X-Stream-Output', 'X-Chunked-Output', 'X-Content-Length'],
    allowCredentials = true,
    maxAge = 0
  }: CorsOptions = {}
): Cors {
  const exactOrigins = allowedOrigins.filter((origin) => !/\*|^null$/i.test(origin))
  const origins = (): readonly string[] => exactOriginsOnly() ? exactOrigins : allowedOrigins
  const methods = new Set(allowedMethods.map((method) => method.toUpperCase()))
  const headers = new Set(
    (allowedHeaders.length === 0 ? defaultHeaders : allowedHeaders).map((header) => header.toLowerCase())
  )
  const anyHeader = headers.has('*')
  const admits = (origin: string): boolean =>
    origins().some((pattern) =>
      isPrivate && pattern === '*'
        ? localOrigin.test(origin)
        : matchesOrigin(pattern.toLowerCase(), origin.toLowerCase())
    )
  const isAllowed = (origin: string, method: string): boolean => methods.has(method) && admits(origin)
  /**
   * Returns true if the request may read a response. A navigation is always allowed, because a page cannot read the
   * document that a link opens. A request for an embedded file has no Origin header, so its Referer is checked.
   */
  const mayRead = ({ headers: given }: ApiRequest): boolean =>
    !isPrivate || given.get('sec-fetch-dest') === 'document'
    || admits(given.get('origin') ?? originOf(given.get('referer') ?? ''))
  /**
   * Returns true if a page that is not allowed may have sent this request, which has no Origin header. Over plain HTTP
   * to a LAN address, browsers omit Sec-Fetch-Site too, so only the browser can refuse to embed the response.
   */
  const mayBeFromOtherSite = (request: ApiRequest): boolean =>
    request.headers.get('sec-fetch-site') === null && !mayRead(request)
  const common = (origin: string): HeaderList => [
    ['Access-Control-Allow-Origin', !isPrivate && origins().includes('*') ? '*' : origin],
    ...allowCredentials ? [['Access-Control-Allow-Credentials', 'true'] as const] : []
  ]
  const vary: HeaderList = [['Vary', 'Origin']]
  return {
    preflight: (request) => {
      const method = request.headers.get('access-control-request-method')
      if (request.method !== 'OPTIONS' || method === null) return undefined
      const base: HeaderList = [['Vary', 'Origin, Access-Control-Request-Method, Access-Control-Request-Headers']]
      const origin = request.headers.get('origin')
      const requested = request.headers.get('access-control-request-headers') ?? ''
      const wanted = requested.split(',').map((header) => header.trim().toLowerCase()).filter((header) => header !== '')
      if (
        origin === null || !isAllowed(origin, method.toUpperCase())
        || !(anyHeader || wanted.every((header) => headers.has(header)))
      ) return base
      return [
        ...base,
        ...common(origin),
        ['Access-Control-Allow-Methods', method.toUpperCase()],
        ...wanted.length > 0 ? [['Access-Control-Allow-Headers', requested] as const] : [],
        ...maxAge >= 1000 ? [['Access-Control-Max-Age', String(Math.floor(maxAge / 1000))] as const] : []
      ]
    },
    isForbidden: (request) =>
      !isSameOrigin(request)
      && !(safeMethods.has(request.method)
        ? mayRead(request)
        : isAllowed(request.headers.get('origin') ?? '', request.method)),
    headers: (request) => {
      const origin = request.headers.get('origin')
      if (origin === null) return mayBeFromOtherSite(request) ? [...vary, sameOriginOnly] : vary
      if (!isAllowed(origin, request.method)) return vary
      return [
        ...vary,
        ...common(origin),
        ...exposedHeaders.length > 0 ? [['Access-Control-Expose-Headers', exposedHeaders.join(', ')] as const] : []
      ]
    }
  }
}
