/**
 * Tickets let a browser load one CID from an API that requires credentials. `<img>`, `<video>` and downloads cannot
 * send an Authorization header, and credentials in a URL would end up in the history and in logs.
 *
 * A ticket stands for the Authorization header of the request that created it. The header is checked again on each use,
 * so revoking a token or changing a password also ends its tickets.
 */
import { createHmac, randomBytes } from 'node:crypto'
import { downloadsApi } from '../../src/api/definitions/downloads.ts'
import type { ApiRequest } from '../../src/api/http/response.ts'
import { failureWith } from '../../src/api/http/response.ts'
import { handle } from '../../src/api/routes/handle.ts'
import type { RestRoute } from '../../src/api/routes/route.ts'
import type { Api } from '../../src/api/service.ts'
import { splitUrl } from '../../src/api/service.ts'
import { LruMap } from '../../src/base/collections/bounded-map.ts'
import type { Clock } from '../../src/base/component.ts'
import { systemClock } from '../../src/base/component.ts'

/** How long a ticket is valid after it was last requested, in ms. */
const lifetime = 3_600_000
const maxTickets = 4096

interface Ticket {
  readonly cid: string
  readonly authorization: string | null
  readonly expires: number
}

export interface ContentTickets {
  /** `GET /tickets/<cid>`, which issues a ticket. */
  readonly route: RestRoute
  /** Wraps an API, so that it accepts `?ticket=` on `/ipfs/<cid>` and `/archive/<cid>`. */
  readonly accept: (api: Api) => Api
}

/**
 * Copies a request, replacing its `authorization` header. Also sets `sec-fetch-site` to `none`, so that the copy passes
 * the same-origin check. This is safe although the request has no `origin` header, because its ticket proves that the
 * page that sent it may use the API.
 */
function withAuthorization ({ method, url, headers, signal }: ApiRequest, authorization: string | null): ApiRequest {
  const replaced = new Map([['authorization', authorization], ['sec-fetch-site', 'none']])
  return {
    method,
    url,
    signal,
    body: null,
    headers: { get: (name) => replaced.has(name) ? replaced.get(name) ?? null : headers.get(name) }
  }
}

export function contentTickets (clock: Clock = systemClock): ContentTickets {
  const key = randomBytes(32)
  const tickets = new LruMap<string, Ticket>(maxTickets)
  return {
    route: handle(downloadsApi.ticket, ({ request, param }) => {
      // Keep the CID as a string, because the ticket is valid only for URLs that spell the CID in exactly this way.
      const cid = param('cid')
      const authorization = request.headers.get('authorization')
      // A repeated request renews the same ticket, so that the URL of a playing video stays valid.
      const ticket = createHmac('sha256', key).update(`${cid} ${authorization}`).digest('base64url')
      tickets.set(ticket, { cid, authorization, expires: clock.now() + lifetime })
      return { ticket }
    }),
    accept: (api) => ({
      close: api.close,
      fetch: async (request) => {
        if (!request.url.includes('ticket=')) return await api.fetch(request)
        const { path, search } = splitUrl(request.url)
        const given = new URLSearchParams(search).get('ticket')
        if (given === null) return await api.fetch(request)
        const ticket = tickets.get(given)
        const isValid = ticket !== undefined && clock.now() < ticket.expires
          && ['GET', 'HEAD'].includes(request.method)
          && [`/ipfs/${ticket.cid}`, `/archive/${ticket.cid}`].includes(path)
        const response = isValid ? await api.fetch(withAuthorization(request, ticket.authorization)) : undefined
        // Never respond with 401, which would open the browser's login prompt.
        return response === undefined || response.status === 401
          ? failureWith(403, 'forbidden: the ticket has expired or is for other content. Open it from the dashboard')
          : response
      }
    })
  }
}
