/** Finds the configured websites that the gateway cannot serve, for the alert `site`. */
import type { AbortOptions } from '../../base/component.ts'
import { plural } from '../../base/encoding/counts.ts'
import { mayBeSite } from '../../config/host-names.ts'
import type { GatewayConfig } from '../../config/sections/gateway.ts'
import { parsePath } from '../../content/ipfs/dag/resolve.ts'
import { sitePrefix } from '../../content/versions/syntax.ts'
import type { PublicContent } from '../../features/sharing/public-content.ts'
import type { IpnsNames } from './ipns.ts'

interface Sources {
  readonly content: Pick<PublicContent, 'access' | 'named'>
  readonly ipns: Pick<IpnsNames, 'peek'>
}

/** The maximum number of sites that the alert describes. Further sites are only counted. */
const maxListed = 3

/** Returns the cause and the remedy, or undefined if the site is served or its first lookup is still running. */
async function problemOf (
  host: string,
  { content, ipns }: Sources,
  config: GatewayConfig,
  options: AbortOptions
): Promise<string | undefined> {
  const ofPath = async (path: string): Promise<string | undefined> => {
    const { root } = parsePath(path)
    const access = await content.access(root, config.serve, options)
    return access === undefined ? `its content is not shared. Pin it, and run "pinswarm share ${root}"` : undefined
  }
  if (Object.hasOwn(config.sites, host)) return await ofPath(config.sites[host] ?? '')
  if (config.ipns.includes(host)) {
    const outcome = ipns.peek(host)
    return outcome && ('failure' in outcome ? outcome.failure : await ofPath(outcome.path))
  }
  if (await content.named(sitePrefix + host, options) !== undefined) return undefined
  return `it has no shared version. Run "pinswarm publish FOLDER --site ${host}", or remove it from gateway.site_hosts`
}

/**
 * Returns the text of the alert, or undefined if all sites are served. Configured entries that are host name patterns
 * or IPNS keys are skipped, because they do not name a site.
 */
export async function unservedSites (
  sources: Sources,
  config: GatewayConfig,
  options: AbortOptions
): Promise<string | undefined> {
  const listed = [...config.ipns, ...config.siteHosts].filter((host) => mayBeSite(host, config))
  const texts: string[] = []
  for (const host of new Set([...Object.keys(config.sites), ...listed])) {
    const problem = await problemOf(host, sources, config, options)
    if (problem !== undefined) texts.push(`The website ${host} is not served: ${problem}`)
  }
  const { length: others } = texts.splice(maxListed)
  if (others > 0) texts.push(`${plural(others, 'other website is', 'other websites are')} not served either`)
  return texts.length === 0 ? undefined : texts.join('. ')
}
