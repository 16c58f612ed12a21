/**
 * Cross-origin protection for the IPFS proxy. Kubo rejects requests from other sites unless its CORS headers allow
 * their origin. The proxy applies the same rule to the commands that it intercepts. Non-browser clients are always
 * allowed.
 */
import { originOf } from '../http/cors.ts'
import { isOwnName } from '../http/hosts.ts'
import type { ApiRequest } from '../http/response.ts'
import { ApiResponse } from '../http/response.ts'

/** Builds the same 403 response as kubo. */
export const forbidden = (): ApiResponse =>
  new ApiResponse({
    status: 403,
    headers: [['Content-Type', 'text/plain; charset=utf-8'], ['Vary', 'Origin'], ['X-Content-Type-Options', 'nosniff']],
    body: '403 - Forbidden\n'
  })

/**
 * Returns true if the request comes from a web page that may not use the proxy. The `allows` callback reports whether
 * kubo accepts a given origin.
 */
export async function isForbidden (
  { headers }: ApiRequest,
  allows: (origin: string) => Promise<boolean>
): Promise<boolean> {
  const [origin, referer, host] = [headers.get('origin'), headers.get('referer'), headers.get('host') ?? '']
  const pages = new Set([...origin === null ? [] : [origin], ...referer === null ? [] : [originOf(referer)]])
  // Some browser requests have neither an Origin nor a Referer header. Recognize them by their user agent, and forbid
  // them.
  if (pages.size === 0) return /^Mozilla(?!.*Electron)/s.test(headers.get('user-agent') ?? '')
  for (const page of pages) if (!(isOwnName(host) && page === `http://${host}`) && !await allows(page)) return true
  return false
}
