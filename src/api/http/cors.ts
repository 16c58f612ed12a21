/** Cross-origin rules of the API, and who is kept out by them. */
import type { ApiRequest, HeaderList } from './response.ts'

export interface CorsOptions {
  /** `*` alone is everybody; one `*` inside an origin is a wildcard. @default ['*'] */
  readonly allowedOrigins?: readonly string[] | undefined
  /** @default ['GET'] */
  readonly allowedMethods?: readonly string[] | undefined
  /** Request headers; none means accept, content-type, x-requested-with. @default [] */
  readonly allowedHeaders?: readonly string[] | undefined
  /** @default Content-Type, X-Stream-Output, X-Chunked-Output, X-Content-Length */
  readonly exposedHeaders?: readonly string[] | undefined
  /** @default true */
  readonly allowCredentials?: boolean | undefined
  /** How long a preflight is good for, in ms; 0 = not said. @default 0 */
  readonly maxAge?: number | undefined
}

const defaultHeaders = ['accept', 'content-type', 'x-requested-with']

export interface Cors {
  /** Headers of the answer to a preflight; undefined when the request is none. */
  readonly preflight: (request: ApiRequest) => HeaderList | undefined
  /** Headers of any other answer. */
  readonly headers: (request: ApiRequest) => HeaderList
  /**
   * Whether a page of another site asks for a change that the rules do not allow. Browsers send simple requests without
   * a preflight, so otherwise every page could pin on the machine where it is read. Programs send no origin. The rule
   * is that of Go's http.CrossOriginProtection.
   */
  readonly refuses: (request: ApiRequest) => boolean
}

const reading = new Set(['GET', 'HEAD', 'OPTIONS'])

/** Of a page that this API itself has served, or of no page. */
function isOwn ({ headers }: ApiRequest): boolean {
  const site = headers.get('sec-fetch-site')
  if (site !== null) return site === 'same-origin' || site === 'none'
  // Browsers do not tell the site over plain HTTP, but on this machine.
  const origin = headers.get('origin')
  return origin === null || origin.replace(/^https?:\/\//, '') === headers.get('host')
}

function matchesOrigin (pattern: string, origin: string): boolean {
  const [before = '', after] = pattern.split('*')
  return after === undefined
    ? pattern === origin
    : origin.length >= before.length + after.length && origin.startsWith(before) && origin.endsWith(after)
}

export function createCors (
  {
    allowedOrigins = ['*'],
    allowedMethods = ['GET'],
    allowedHeaders = [],
    exposedHeaders = ['Content-Type', 'X-Stream-Output', 'X-Chunked-Output', 'X-Content-Length'],
    allowCredentials = true,
    maxAge = 0
  }: CorsOptions = {}
): Cors {
  const everybody = allowedOrigins.includes('*')
  const methods = new Set(allowedMethods.map((method) => method.toUpperCase()))
  const headers = new Set(
    (allowedHeaders.length === 0 ? defaultHeaders : allowedHeaders).map((header) => header.toLowerCase())
  )
  const anyHeader = headers.has('*')
  const isAllowed = (origin: string, method: string): boolean =>
    methods.has(method)
    && (everybody || allowedOrigins.some((pattern) => matchesOrigin(pattern.toLowerCase(), origin.toLowerCase())))
  const common = (origin: string): HeaderList => [
    ['Access-Control-Allow-Origin', everybody ? '*' : origin],
    ...allowCredentials ? [['Access-Control-Allow-Credentials', 'true'] as const] : []
  ]
  const vary: HeaderList = [['Vary', 'Origin']]
  return {
    preflight: (request) => {
      const method = request.headers.get('access-control-request-method')
      if (request.method !== 'OPTIONS' || method === null) return undefined
      const answer: HeaderList = [['Vary', 'Origin, Access-Control-Request-Method, Access-Control-Request-Headers']]
      const origin = request.headers.get('origin')
      const asked = request.headers.get('access-control-request-headers') ?? ''
      const wanted = asked.split(',').map((header) => header.trim().toLowerCase()).filter((header) => header !== '')
      if (
        origin === null || !isAllowed(origin, method.toUpperCase())
        || !(anyHeader || wanted.every((header) => headers.has(header)))
      ) return answer
      return [
        ...answer,
        ...common(origin),
        ['Access-Control-Allow-Methods', method.toUpperCase()],
        ...wanted.length > 0 ? [['Access-Control-Allow-Headers', asked] as const] : [],
        ...maxAge >= 1000 ? [['Access-Control-Max-Age', String(Math.floor(maxAge / 1000))] as const] : []
      ]
    },
    refuses: (request) =>
      !reading.has(request.method) && !isOwn(request)
      && !isAllowed(request.headers.get('origin') ?? '', request.method),
    headers: (request) => {
      const origin = request.headers.get('origin')
      if (origin === null || !isAllowed(origin, request.method)) return vary
      return [
        ...vary,
        ...common(origin),
        ...exposedHeaders.length > 0 ? [['Access-Control-Expose-Headers', exposedHeaders.join(', ')] as const] : []
      ]
    }
  }
}
