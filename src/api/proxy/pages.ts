/**
 * Which web pages may change something through the proxy. Kubo refuses those of other sites by a rule of its own,
 * unless its CORS headers allow their origin. The same must hold for the commands that the cluster answers. Programs
 * are always let in.
 */
import type { ApiRequest } from '../http/response.ts'
import { ApiResponse } from '../http/response.ts'

/** Names that no stranger's DNS can point here. */
const isOwnName = (host: string): boolean => /^(localhost|\d{1,3}(\.\d{1,3}){3}|\[[0-9a-f:.]+\])(:\d+)?$/i.test(host)

/** As kubo answers. */
export const forbidden = (): ApiResponse =>
  new ApiResponse({
    status: 403,
    headers: [['Content-Type', 'text/plain; charset=utf-8'], ['Vary', 'Origin'], ['X-Content-Type-Options', 'nosniff']],
    body: '403 - Forbidden\n'
  })

function originOf (referer: string): string {
  try {
    return new URL(referer).origin
  } catch {
    return 'null'
  }
}

/** Whether a page asks that may not; `allows` says whether kubo lets pages of an origin in. */
export async function isForbidden (
  { headers }: ApiRequest,
  allows: (origin: string) => Promise<boolean>
): Promise<boolean> {
  const [origin, referer, host] = [headers.get('origin'), headers.get('referer'), headers.get('host') ?? '']
  const pages = new Set([...origin === null ? [] : [origin], ...referer === null ? [] : [originOf(referer)]])
  // Some requests of a page do not say whose it is.
  if (pages.size === 0) return /^Mozilla(?!.*Electron)/s.test(headers.get('user-agent') ?? '')
  for (const page of pages) if (!(isOwnName(host) && page === `http://${host}`) && !await allows(page)) return true
  return false
}
