/** Parses and applies the `_redirects` file of a website (https://specs.ipfs.tech/http-gateways/web-redirects-file/). */
import { percentDecode, percentEncode } from '../../base/encoding/file-names.ts'
import { DecodeError } from '../../base/errors.ts'

/** The size limit of the file in bytes, from the specification. */
export const maxRedirectsSize = 65_536

const statuses = [200, 301, 302, 303, 307, 308, 404, 410, 451]
const isExternal = (to: string): boolean => /^(?:https?|ipfs|ipns):\/\//.test(to)

export const isRedirect = (status: number): boolean => status >= 300 && status < 400

export interface Redirect {
  /** The target path or URL. In a rule, it may use the placeholders of `from`, and `:splat` for the match of `*`. */
  readonly to: string
  /** A 3xx status redirects the client. With any other status, the file at `to` is served. */
  readonly status: number
}

export interface RedirectRule extends Redirect {
  /** The segments to match. `:name` matches any one segment, and a final `*` matches the rest. */
  readonly from: readonly string[]
  /** The only host to which the rule applies. Undefined unless the source of the rule is a full URL. */
  readonly host: string | undefined
  /** True if the rule also applies to a path that exists. */
  readonly isForced: boolean
}

/** The requested host and path. */
interface Requested {
  readonly host: string
  readonly segments: readonly string[]
}

/**
 * Splits an HTTP URL or a plain path into host and path. The scheme and the port are dropped, because a proxy may have
 * changed them.
 */
function splitHost (url: string): { readonly host: string | undefined, readonly path: string } {
  const [, host, path] = /^https?:\/\/([^/:?#]+)(?::\d+)?(.*)$/i.exec(url) ?? []
  return { host: host?.toLowerCase(), path: path === undefined ? url : path || '/' }
}

/** Splits a URL path into decoded segments. Returns undefined if it has an invalid escape. */
export function segmentsOf (path: string): readonly string[] | undefined {
  const segments = path.split('/').filter((segment) => segment !== '').map(percentDecode)
  return segments.every((segment) => segment !== undefined) ? segments : undefined
}

const unparsable = (reason: string): DecodeError => new DecodeError(`could not parse _redirects: ${reason}`)

function parseRule (line: string, number: number): RedirectRule {
  const invalid = (reason: string): DecodeError => unparsable(`line ${number}: ${reason}`)
  const [source = '', to = '', code = '301', ...rest] = line.split(/\s+/)
  const { host, path } = splitHost(source)
  const [from, status] = [segmentsOf(path), Number(code.replace(/!$/, ''))]
  if (to === '') throw invalid('the target is missing. Write the rule as "from to [status]"')
  if (rest.length > 0) {
    throw invalid('conditions and query matches are not supported. Write the rule as "from to [status]"')
  }
  if (!statuses.includes(status)) throw invalid(`the status must be one of ${statuses.join(', ')}`)
  if (!path.startsWith('/') || from === undefined) throw invalid('"from" must be a path that begins with /, or a URL')
  if (host?.includes('*') === true) throw invalid('a host cannot contain *. Write one rule for each host')
  if (path.includes('*') && (!path.endsWith('/*') || path.indexOf('*') < path.length - 1)) {
    throw invalid('* must be the last segment, as in /blog/*')
  }
  const names = from.filter((segment) => segment.startsWith(':'))
  if (new Set(names).size < names.length) throw invalid('a placeholder is repeated. Give each a different name')
  if (!to.startsWith('/') && !(isExternal(to) && isRedirect(status))) {
    throw invalid('"to" must be a path that begins with /, or a URL with a 3xx status')
  }
  return { from, host, to, status, isForced: code.endsWith('!') }
}

/**
 * Parses a `_redirects` file. Throws DecodeError if the file is too large, or at the first invalid line. The caller
 * needs to read only `maxRedirectsSize + 1` bytes, which is enough to detect an oversized file.
 */
export function parseRedirects (bytes: Uint8Array): readonly RedirectRule[] {
  if (bytes.length > maxRedirectsSize) {
    throw unparsable('the redirects file size cannot exceed 64 KiB. Combine rules with placeholders, or remove some')
  }
  return new TextDecoder().decode(bytes).split('\n').flatMap((text, at) => {
    const line = text.trim()
    return line === '' || line.startsWith('#') ? [] : parseRule(line, at + 1)
  })
}

/** Returns the percent-encoded values of the placeholders, or undefined if the path does not match. */
function placeholders (from: readonly string[], segments: readonly string[]): ReadonlyMap<string, string> | undefined {
  const values = new Map<string, string>()
  for (const [at, pattern] of from.entries()) {
    if (pattern === '*') return values.set(':splat', segments.slice(at).map(percentEncode).join('/'))
    const segment = segments[at]
    if (segment !== undefined && pattern.startsWith(':')) values.set(pattern, percentEncode(segment))
    else if (segment !== pattern) return undefined
  }
  return from.length === segments.length ? values : undefined
}

/** Returns true if a redirect leads back to the request, for example if it only adds a slash or changes the scheme. */
function isLoop ({ to, status }: Redirect, { host, segments }: Requested): boolean {
  const target = splitHost(to.replace(/[?#].*/, ''))
  return isRedirect(status) && (target.host ?? host) === host
    && segmentsOf(target.path)?.join('/') === segments.join('/')
}

/** Applies the first rule that matches a request and does not redirect it to itself. */
export function applyRedirects (rules: readonly RedirectRule[], request: Requested): Redirect | undefined {
  for (const { from, host = request.host, to, status } of rules) {
    const values = host === request.host ? placeholders(from, request.segments) : undefined
    const result = values && { to: to.replaceAll(/:\w+/g, (name) => values.get(name) ?? name), status }
    if (result !== undefined && !isLoop(result, request)) return result
  }
  return undefined
}

/** Adds the query of the request to the target of a redirect. Its parameters replace those of the rule. */
export function withQuery (to: string, query: URLSearchParams): string {
  if (query.size === 0) return to
  const [, path = '', search = '', fragment = ''] = /^([^?#]*)([^#]*)(.*)$/.exec(to) ?? []
  const kept = [...new URLSearchParams(search)].filter(([name]) => !query.has(name))
  return `${path}?${new URLSearchParams([...kept, ...query]).toString()}${fragment}`
}
