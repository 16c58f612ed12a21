/** The route that describes how this peer serves shared pins. It is not bundled for browser tabs. */
import { json } from '../http/response.ts'
import type { RestRoute } from './route.ts'

/** Whether other nodes can connect to the public IPFS node. */
export type ReachabilityInfo = {
  /** The result of the last check, in which DHT servers tried to connect. */
  readonly reachability: 'reachable' | 'unreachable' | 'unknown',
  /** The addresses in the provider records. */
  readonly addresses: readonly string[],
  /** Unless the node is reachable, the reason or the remedy. */
  readonly advice: string
}

export type AnnounceInfo = ReachabilityInfo & {
  /** The number of public pins that this peer holds. */
  readonly roots: number,
  /** The number of them whose provider records were confirmed by DHT servers, and have not expired. */
  readonly announced: number,
  /** The reason why the last attempt to announce failed, or an empty string. */
  readonly error: string
}

/** The response of `GET /sharing`. */
export type SharingInfo = {
  /** The address with which share links begin. Empty if the peer knows no gateway. */
  readonly url: string,
  /** True if a listener of this peer also serves pins that are not shared. */
  readonly serves_all: boolean,
  /** True if the embedded store is on the public IPFS network. */
  readonly public_network: boolean,
  /** True if the peer uses kubo, which publishes its content by itself. */
  readonly kubo: boolean,
  /** Present if the peer announces its public pins in the DHT. */
  readonly announce?: AnnounceInfo
}

/** `info` receives the Host header of the request. */
export const sharingRoutes = (info: (host: string | null) => Promise<SharingInfo>): readonly RestRoute[] => [
  ['GET', '/sharing', async ({ request }) => json(await info(request.headers.get('host'))), 'sharing']
]
