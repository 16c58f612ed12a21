/** Decides which APIs need a login, and warns about those that others can use without one. */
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

type Sections = Pick<Config, 'api' | 'cluster' | 'ipfsConnector'>
export type ApiSection = keyof Config['api']

/** Returns true if an API has no credentials of its own, and could be used to bypass those of the REST API. */
const bypassesPassword = ({ api, cluster }: Sections, section: ApiSection): boolean =>
  api.restapi?.basicAuthCredentials != null && cluster.openApis?.includes(section) !== true
  && (section === 'ipfsproxy' ? api.ipfsproxy !== undefined : api[section]?.basicAuthCredentials === null)

/**
 * Returns the users of an API, or null if it needs no login. An API without users takes those of the REST API, except
 * with kubo, whose own port gives every local user the content anyway.
 */
export function usersOf (config: Sections, section: ApiSection): Readonly<Record<string, string>> | null {
  const source = config.ipfsConnector.kind === 'helia' && bypassesPassword(config, section) ? 'restapi' : section
  return source === 'ipfsproxy' ? null : config.api[source]?.basicAuthCredentials ?? null
}

/** Lists the settings that make an API without credentials listen on a non-loopback address. */
function openApis (config: Sections): readonly OpenApi[] {
  const found: OpenApi[] = []
  const check = (section: ApiSection, key: string, addresses: readonly Multiaddr[] = []): void => {
    const exposed = addresses.filter(isExposed)
    const remedy = section === 'ipfsproxy'
      ? 'The IPFS proxy has no authentication: listen on 127.0.0.1, or restrict the port with a firewall'
      : `Set api.${section}.basic_auth_credentials, or listen on 127.0.0.1`
    if (exposed.length > 0 && usersOf(config, section) === null) {
      found.push({ key: `api.${section}.${key}`, exposed, remedy })
    }
  }
  for (const section of ['restapi', 'pinsvcapi'] as const) {
    check(section, 'http_listen_multiaddress', config.api[section]?.httpListenMultiaddress)
    check(section, 'libp2p_listen_multiaddress', config.api[section]?.libp2pListenMultiaddress)
  }
  check('ipfsproxy', 'listen_multiaddress', config.api.ipfsproxy?.listenMultiaddress)
  return found
}

export function warnAboutOpenApis (config: Sections, findings: Findings): void {
  const open = openApis(config)
  for (const { key, exposed, remedy } of open) {
    const risk = `anyone who reaches ${exposed.join(' or ')} can pin and unpin`
    findings.warn(key, ` opens the API to other machines without credentials: ${risk}. ${remedy}`)
  }
  for (const section of ['ipfsproxy', 'pinsvcapi'] as const) {
    const isReported = open.some(({ key }) => key.startsWith(`api.${section}.`))
    if (isReported || !bypassesPassword(config, section) || usersOf(config, section) !== null) continue
    const remedy = section === 'ipfsproxy' ? 'Remove that section' : 'Set its basic_auth_credentials'
    findings.warn(
      `api.${section}`,
      ` lets every user of this machine pin and unpin without the password of the REST API. ${remedy}, or add "${section}" to cluster.open_apis`
    )
  }
}

/** Returns a warning if any web page can read from an API because `cluster.allowed_api_hosts` is not set. */
export function webPageWarning (config: Sections): string | undefined {
  const { cluster, api } = config
  if (cluster.allowedApiHosts !== undefined) return undefined
  const isOpen = (['restapi', 'pinsvcapi'] as const).some((section) =>
    usersOf(config, section) === null
    && api[section]?.httpListenMultiaddress.some((address) =>
      isLoopback(address) || (isExposed(address) && api[section]?.corsAllowedOrigins.includes('*') === true)
    ) === true
  )
  return isOpen
      || (usersOf(config, 'ipfsproxy') === null && api.ipfsproxy?.listenMultiaddress.some(isLoopback) === true)
    ? 'An API without credentials lets the web pages that you open see your files. To close it, add "allowed_api_hosts": [] to the section "cluster" of service.json, and restart'
    : undefined
}

/**
 * Returns the reason why upload tokens cannot be enforced, or undefined if they can. The user of a token could bypass
 * its limits through an API that requires no credentials.
 */
export function whyNoUploadTokens (
  config: Sections,
  requiresLogin = usersOf(config, 'restapi') !== null
): string | undefined {
  const risk = 'an upload token would not limit its user, because'
  if (!requiresLogin) {
    return `${risk} the REST API requires no credentials. Set api.restapi.basic_auth_credentials, and restart`
  }
  const [open] = openApis(config)
  return open
    && `${risk} ${open.key} opens an API to other machines without credentials. Change it to 127.0.0.1, and restart`
}
