/** Converts the REST API's listen addresses to URLs. */
import { dialable } from '../../apis/local-api.ts'

/** Converts a multiaddr to a URL: `/ip4/127.0.0.1/tcp/9094` becomes `http://127.0.0.1:9094`. */
export function urlOf (address: string, isTls = false): string {
  const scheme = isTls ? 'https' : 'http'
  return address.replace(/^\/unix/, 'unix:').replace(/^\/(?:ip4|dns[46]?)\/([^/]+)\/tcp\/(\d+).*$/, `${scheme}://$1:$2`)
    .replace(/^\/ip6\/([^/]+)\/tcp\/(\d+).*$/, `${scheme}://[$1]:$2`)
}

/**
 * Returns the dashboard URL for a local browser, or undefined if the API has no TCP listener. With `token`, the
 * dashboard can create join links that contain the secret.
 */
export function dashboardUrl (rest: readonly string[], isTls: boolean, token?: string): string | undefined {
  const address = rest.find((each) => each.includes('/tcp/'))
  return address === undefined
    ? undefined
    : `${urlOf(dialable(address), isTls)}/webui/${token === undefined ? '' : `#token=${token}`}`
}
