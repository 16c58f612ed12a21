/** Decides which host names are valid, and which can have a website. */

export const isHost = (text: string): boolean => /^[a-z\d-]+(?:\.[a-z\d-]+)*$/.test(text)
/** Returns true for a domain name. IP addresses and names without a dot, such as `localhost`, do not count. */
export const isDomain = (text: string): boolean => isHost(text) && /\.[a-z][^.]*$/.test(text)

interface HostSettings {
  readonly url: string
  readonly siteHosts: readonly string[]
  readonly subdomainHost?: string
}

/**
 * Returns true if `host` is a domain on which a website may be published. The hosts in `url` and `subdomain_host` are
 * excluded, because share links may use them. Only an entry in `sites` can put a website on those hosts.
 */
export const mayBeSite = (host: string, { url, subdomainHost }: HostSettings): boolean =>
  isDomain(host) && host !== subdomainHost && host !== URL.parse(url)?.hostname.replace(/\.$/, '')

/** Returns true if `site_hosts` allows a website on `host`. Such a website is published under the name `site:HOST`. */
export const isSiteHost = (host: string, settings: HostSettings): boolean =>
  [host, host.replace(/^[^.]+/, '*')].some((entry) => settings.siteHosts.includes(entry)) && mayBeSite(host, settings)
