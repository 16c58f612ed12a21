/** URLs from which the browser itself loads the content of a remote peer, for players, frames and downloads. */
import { clientOf } from '../../../src/api/client/client-of.ts'
import { JsonClient } from '../../../src/api/client/json-client.ts'
import { requestOf } from '../../../src/api/client/requests/route-call.ts'
import { webTransport } from '../../../src/api/client/requests/transport.ts'
import { downloadsApi } from '../../../src/api/definitions/downloads.ts'
import { percentEncode } from '../../../src/base/encoding/file-names.ts'
import type { Login } from './saved-settings.ts'
import type { ContentLinks, Session } from './session.ts'

/**
 * Implements `Session.contentLinks` for the API at `url`. If the session uses credentials or the API has another
 * origin, the URLs carry a download ticket that is valid for only one CID. They never contain the credentials.
 */
export const contentLinksAt =
  (url: string, login: Login | undefined, fetchLike: typeof fetch): NonNullable<Session['contentLinks']> =>
  async ({ cid, path }, signal): Promise<ContentLinks> => {
    const client = new JsonClient({ url, credentials: login, transport: webTransport(fetchLike) })
    const needsTicket = login !== undefined || new URL(url, location.href).origin !== location.origin
    const ticket = needsTicket
      ? { ticket: (await clientOf(downloadsApi, client, { signal }).ticket({ cid })).ticket }
      : undefined
    const link = (route: string, query: Readonly<Record<string, string>>): string =>
      `${url}${route}?${new URLSearchParams({ ...query, ...ticket }).toString()}`
    // Without a ticket, the whole path is used, so that a page can refer to the images next to it.
    const file = `/ipfs/${ticket === undefined ? path.map(percentEncode).join('/') : cid}`
    return {
      view: (filename) => link(file, { filename }),
      download: (filename) => link(file, { filename, download: 'true' }),
      archive: (name) => link(requestOf(downloadsApi.archive, { cid })[1], { name })
    }
  }
