/** The route that describes how this peer serves shared pins. It is not bundled for browser tabs. */
import { json } from '../http/response.ts'
import type { RestRoute } from './route.ts'

/** The response of `GET /sharing`. */
export type SharingInfo = {
  /** The address with which share links begin. Empty if the peer knows no gateway. */
  readonly url: string,
  /** True if a listener of this peer also serves pins that are not shared. */
  readonly serves_all: boolean,
  /** True if the embedded store is on the public IPFS network. */
  readonly public_network: boolean,
  /** True if the peer uses kubo, which publishes its content by itself. */
  readonly kubo: boolean
}

/** `info` receives the Host header of the request. */
export const sharingRoutes = (info: (host: string | null) => SharingInfo): readonly RestRoute[] => [
  ['GET', '/sharing', ({ request }) => json(info(request.headers.get('host'))), 'sharing']
]
