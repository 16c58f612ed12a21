/** Derives from the configuration which public listeners a peer has, and what follows for its APIs. */
import type { AnnounceInfo, SharingInfo } from '../../src/api/definitions/sharing.ts'
import type { Config } from '../../src/config/config.ts'
import type { GatewayConfig } from '../../src/config/sections/gateway.ts'
import type { HttpApiConfig } from '../../src/config/sections/http-api.ts'
import type { Serve } from '../../src/sharing/public-content.ts'

export interface PublicListeners {
  /** The settings of the gateway, if this peer runs one. */
  readonly gateway: GatewayConfig | undefined
  /** The pins that the embedded store serves, if it is on the public IPFS network. */
  readonly network: Serve | undefined
}

export const publicListeners = ({ gateway, ipfsConnector: ipfs }: Config): PublicListeners => ({
  gateway: gateway?.listenMultiaddress.length === 0 ? undefined : gateway,
  network: ipfs.kind === 'helia' && ipfs.helia.network === 'public' ? ipfs.helia.serve : undefined
})

export const servesAll = ({ gateway, network }: PublicListeners): boolean =>
  gateway?.serve === 'all' || network === 'all'

/**
 * Removes the allowed origins of an API that could match a page served by the gateway: those with a wildcard, and
 * `null`, which is the origin of every sandboxed page.
 */
export const closedToGateway = (api: HttpApiConfig, config: Config): HttpApiConfig =>
  publicListeners(config).gateway === undefined
    ? api
    : { ...api, corsAllowedOrigins: api.corsAllowedOrigins.filter((origin) => !/\*|^null$/i.test(origin)) }

/**
 * Returns the address with which share links begin, or an empty string. If the gateway listens on all interfaces, the
 * address has the host name under which the client reached the REST API.
 */
function linkBase ({ gateway }: Config, addresses: readonly string[], apiHost: string | null): string {
  if (gateway !== undefined && gateway.url !== '') return gateway.url.replace(/\/$/, '')
  const [, , ip = '', , port] = addresses.find((address) => address.startsWith('/ip'))?.split('/') ?? []
  if (port === undefined) return ''
  if (ip !== '0.0.0.0' && ip !== '::') return `http://${ip.includes(':') ? `[${ip}]` : ip}:${port}`
  return `http://${URL.parse(`http://${apiHost ?? ''}`)?.hostname ?? 'localhost'}:${port}`
}

/** The state of the running public listeners. */
export interface SharingState {
  /** Returns the multiaddrs on which the gateway listens. */
  readonly addresses: () => readonly string[]
  /** Returns undefined if the peer does not announce its pins. */
  readonly announceInfo: () => Promise<AnnounceInfo | undefined>
}

export async function sharingInfo (
  config: Config,
  state: SharingState | undefined,
  apiHost: string | null
): Promise<SharingInfo> {
  const listeners = publicListeners(config)
  const announce = await state?.announceInfo()
  return {
    url: linkBase(config, state?.addresses() ?? [], apiHost),
    serves_all: servesAll(listeners),
    public_network: listeners.network !== undefined,
    kubo: config.ipfsConnector.kind === 'ipfshttp',
    ...announce === undefined ? {} : { announce }
  }
}
