/** Tells from where a URL can be opened. */
import { isUrl } from '../../base/input/url.ts'

export const isLoopbackUrl = (url: string): boolean =>
  /^http:\/\/(?:localhost|127(?:\.\d+){3}|0\.0\.0\.0|\[::1?\]):/.test(url)

const privateIpv4 =
  /^(?:10|192\.168|169\.254|172\.(?:1[6-9]|2\d|3[01])|100\.(?:6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\.[\d.]+$/
const privateIpv6 = /^\[f[c-e][\da-f]{2}:/
const localName = /^[\w-]+$|\.(?:local|lan|internal|home\.arpa)$/

/** Returns from where a URL can be opened, to judge by its host: on one machine, in one network, or on the internet. */
export function urlReach (url: string): 'machine' | 'network' | 'internet' {
  const host = isUrl(url) ? new URL(url).hostname : 'localhost'
  if (host.endsWith('.localhost') || isLoopbackUrl(`http://${host}:`)) return 'machine'
  return [privateIpv4, privateIpv6, localName].some((pattern) => pattern.test(host)) ? 'network' : 'internet'
}
