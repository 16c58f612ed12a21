/** Selects the mount of a request: first by its host name, and then by the first segment of its path. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { plainCid } from '../../base/encoding/content-name.ts'
import { canonicalKey, isBase58Key } from '../../base/encoding/ipns-key.ts'
import { isSiteHost, mayBeSite } from '../../config/host-names.ts'
import type { GatewayConfig } from '../../config/sections/gateway.ts'
import { parsePath } from '../../content/ipfs/dag/resolve.ts'
import { withQuery } from '../../content/sites/redirects.ts'
import { ownerOfName, sitePrefix } from '../../content/versions/syntax.ts'
import { ipnsRootOf } from '../../features/sharing/denylists/denylist.ts'
import { linkSegment } from '../../features/sharing/private-links/token.ts'
import type { Access, PublicContent, Serve } from '../../features/sharing/public-content.ts'
import type { PathRoot } from '../../model/blocks/denial.ts'
import { pinWith } from '../../model/pin/pin.ts'
import { ApiError, badRequest } from '../errors.ts'
import { ApiResponse } from '../http/response.ts'
import type { IpnsComponents, ResolvedName } from './ipns.ts'
import { canonicalName, IpnsNames, recordResponse, wantsRecord } from './ipns.ts'
import { linkMount, type LinkSource } from './link-mount.ts'
import type { Mount, Visit } from './mount.ts'
import { notFound, pathBelowName, redirect, rootCid } from './mount.ts'
import type { ReaderComponents } from './reader.ts'
import { subdomainOf } from './subdomains.ts'
import { gone, isDenied } from './trail.ts'
import { unservedSites } from './unserved-sites.ts'

export interface RouterComponents extends IpnsComponents, Pick<ReaderComponents, 'denials'> {
  /** Opens the private links that the gateway serves. @default private links are not served */
  readonly links?: LinkSource | undefined
  /**
   * Returns true while IPFS nodes should use libp2p instead of this gateway. kubo does so if its probe fails.
   * @default the probe succeeds
   */
  readonly refusesProbe?: (() => boolean) | undefined
  /**
   * Resolves an IPNS key for which this server signs, which need not be in `gateway.ipns`. Returns undefined for any
   * other name.
   */
  readonly resolveOwn?: ((name: string, options: AbortOptions) => Promise<ResolvedName | undefined>) | undefined
  readonly content: Pick<PublicContent, 'access' | 'named' | 'renewed'>
}

/** A mount, or a response that needs no content, such as a redirect. */
type Route = Mount | ApiResponse

/**
 * The mount settings that depend on which part of the URL identifies the content: the path, the host name of a website,
 * or a subdomain. `serve` selects the pins that such URLs may serve, and defaults to `gateway.serve`.
 */
type Place = Pick<Mount, 'prefixLength' | 'headers'> & { readonly serve?: Serve }

const underPath: Place = { prefixLength: 2 }
const onSite: Place = { prefixLength: 0 }
/**
 * The settings for content on a subdomain. The Referrer-Policy hides the host name from other sites, because the host
 * name contains the CID, which is the only secret of a share link.
 */
const onSubdomain: Place = { prefixLength: 0, serve: 'shared', headers: [['Referrer-Policy', 'same-origin']] }

/**
 * The CID of the empty block, which clients request to recognize a gateway. It is served without a pin. Other inline
 * CIDs need a pin, because anyone could otherwise make the gateway serve their own page by embedding it in a CID.
 */
const probeCid = plainCid('bafkqaaa')

/** Redirects `/ipfs/?uri=ipfs://…`, which browsers request if the gateway is their handler for such links. */
function uriRedirect (uri: string): ApiResponse {
  const [, namespace, rest] = /^(ip[fn]s):\/\/(\w[!-~]*)$/.exec(uri) ?? []
  if (rest === undefined) throw badRequest('uri must be a URL that begins with ipfs:// or ipns://')
  return redirect(301, `/${namespace}/${rest}`)
}

export class Router {
  readonly #components: RouterComponents
  readonly #config: () => GatewayConfig
  readonly #ipns: IpnsNames

  constructor (components: RouterComponents, config: () => GatewayConfig) {
    this.#components = components
    this.#config = config
    this.#ipns = new IpnsNames(components, config)
  }

  close (): void {
    this.#ipns.close()
  }

  /** Returns the mount or the direct response for a request. Throws ApiError if there is neither. */
  async route (visit: Visit): Promise<Route> {
    return await this.#byHost(visit) ?? await this.#byPath(visit)
  }

