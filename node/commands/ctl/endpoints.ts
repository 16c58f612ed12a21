/**
 * Where the API is, from `--host`. Parsed by hand: a multiaddr library would double the start-up time of the program.
 */
import { isIP } from 'node:net'
import type { Environment } from '../../../src/config/config.ts'
import type { Endpoint } from '../../http/client-transport.ts'
import type { Libp2pHttpClient } from '../../http/libp2p-http.ts'
import { UsageError } from './command.ts'

/** For hosts that end in /p2p/<peer ID>. */
export interface Libp2pOptions {
  /** 64 hex characters, or empty for an API outside of a private network. */
  readonly secret: string
  /** Takes what ends the connections. */
  readonly onClose: (close: () => Promise<void>) => void
}

const refused = (text: string, reason: string): UsageError =>
  new UsageError(`error parsing host multiaddress: failed to parse multiaddr ${JSON.stringify(text)}: ${reason}`)

/** The port of the API, where a host is named as people name it. */
const usualPort = 9094

/** An address of the web, or a host with or without its port, as a multiaddr. */
function asMultiaddr (text: string): string {
  if (text.startsWith('/')) return text.replace(/\/+$/, '')
  const hasScheme = /^https?:\/\//i.test(text)
  let url: URL
  try {
    url = new URL(hasScheme ? text : `http://${text}`)
  } catch {
    throw refused(text, 'must begin with /, or be a host and a port')
  }
  // One word is no host that anybody would name without its port.
  if (!hasScheme && !/^(?:localhost|[^/]*[.:][^/]*)\/?$/.test(text)) throw refused(text, 'must begin with /')
  const host = url.hostname.replace(/^\[|\]$/g, '')
  const port = url.port === '' ? hasScheme ? '' : `/tcp/${usualPort}` : `/tcp/${url.port}`
  return `/${isIP(host) === 0 ? 'dns' : `ip${isIP(host)}`}/${host}${port}${
    hasScheme ? `/${url.protocol.slice(0, -1)}` : ''
  }`
}

/** Every IP of a name, so that one that is down is passed over. */
async function addressesOf (name: string, family: 0 | 4 | 6): Promise<readonly string[]> {
  const { lookup } = await import('node:dns/promises')
  try {
    return (await lookup(name, { all: true, family })).map(({ address }) => address)
  } catch {
    return [name]
  }
}

/** A peer whose API is asked over libp2p. That is loaded and started at the first request. */
function overLibp2p (text: string, { secret, onClose }: Libp2pOptions): Endpoint {
  let client: Promise<Libp2pHttpClient> | undefined
  const connect = async (): Promise<Libp2pHttpClient> => {
    const [{ connectLibp2pHttp }, { parseSecret }] = await Promise.all([
      import('../../http/libp2p-http.ts'),
      import('../../../src/transport/pnet/secret.ts')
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

/** Without a port it is that of the web, as in Go. */
function partsOf (
  text: string,
  https: boolean
): { readonly kind: string, readonly host: string, readonly port: string, readonly rest: readonly string[] } {
  const [, kind = '', host = '', ...others] = text.split('/')
  const [tcp, port = '', ...rest] = others
  return tcp === 'tcp' ? { kind, host, port, rest } : { kind, host, port: https ? '443' : '80', rest: others }
}

/** TLS is asked for by a flag, or stands in the address. */
const isSecure = (text: string, https: boolean): boolean => https || /\/(?:https|tls)(?:\/|$)/.test(text)

async function endpointsAt (
  text: string,
  https: boolean,
  libp2p: Libp2pOptions | undefined
): Promise<readonly Endpoint[]> {
  const protocol = https ? 'https' : 'http'
  if (text.startsWith('/unix/')) return [{ protocol, socketPath: text.slice('/unix'.length).replace(/^\/{2,}/, '/') }]
  const { kind, host, port, rest } = partsOf(text, https)
  if (kind === 'p2p' || kind === 'ipfs') throw new UsageError('error : APIAddr only includes a Peer ID')
  if (libp2p !== undefined && (rest.includes('p2p') || rest.includes('ipfs') || kind === 'dnsaddr')) {
    return [overLibp2p(text.replace('/ipfs/', '/p2p/'), libp2p)]
  }
  const isAddress = kind === 'ip4'
    ? isIP(host) === 4
    : kind === 'ip6'
    ? isIP(host) === 6
    : ['dns', 'dns4', 'dns6'].includes(kind) && host !== ''
  if (!isAddress) throw refused(text, 'must begin with an IP address, a DNS name or /unix/')
  if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535) throw refused(text, 'needs a TCP port')
  if (rest.some((part) => !['http', 'https', 'tls'].includes(part))) throw refused(text, `unexpected ${rest.join('/')}`)
  // A certificate is for the name, so the name must stay. Node itself then skips addresses that are down.
  const hosts = kind.startsWith('ip') || https
    ? [host]
    : await addressesOf(host, kind === 'dns4' ? 4 : kind === 'dns6' ? 6 : 0)
  return hosts.map((each) => ({ protocol, host: each, port: Number(port) }))
}

/** The same hosts by the proxy that the environment names for them. */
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
    } // A wrong variable is no reason to leave out the direct way.
  })
}

/**
 * Endpoints of a comma-separated list of multiaddrs, in order. Those behind a proxy come last. Go's program asks the
 * proxy first, and does not reach members that the proxy does not know.
 */
export async function parseHosts (
  list: string,
  https: boolean,
  libp2p?: Libp2pOptions,
  environment: Environment = {}
): Promise<readonly Endpoint[]> {
  const hosts = list.split(',').map((text) => text.trim()).filter((text) => text !== '').map(asMultiaddr)
  if (hosts.length === 0) throw refused(list, 'must begin with /')
  const direct = (await Promise.all(hosts.map(async (host) => await endpointsAt(host, isSecure(host, https), libp2p))))
    .flat()
  return [...direct, ...await proxied(hosts, https, environment)]
}

/** Shown in errors; requests go to the endpoints. */
export function urlOf (endpoint: Endpoint | undefined): string {
  if (endpoint === undefined) return 'http://127.0.0.1'
  if ('socketPath' in endpoint) return `${endpoint.protocol}://unix`
  if (endpoint.protocol === 'libp2p') return `libp2p://${endpoint.peer}`
  return `${endpoint.protocol}://${endpoint.host.includes(':') ? `[${endpoint.host}]` : endpoint.host}:${endpoint.port}`
}
