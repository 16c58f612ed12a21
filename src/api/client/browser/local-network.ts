/** Local Network Access: browsers ask the user before a public page reaches a loopback or private address. */
import { urlReach } from '../url-reach.ts'

/** The browser has refused a request to a local address. Its `name` stays `TypeError`, as for every network error. */
export class LocalNetworkAccessError extends TypeError {}

/** Chrome had one permission for both kinds of address at first. */
const combinedName = 'local-network-access'

/** Returns true for a web origin with a public host. A page cannot see its IP address, so the host name decides. */
export const isPublicPage = (origin: string): boolean => /^https?:/.test(origin) && urlReach(origin) === 'internet'

interface LocalPermission {
  readonly name: string
  readonly state: PermissionState
  /** False if the host has a public name, which needs the permission only if it resolves to a local address. */
  readonly isNeeded: boolean
}

/**
 * Returns the permission that a page at `origin` may need to reach `url`. Returns undefined if the page needs none, or
 * if the browser has no such permission.
 */
async function localPermission (origin: string, url: string): Promise<LocalPermission | undefined> {
  if (!isPublicPage(origin)) return undefined
  const reach = urlReach(url)
  for (const name of [reach === 'machine' ? 'loopback-network' : 'local-network', combinedName]) {
    try {
      const { state } = await navigator.permissions.query({ name: name as PermissionName })
      return { name, state, isNeeded: reach !== 'internet' }
    } catch {
      // The browser does not know this name, or has no Permissions API.
    }
  }
  return undefined
}

/**
 * Explains a failed request by the permission, or returns undefined if that cannot be the cause. Unless `isCertain` is
 * true, it is only one possible cause.
 */
export async function localAccessCause (
  origin: string,
  url: string
): Promise<{ readonly text: string, readonly isCertain: boolean } | undefined> {
  const permission = await localPermission(origin, url)
  if (permission === undefined || permission.state === 'granted') return undefined
  const { name, state, isNeeded } = permission
  const access = `Local Network Access (the permission "${name}")`
  if (state === 'denied' && isSecureContext) {
    const text = `the browser denies this page ${access}. Allow it in the site settings, and reload the page`
    return { text, isCertain: isNeeded }
  }
  if (!isNeeded) return undefined
  // An insecure page is refused whatever the state is. For a secure one, `prompt` remains if the user closes the dialog.
  const remedy = isSecureContext ? 'Allow it when the browser asks' : 'Open the page over HTTPS to get it'
  return { text: `a public page needs ${access}. ${remedy}`, isCertain: false }
}
