/**
 * Resolves `/dnsaddr/<name>` multiaddrs, but only if the app configures a resolver. There is no default, because pages
 * cannot query DNS directly, and libp2p's default resolvers (Cloudflare and Google) must not learn about private
 * clusters. Join links need no resolver, because they contain resolved addresses.
 */
import type { DNS } from '@multiformats/dns'
import { dns } from '@multiformats/dns'
import type { DNSResolver } from '@multiformats/dns/resolvers'
import { dnsJsonOverHttps } from '@multiformats/dns/resolvers'

const noResolver: DNSResolver = async () => {
  throw new Error('browsers cannot resolve /dnsaddr addresses: set the dnsResolver option, or use resolved addresses')
}

/** Returns a DNS client for the JSON DNS-over-HTTPS resolver at this URL. Without a URL, every lookup fails. */
export const browserDns = (resolver?: string): DNS =>
  dns({ resolvers: { '.': resolver === undefined ? noResolver : dnsJsonOverHttps(resolver) } })
