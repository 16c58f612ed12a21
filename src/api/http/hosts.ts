/**
 * Protects an API against DNS rebinding, in which a site points its own name at this machine, so that the browser
 * treats the API as a part of that site.
 */

/** Returns true if a Host header is `localhost` or an IP address, which no site controls. */
export const isOwnName = (host: string): boolean =>
  /^(localhost|\d{1,3}(\.\d{1,3}){3}|\[[0-9a-f:.]+\])(:\d+)?$/i.test(host)

/**
 * Returns the reason why a request with this Host header is refused, or undefined if it is accepted. A request without
 * the header is accepted, because browsers always send it.
 */
export function whyHostRefused (host: string | null, allowed: readonly string[]): string | undefined {
  if (host === null || isOwnName(host)) return undefined
  const name = host.replace(/:\d+$/, '').toLowerCase()
  if (allowed.some((each) => each.toLowerCase() === name)) return undefined
  const quoted = JSON.stringify(name.slice(0, 253))
  return `this API has no credentials, so it does not accept the host ${quoted}. Use localhost, or add the name to cluster.allowed_api_hosts`
}
