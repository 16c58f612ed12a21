/** URLs of the REST API, from where it listens. */
import { dialable } from '../../apis/local-api.ts'

/** `http://127.0.0.1:9094` of `/ip4/127.0.0.1/tcp/9094`. */
export function urlOf (address: string, isTls = false): string {
  const scheme = isTls ? 'https' : 'http'
  return address.replace(/^\/unix/, 'unix:').replace(/^\/(?:ip4|dns[46]?)\/([^/]+)\/tcp\/(\d+).*$/, `${scheme}://$1:$2`)
    .replace(/^\/ip6\/([^/]+)\/tcp\/(\d+).*$/, `${scheme}://[$1]:$2`)
}

/**
 * The URL of the dashboard for a browser on this machine; undefined where the API listens on no port. With `token` the
 * dashboard can make join links that hold the secret.
 */
export function dashboardUrl (rest: readonly string[], isTls: boolean, token?: string): string | undefined {
  const address = rest.find((each) => each.includes('/tcp/'))
  return address === undefined
    ? undefined
    : `${urlOf(dialable(address), isTls)}/webui/${token === undefined ? '' : `#token=${token}`}`
}
