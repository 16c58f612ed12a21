/** Converts between paths and subdomains (https://specs.ipfs.tech/http-gateways/subdomain-gateway/). */
import { base36 } from 'multiformats/bases/base36'
import { domainOf, plainCid } from '../../base/encoding/content-name.ts'
import { keyName } from '../../base/encoding/ipns-key.ts'
import type { GatewayConfig } from '../../config/sections/gateway.ts'
import { withQuery } from '../../content/sites/redirects.ts'
import { badRequest } from '../errors.ts'
import type { ApiResponse } from '../http/response.ts'
import { canonicalName } from './ipns.ts'
import type { Visit } from './mount.ts'
import { pathBelowName, redirect, rootCid } from './mount.ts'

export interface Subdomain {
  readonly namespace: 'ipfs' | 'ipns'
  /** A CID, a key or a domain. */
  readonly name: string
}

const maxLabelLength = 63

function ipnsLabel (name: string): string {
  try {
    // Accept a CID with any codec as a key, because some tools convert keys that begin with `Qm` to dag-pb CIDs.
    return keyName(plainCid(name).multihash)
  } catch {
    // The name is a domain. Encode it as a single DNS label, so that a wildcard certificate covers the subdomain.
    return canonicalName(name).replaceAll('-', '--').replaceAll('.', '-')
  }
}

/** Returns the canonical DNS label. Throws ApiError if there is none. */
function labelOf ({ namespace, name }: Subdomain): string {
  if (namespace === 'ipns') {
    const label = ipnsLabel(name)
    if (/^[a-z\d-]+$/.test(label) && label.length <= maxLabelLength) return label
    throw badRequest('this name does not fit in a DNS label. Use another host of this gateway')
  }
  const cid = rootCid(name).toV1()
  const label = [cid.toString(), cid.toString(base36)].find(({ length }) => length <= maxLabelLength)
  if (label !== undefined) return label
  throw badRequest(
    `CID incompatible with DNS label length limit of ${maxLabelLength}. Use another host of this gateway`
  )
}

function redirectTo (
  subdomain: Subdomain,
  path: string,
  { headers, query }: Visit,
  config: GatewayConfig
): ApiResponse {
  const forwarded = headers.get('x-forwarded-proto')
  const scheme = (forwarded ?? config.url).startsWith('https') ? 'https' : 'http'
  const port = /:\d+$/.exec(headers.get('host') ?? '')?.[0] ?? ''
  const host = `${labelOf(subdomain)}.${subdomain.namespace}.${config.subdomainHost}${port}`
  return redirect(301, withQuery(`${scheme}://${host}${path || '/'}`, query))
}

/**
 * Returns true for a request for a block, a CAR file or an IPNS record. These responses need no origin of their own,
 * and the IPFS nodes that request them may not follow redirects.
 */
const isTrustless = ({ query, headers }: Visit): boolean =>
  /^(?:raw|car|ipns-record)$/.test(query.get('format') ?? '')
  || /application\/vnd\.(?:ipld\.(?:raw|car)|ipfs\.ipns-record)/.test(headers.get('accept') ?? '')

/** Returns the subdomain that a request is for, a redirect to it, or undefined if subdomains do not apply. */
export function subdomainOf (visit: Visit, config: GatewayConfig): Subdomain | ApiResponse | undefined {
  const { host, segments } = visit
  const { subdomainHost, serve } = config
  if (subdomainHost === '') return undefined
  if (host === subdomainHost) {
    const [namespace, name] = segments
    if ((namespace !== 'ipfs' && namespace !== 'ipns') || name === undefined || isTrustless(visit)) return undefined
    // Do not redirect if the gateway serves all pins. Subdomains serve only shared pins, so a redirect would make the
    // unshared pins unreachable.
    return serve === 'all' ? undefined : redirectTo({ namespace, name }, pathBelowName(visit), visit, config)
  }
  const namespace = (['ipfs', 'ipns'] as const).find((each) => host.endsWith(`.${each}.${subdomainHost}`))
  if (namespace === undefined) return undefined
  const label = host.slice(0, -`.${namespace}.${subdomainHost}`.length)
  const subdomain = { namespace, name: namespace === 'ipns' ? domainOf(label) : label }
  const isCanonical = label.includes('.') || labelOf(subdomain) === label
  return isCanonical ? subdomain : redirectTo(subdomain, visit.path, visit, config)
}
