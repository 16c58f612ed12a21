/** URLs from which the browser itself loads the content of a remote peer, for players, frames and downloads. */
import { valueOf } from '../../../src/api/client/responses.ts'
import { webTransport } from '../../../src/api/client/transport.ts'
import { basicAuthHeader } from '../../../src/encoding/basic-auth.ts'
import { percentEncode } from '../../../src/encoding/file-names.ts'
import { asObject, asText } from '../../../src/encoding/go/json.ts'
import type { Login } from './saved-settings.ts'
import type { ContentLinks, Session } from './session.ts'

/** With credentials, the URLs carry a ticket for the one CID, and never the credentials themselves. */
export const contentLinksAt =
  (url: string, login: Login | undefined, fetchLike: typeof fetch): NonNullable<Session['contentLinks']> =>
  async ({ cid, path }, signal): Promise<ContentLinks> => {
    const response = login && await webTransport(fetchLike)({
      method: 'GET',
      url: `${url}/tickets/${cid}`,
      headers: { Authorization: basicAuthHeader(login.user, login.password) },
      signal
    })
    const ticket = response && { ticket: asText(asObject(await valueOf(response), 'ticket')['ticket'], 'ticket') }
    const link = (route: string, query: Readonly<Record<string, string>>): string =>
      `${url}/${route}?${new URLSearchParams({ ...query, ...ticket }).toString()}`
    // Without a ticket, the whole path is used, so that a page can refer to the images next to it.
    const file = `ipfs/${ticket === undefined ? path.map(percentEncode).join('/') : cid}`
    return {
      view: (filename) => link(file, { filename }),
      download: (filename) => link(file, { filename, download: 'true' }),
      archive: (name) => link(`archive/${cid}`, { name })
    }
  }
