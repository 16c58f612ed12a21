/** Finds the URL of a published name that is shared publicly, and the reasons why that URL may not work. */
import { isLoopbackUrl, linkNotes, shareLink } from '../../../../src/api/client/share-links.ts'
import type { SharingInfo } from '../../../../src/api/definitions/sharing.ts'
import { isSiteHost, mayBeSite } from '../../../../src/config/sections/gateway.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { sitePrefix, versionPrefix } from '../../../../src/content/versions/syntax.ts'

export interface Address {
  readonly url?: string | undefined
  readonly notes: readonly string[]
}

const noGateway =
  'warning: this machine has no gateway. Unless another one serves the name, run: pinswarm share --gateway on'

/** Returns the URL of a site. A gateway with a loopback address is assumed to be behind a proxy for HTTPS. */
function siteUrl (host: string, gateway = ''): string {
  const isDirect = URL.canParse(gateway) && (!isLoopbackUrl(gateway) || host.endsWith('.localhost'))
  const { protocol, port } = isDirect ? new URL(gateway) : { protocol: 'https:', port: '' }
  return `${protocol}//${host}${port === '' ? '' : `:${port}`}/`
}

function siteNotes (host: string, { url, site_hosts: siteHosts = [] }: SharingInfo): readonly string[] {
  if (isSiteHost(host, { url, siteHosts })) return []
  if (!mayBeSite(host, { url, siteHosts })) {
    return [`warning: ${host} cannot be a site. Use a domain name with a dot, other than that of gateway.url.`]
  }
  return [
    `warning: this machine does not serve ${host}. Unless another one does, add the host to gateway.site_hosts in service.json${
      url === '' ? ', and run: pinswarm share --gateway on' : '.'
    }`
  ]
}

/** Returns the URL of a site and the notes about it, or undefined if the name is not a site. */
export function siteAddress (name: string | undefined, info: SharingInfo | undefined): Address | undefined {
  if (name?.startsWith(sitePrefix) !== true) return undefined
  const host = name.slice(sitePrefix.length)
  return { url: siteUrl(host, info?.url), notes: info === undefined ? [] : siteNotes(host, info) }
}

/**
 * Returns the URL of a shared version, with notes for the user. `info` holds the sharing settings of the contacted
 * peer, and is undefined if the token may not read them.
 */
export function addressOf ({ name, content }: NameVersion, info: SharingInfo | undefined): Address {
  const site = siteAddress(name, info)
  if (site !== undefined) return site
  if (info === undefined) return { notes: [`Every gateway serves it at /name/${encodeURIComponent(name)}`] }
  if (info.url === '') return { notes: [noGateway] }
  return { url: shareLink(info, { cid: content, name: versionPrefix + name }), notes: linkNotes(info) }
}
