/** Warnings about APIs that other machines or web pages can use without credentials. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { isLoopback } from '../network/transport/addresses.ts'
import type { Config } from './config.ts'
import type { Findings } from './schema/diagnostics.ts'

const isExposed = (address: Multiaddr): boolean => address.getComponents()[0]?.name !== 'unix' && !isLoopback(address)

interface OpenApi {
  readonly key: string
  readonly exposed: readonly Multiaddr[]
  readonly remedy: string
}

/** Lists the settings that make an API without credentials listen on a non-loopback address. */
function openApis (api: Config['api']): readonly OpenApi[] {
  const found: OpenApi[] = []
  const check = (key: string, addresses: readonly Multiaddr[], remedy: string): void => {
    const exposed = addresses.filter(isExposed)
    if (exposed.length > 0) found.push({ key, exposed, remedy })
  }
  for (const section of ['restapi', 'pinsvcapi'] as const) {
    const config = api[section]
    if (config?.basicAuthCredentials !== null) continue
    const remedy = `Set api.${section}.basic_auth_credentials, or listen on 127.0.0.1`
    check(`api.${section}.http_listen_multiaddress`, config.httpListenMultiaddress, remedy)
    check(`api.${section}.libp2p_listen_multiaddress`, config.libp2pListenMultiaddress, remedy)
  }
  check(
    'api.ipfsproxy.listen_multiaddress',
    api.ipfsproxy?.listenMultiaddress ?? [],
    'The IPFS proxy has no authentication: listen on 127.0.0.1, or restrict the port with a firewall'
  )
  return found
}

export function warnAboutOpenApis (api: Config['api'], findings: Findings): void {
  for (const { key, exposed, remedy } of openApis(api)) {
    const risk = `anyone who reaches ${exposed.join(' or ')} can pin and unpin`
    findings.warn(key, ` opens the API to other machines without credentials: ${risk}. ${remedy}`)
  }
}

/** Returns a warning if any web page can read from an API because `cluster.allowed_api_hosts` is not set. */
export function webPageWarning ({ cluster, api: { restapi, pinsvcapi, ipfsproxy } }: Config): string | undefined {
  if (cluster.allowedApiHosts !== undefined) return undefined
  const isOpen = [restapi, pinsvcapi].some((api) =>
    api?.basicAuthCredentials === null
    && api.httpListenMultiaddress.some((address) =>
      isLoopback(address) || (isExposed(address) && api.corsAllowedOrigins.includes('*'))
    )
  )
  return isOpen || ipfsproxy?.listenMultiaddress.some(isLoopback) === true
    ? 'An API without credentials lets the web pages that you open see your files. To close it, add "allowed_api_hosts": [] to the section "cluster" of service.json, and restart'
    : undefined
}

/**
 * Returns the reason why upload tokens cannot be enforced, or undefined if they can. The user of a token could bypass
 * its limits through an API that requires no credentials.
 */
export function whyNoUploadTokens (
  api: Config['api'],
  requiresLogin = api.restapi?.basicAuthCredentials != null
): string | undefined {
  const risk = 'an upload token would not limit its user, because'
  if (!requiresLogin) {
    return `${risk} the REST API requires no credentials. Set api.restapi.basic_auth_credentials, and restart`
  }
  const [open] = openApis(api)
  return open
    && `${risk} ${open.key} opens an API to other machines without credentials. Change it to 127.0.0.1, and restart`
}
