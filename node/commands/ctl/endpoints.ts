/**
 * Parses `--host` into API endpoints. No multiaddr library is used, because loading one would double the startup time.
 */
import { isIP } from 'node:net'
import type { Environment } from '../../../src/config/config.ts'
import type { Endpoint } from '../../http/client-transport.ts'
import type { Libp2pHttpClient } from '../../http/libp2p-http.ts'
import { socketPath } from '../../system/unix-socket.ts'
import { StepError } from '../cli/flags.ts'
import { UsageError } from './command.ts'

/** Options for reaching the API over libp2p, used for hosts that end in /p2p/<peer ID>. */
export interface Libp2pOptions {
  /** Cluster secret as 64 hex characters, or empty if the API is not in a private network. */
  readonly secret: string
  /** Registers a function that closes the connections. */
  readonly onClose: (close: () => Promise<void>) => void
}

const invalid = (text: string, reason: string): UsageError =>
  new StepError('parsing host multiaddress', `failed to parse multiaddr ${JSON.stringify(text)}: ${reason}`)

/** Default API port for a host given as a plain name or IP address. */
const defaultPort = 9094

/** Converts a URL, `host` or `host:port` to a multiaddr. */
function asMultiaddr (text: string): string {
  if (text.startsWith('/')) return text.replace(/\/+$/, '')
  const hasScheme = /^https?:\/\//i.test(text)
  let url: URL
  try {
    url = new URL(hasScheme ? text : `http://${text}`)
  } catch {
    throw invalid(text, 'must begin with /, or be a host and a port')
  }
  // Reject a bare word other than `localhost`, because it is unlikely to be a host name.
  if (!hasScheme && !/^(?:localhost|[^/]*[.:][^/]*)\/?$/.test(text)) throw invalid(text, 'must begin with /')
  const host = url.hostname.replace(/^\[|\]$/g, '')
  const port = url.port === '' ? hasScheme ? '' : `/tcp/${defaultPort}` : `/tcp/${url.port}`
  return `/${isIP(host) === 0 ? 'dns' : `ip${isIP(host)}`}/${host}${port}${
    hasScheme ? `/${url.protocol.slice(0, -1)}` : ''
  }`
}

export const multiaddrsOf = (list: string): readonly string[] =>
  list.split(',').map((text) => text.trim()).filter((text) => text !== '').map(asMultiaddr)

/** Resolves a host name to all its IP addresses, so that unreachable ones can be skipped. */
async function addressesOf (name: string, family: 0 | 4 | 6): Promise<readonly string[]> {
  const { lookup } = await import('node:dns/promises')
  try {
    return (await lookup(name, { all: true, family })).map(({ address }) => address)
  } catch {
    return [name]
  }
}

/** Creates an endpoint that reaches the API over libp2p. libp2p is loaded and started on the first request. */
function overLibp2p (text: string, { secret, onClose }: Libp2pOptions): Endpoint {
  let client: Promise<Libp2pHttpClient> | undefined
  const connect = async (): Promise<Libp2pHttpClient> => {
    const [{ connectLibp2pHttp }, { parseSecret }] = await Promise.all([
      import('../../http/libp2p-http.ts'),
      import('../../../src/network/transport/pnet/secret.ts')
    ])
    return await connectLibp2pHttp(text, parseSecret(secret))
  }
  onClose(async () => {
    await (await client?.catch(() => undefined))?.close()
  })
  return {
    protocol: 'libp2p',
    peer: text.split('/').at(-1) ?? text,
    open: async (signal) => await (await (client ??= connect())).open(signal)
  }
}

/** Splits a multiaddr into its parts. The port defaults to 80 or 443, as in the Go implementation. */
function partsOf (
  text: string,
  https: boolean
): { readonly kind: string, readonly host: string, readonly port: string, readonly rest: readonly string[] } {
  const [, kind = '', host = '', ...others] = text.split('/')
  const [tcp, port = '', ...rest] = others
  return tcp === 'tcp' ? { kind, host, port, rest } : { kind, host, port: https ? '443' : '80', rest: others }
}