  async unservedSites (options: AbortOptions): Promise<string | undefined> {
    return await unservedSites({ content: this.#components.content, ipns: this.#ipns }, this.#config(), options)
  }

  async #byHost (visit: Visit): Promise<Route | undefined> {
    const { host } = visit
    const config = this.#config()
    if (Object.hasOwn(config.sites, host)) {
      const mount = this.#cidMount(plainCid(config.sites[host] ?? ''), onSite, visit)
      return { ...mount, ipnsRoot: await this.#allowedName(host), cacheControl: 'no-cache' }
    }
    const subdomain = subdomainOf(visit, config)
    if (subdomain instanceof ApiResponse) return subdomain
    if (subdomain?.namespace === 'ipfs') return this.#cidMount(rootCid(subdomain.name), onSubdomain, visit)
    if (subdomain?.namespace === 'ipns') return await this.#ipnsRoute(subdomain.name, onSubdomain, visit)
    if (config.ipns.includes(host) && mayBeSite(host, config)) return await this.#ipnsRoute(host, onSite, visit)
    if (!isSiteHost(host, config)) return undefined
    return { ipnsRoot: await this.#allowedName(host), ...await this.#nameMount(sitePrefix + host, onSite, visit) }
  }

  async #byPath (visit: Visit): Promise<Route> {
    const [namespace = '', name = ''] = visit.segments
    const uri = visit.query.get('uri')
    if (uri !== null && /^\/ip[fn]s\/?$/.test(visit.path)) return uriRedirect(uri)
    switch (namespace) {
      case 'ipfs':
        return this.#cidMount(rootCid(name), underPath, visit)
      case 'name':
        return await this.#nameMount(name.normalize(), underPath, visit)
      case linkSegment:
        return await linkMount(this.#components.links, visit)
      case 'ipns': {
        const key = isBase58Key(name) ? canonicalKey(name) : undefined
        if (key !== undefined) return redirect(302, withQuery(`/ipns/${key}${pathBelowName(visit)}`, visit.query))
        return await this.#ipnsRoute(canonicalName(name), underPath, visit)
      }
      default:
        throw new ApiError(404, 'not found: use /ipfs/<CID>')
    }
  }

  #cidMount (root: CID, { serve, ...place }: Place, { signal }: Visit): Mount {
    const { content, refusesProbe } = this.#components
    let granted: Access | undefined
    const access: Mount['access'] = async () => {
      if (root.equals(probeCid) && refusesProbe?.() !== true) return { pin: pinWith(root), followsLinks: false }
      // If access was already granted, try to renew it first. A running download of a published name can then finish
      // even if a newer version is published in the meantime.
      const renewed = granted && await content.renewed(granted, { signal })
      granted = renewed ?? await content.access(root, serve ?? this.#config().serve, { signal })
      return granted
    }
    return { ...place, root, access, cacheControl: 'immutable', ipfsPath: `/ipfs/${root}` }
  }

  /**
   * Mounts the current version of a name, and keeps that version for the whole request. Names can be guessed, so the
   * version must be marked as shared, even if `gateway.serve` is `all`.
   */
  async #nameMount (name: string, { prefixLength }: Place, { signal }: Visit): Promise<Mount> {
    const { content } = this.#components
    const version = await content.named(name, { signal })
    if (version === undefined) throw notFound()
    return {
      root: version.content,
      // A website is published under a name that ends in its host name. Do not derive a file name from that, because
      // `.com` would be taken for a file extension.
      fileName: name.startsWith(sitePrefix) ? '' : name.slice(name.lastIndexOf('/') + 1),
      prefixLength,
      access: async () => await content.renewed(version, { signal }),
      customer: { owner: ownerOfName(name), kind: 'name' },
      cacheControl: 'no-cache',
      ipfsPath: `/ipfs/${version.content}`
    }
  }

  /** Throws before a denied name is resolved. */
  async #allowedName (name: string): Promise<PathRoot> {
    const root = ipnsRootOf(name)
    if (await isDenied(await this.#components.denials?.(), [[root, '']])) throw gone()
    return root
  }

  async #ipnsRoute (name: string, place: Place, visit: Visit): Promise<Route> {
    const ipnsRoot = await this.#allowedName(name)
    const own = await this.#components.resolveOwn?.(name, visit)
    if (own !== undefined && own.record === undefined && wantsRecord(visit)) {
      throw new ApiError(503, 'the record of the current version has not been signed yet. Try again soon')
    }
    const resolved = own ?? await this.#ipns.resolve(name, visit)
    const { root, segments } = parsePath(resolved.path)
    const lifetime = Math.min(resolved.ttl, resolved.expiresAt - this.#components.clock.now())
    const mount: Mount = {
      ...this.#cidMount(root, place, visit),
      base: segments,
      ipnsRoot,
      cacheControl: `public, max-age=${Math.max(0, Math.floor(lifetime / 1000))}`,
      ipfsPath: `/ipns/${name}`
    }
    if (await isDenied(await this.#components.denials?.(), [[root, '']])) throw gone()
    return wantsRecord(visit) ? await recordResponse(name, resolved, mount, visit) : mount
  }
}
