/** The routes that describe how shared pins are served, and which servers lack a withdrawal. */
import type { AbortOptions } from '../../base/component.ts'
import type { UnreachedServer } from '../../features/editing/unreached.ts'
import { isUploadToken } from '../auth/scopes.ts'
import type { SharingInfo } from '../definitions/sharing.ts'
import { sharingApi } from '../definitions/sharing.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

/** `info` receives the Host header of the request. */
export const sharingRoutes = (
  info: (host: string | null, options: AbortOptions) => Promise<SharingInfo>
): readonly RestRoute[] => [
  handle(sharingApi.sharing, async ({ request, grant }) => {
    const all = await info(request.headers.get('host'), { signal: request.signal })
    if (!isUploadToken(grant)) return all
    // The other fields name the operator's sites and addresses.
    const { url, serves_all, public_network, kubo, private_links, link_search } = all
    return { url, serves_all, public_network, kubo, private_links, link_search, partial: true }
  })
]

export const unreachedRoutes = (
  list: (options: AbortOptions) => Promise<readonly UnreachedServer[]>
): readonly RestRoute[] => [
  handle(sharingApi.unreached, async ({ request: { signal } }) => ({
    servers: (await list({ signal })).map(({ name, mayServe, hasJobs }) => ({
      name,
      may_serve: mayServe,
      has_jobs: hasJobs
    }))
  }))
]
