/** Derives from the configuration which public listeners a peer has, and how others reach them. */
import { networkInterfaces } from 'node:os'
import { isLoopbackUrl } from '../../../src/api/client/url-reach.ts'
import type { GatewayState } from '../../../src/api/definitions/gateway.ts'
import type { IpnsAddress } from '../../../src/api/definitions/ipns.ts'
import type { AnnounceInfo, SharingInfo } from '../../../src/api/definitions/sharing.ts'
import type { Config } from '../../../src/config/config.ts'
import type { GatewayConfig } from '../../../src/config/sections/gateway.ts'
import type { Serve } from '../../../src/features/sharing/public-content.ts'
import { isLocal } from '../../../src/network/transport/addresses.ts'
import { reachableHosts } from '../../join-page/hosts.ts'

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

const inUrl = (host: string): string => host.includes(':') ? `[${host}]` : host

/** Returns the hosts under which other devices reach a gateway that listens on `addresses`, best first. */
export const gatewayHosts = ({ cluster }: Config, addresses: readonly string[]): GatewayState['hosts'] =>
  reachableHosts({
    bound: addresses.filter((address) => address.startsWith('/ip')),
    announced: cluster.announceMultiaddress,
    cert: undefined,
    interfaces: networkInterfaces()
  }).map((address) => ({ host: inUrl(address.getComponents()[0]?.value ?? ''), is_private: isLocal(address) }))

/**
 * Returns the base URL of share links, or an empty string. If the gateway listens on all interfaces, the URL uses the
 * host name under which the client reached the REST API, unless that name works only on this machine.
 */
export function linkBase (config: Config, addresses: readonly string[], apiHost: string | null): string {
  const { gateway } = config
  if (gateway !== undefined && gateway.url !== '') return gateway.url.replace(/\/$/, '')
  const address = addresses.find((each) => each.startsWith('/ip')) ?? ''
  const [, , ip = '', , port] = address.split('/')
  if (port === undefined) return ''
  if (ip !== '0.0.0.0' && ip !== '::') return `http://${inUrl(ip)}:${port}`
  const asRequested = `http://${URL.parse(`http://${apiHost ?? ''}`)?.hostname ?? 'localhost'}:${port}`
  const [reachable] = isLoopbackUrl(asRequested) ? gatewayHosts(config, [address]) : []
  return reachable === undefined ? asRequested : `http://${reachable.host}:${port}`
}

/** The state of the running public listeners. */
export interface SharingState {
  /** Returns the multiaddrs on which the gateway listens. */
  readonly addresses: () => readonly string[]
  /** Returns undefined if the peer does not announce its pins. */
  readonly announceInfo: () => Promise<AnnounceInfo | undefined>
  readonly ipns: () => Promise<readonly IpnsAddress[]>
}

export async function sharingInfo (
  config: Config,
  state: SharingState,
  apiHost: string | null
): Promise<SharingInfo> {
  const listeners = publicListeners(config)
  const siteHosts = listeners.gateway?.siteHosts ?? []
  const [announce, ipns] = [await state.announceInfo(), await state.ipns()]
  return {
    url: linkBase(config, state.addresses(), apiHost),
    serves_all: servesAll(listeners),
    public_network: listeners.network !== undefined,
    kubo: config.ipfsConnector.kind === 'ipfshttp',
    private_links: true,
    link_search: true,
    ipns_addresses: true,
    ...siteHosts.length === 0 ? {} : { site_hosts: siteHosts },
    ...announce === undefined ? {} : { announce },
    ...ipns.length === 0 ? {} : { ipns }
  }
}
