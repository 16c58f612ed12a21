/**
 * Selects the proxy for a request. HTTP_PROXY, HTTPS_PROXY and NO_PROXY are interpreted as in Go
 * (golang.org/x/net/http/httpproxy).
 */
import { BlockList, isIP } from 'node:net'
import { domainToASCII } from 'node:url'
import type { Environment } from '../../src/config/config.ts'

/** Reads an environment variable, preferring the uppercase name. An empty value counts as unset. */
const valueOf = (environment: Environment, name: string): string =>
  environment[name] || environment[name.toLowerCase()] || ''
const familyOf = (address: string): 'ipv4' | 'ipv6' => isIP(address) === 6 ? 'ipv6' : 'ipv4'
const bare = (host: string): string => host.replace(/^\[(.*)\]$/, '$1')

const loopback = new BlockList()
loopback.addSubnet('127.0.0.0', 8, 'ipv4')
loopback.addAddress('::1', 'ipv6')

const isIn = (address: string, network: string, prefix: number): boolean => {
  const list = new BlockList()
  try {
    list.addSubnet(network, prefix, familyOf(network))
  } catch {
    return false
  }
  return list.check(address, familyOf(address))
}

/**
 * Matches a host against one NO_PROXY entry: `*`, an IP address, a network or a domain, with an optional port. The
 * entry `example.com` matches that domain and its subdomains; `.example.com` matches only the subdomains.
 */
function matches (entry: string, host: string, port: string): boolean {
  if (entry === '*') return true
  const [, network, prefix] = /^([^/]+)\/(\d+)$/.exec(entry) ?? []
  if (network !== undefined) return isIP(host) !== 0 && isIP(network) !== 0 && isIn(host, network, Number(prefix))
  const [, named, wanted] = isIP(entry) === 0 ? /^(.*):(\d+)$/.exec(entry) ?? [] : []
  const name = bare(named ?? entry)
  if (name === '' || (wanted !== undefined && wanted !== port)) return false
  if (isIP(name) !== 0) return isIP(host) !== 0 && isIn(host, name, isIP(name) === 6 ? 128 : 32)
  if (isIP(host) !== 0) return false
  const domain = name.replace(/^\*\./, '.')
  const ascii = domainToASCII(domain.replace(/^\./, ''))
  return host.endsWith(`.${ascii}`) || (!domain.startsWith('.') && host === ascii)
}

/**
 * Returns the proxy for a URL, or undefined for a direct connection. Loopback hosts are never proxied. Throws if the
 * environment variable is not a valid URL.
 */
export function proxyFor (url: URL, environment: Environment): URL | undefined {
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY'
  const given = valueOf(environment, name)
  const host = bare(url.hostname)
  if (given === '' || host === 'localhost' || (isIP(host) !== 0 && loopback.check(host, familyOf(host)))) {
    return undefined
  }
  const port = url.port === '' ? (url.protocol === 'https:' ? '443' : '80') : url.port
  if (valueOf(environment, 'NO_PROXY').toLowerCase().split(',').some((entry) => matches(entry.trim(), host, port))) {
    return undefined
  }
  // Reject HTTP_PROXY when running as a CGI program, because CGI fills that variable from the request's `Proxy` header,
  // which any client can set.
  if (name === 'HTTP_PROXY' && (environment['REQUEST_METHOD'] ?? '') !== '') {
    throw new Error('HTTP_PROXY cannot be used in a CGI environment (REQUEST_METHOD is set)')
  }
  const address = /^[a-z][a-z0-9+.-]*:\/\//i.test(given) ? given : `http://${given}`
  if (!URL.canParse(address)) throw new Error(`${name} is not a valid proxy URL`)
  return new URL(address)
}