/** Returns true if TLS is requested by the flag or by the address. */
const isSecure = (text: string, https: boolean): boolean => https || /\/(?:https|tls)(?:\/|$)/.test(text)

async function endpointsAt (
  text: string,
  https: boolean,
  libp2p: Libp2pOptions | undefined
): Promise<readonly Endpoint[]> {
  const protocol = https ? 'https' : 'http'
  if (text.startsWith('/unix/')) return [{ protocol, socketPath: socketPath(text) }]
  const { kind, host, port, rest } = partsOf(text, https)
  if (kind === 'p2p' || kind === 'ipfs') throw new UsageError('APIAddr only includes a Peer ID')
  if (libp2p !== undefined && (rest.includes('p2p') || rest.includes('ipfs') || kind === 'dnsaddr')) {
    return [overLibp2p(text.replace('/ipfs/', '/p2p/'), libp2p)]
  }
  const isAddress = kind === 'ip4'
    ? isIP(host) === 4
    : kind === 'ip6'
    ? isIP(host) === 6
    : ['dns', 'dns4', 'dns6'].includes(kind) && host !== ''
  if (!isAddress) throw invalid(text, 'must begin with an IP address, a DNS name or /unix/')
  if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535) throw invalid(text, 'missing or invalid TCP port')
  if (rest.some((part) => !['http', 'https', 'tls'].includes(part))) throw invalid(text, `unexpected ${rest.join('/')}`)
  // With HTTPS, keep the host name for certificate verification. Node.js then skips unreachable addresses itself.
  const hosts = kind.startsWith('ip') || https
    ? [host]
    : await addressesOf(host, kind === 'dns4' ? 4 : kind === 'dns6' ? 6 : 0)
  return hosts.map((each) => ({ protocol, host: each, port: Number(port) }))
}

/** Returns endpoints that reach the hosts through the proxy set in the environment variables. */
async function proxied (
  hosts: readonly string[],
  https: boolean,
  environment: Environment
): Promise<readonly Endpoint[]> {
  if (!Object.keys(environment).some((name) => /^https?_proxy$/i.test(name))) return []
  const { proxyFor } = await import('../../http/proxy-rules.ts')
  return hosts.flatMap((text) => {
    const protocol = isSecure(text, https) ? 'https' : 'http'
    const { kind, host, port, rest } = partsOf(text, protocol === 'https')
    if (!/^(?:ip|dns)[46]?$/.test(kind) || rest.includes('p2p') || rest.includes('ipfs')) return []
    try {
      const proxy = proxyFor(new URL(`${protocol}://${kind === 'ip6' ? `[${host}]` : host}:${port}`), environment)
      return proxy === undefined ? [] : [{ protocol, host, port: Number(port), proxy }]
    } catch {
      return []
    } // An invalid proxy variable must not prevent a direct connection.
  })
}

/**
 * Parses a comma-separated list of multiaddrs into endpoints, in the order in which to try them. Direct connections
 * come before connections through an HTTP proxy. The Go implementation tries the proxy first, so it cannot reach peers
 * that the proxy cannot reach.
 */
export async function parseHosts (
  list: string,
  https: boolean,
  libp2p?: Libp2pOptions,
  environment: Environment = {}
): Promise<readonly Endpoint[]> {
  const hosts = multiaddrsOf(list)
  if (hosts.length === 0) throw invalid(list, 'must begin with /')
  const direct = (await Promise.all(hosts.map(async (host) => await endpointsAt(host, isSecure(host, https), libp2p))))
    .flat()
  return [...direct, ...await proxied(hosts, https, environment)]
}

/** Returns the URL of an endpoint for error messages. Connections use the endpoint itself. */
export function urlOf (endpoint: Endpoint | undefined): string {
  if (endpoint === undefined) return 'http://127.0.0.1'
  if ('socketPath' in endpoint) return `${endpoint.protocol}://unix`
  if (endpoint.protocol === 'libp2p') return `libp2p://${endpoint.peer}`
  return `${endpoint.protocol}://${endpoint.host.includes(':') ? `[${endpoint.host}]` : endpoint.host}:${endpoint.port}`
}
