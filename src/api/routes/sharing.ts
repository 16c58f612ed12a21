/** The route that describes how shared pins are served. */
import type { AbortOptions } from '../../base/component.ts'
import type { SharingInfo } from '../definitions/sharing.ts'
import { sharingApi } from '../definitions/sharing.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

/** `info` receives the Host header of the request. */
export const sharingRoutes = (
  info: (host: string | null, options: AbortOptions) => Promise<SharingInfo>
): readonly RestRoute[] => [
  handle(sharingApi.sharing, async ({ request }) => await info(request.headers.get('host'), { signal: request.signal }))
]
