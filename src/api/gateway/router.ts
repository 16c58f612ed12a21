/** Selects the mount of a request: first by its host name, and then by the first segment of its path. */
import type { CID } from 'multiformats/cid'
import type { GatewayConfig } from '../../config/sections/gateway.ts'
import { plainCid } from '../../encoding/content-name.ts'
import { linkSegment } from '../../sharing/links/token.ts'
import type { PublicContent } from '../../sharing/public-content.ts'
import { ApiError, orBadRequest } from '../errors.ts'
import type { ApiResponse } from '../http/response.ts'
import { linkMount, type LinkSource } from './link-mount.ts'
import type { Mount, Visit } from './mount.ts'

export interface RouterComponents {
  /** @default no private links */
  readonly links?: LinkSource | undefined
  readonly content: Pick<PublicContent, 'access'>
}

export class Router {
  readonly #components: RouterComponents
  readonly #config: () => GatewayConfig

  constructor (components: RouterComponents, config: () => GatewayConfig) {
    this.#components = components
    this.#config = config
  }

  /** Returns the mount, or a response that needs no content, such as a redirect. Throws ApiError if there is neither. */
  async route (visit: Visit): Promise<Mount | ApiResponse> {
    return this.#byHost(visit) ?? await this.#byPath(visit)
  }

  #byHost (visit: Visit): Mount | undefined {
    const { sites } = this.#config()
    if (!Object.hasOwn(sites, visit.host)) return undefined
    return { ...this.#cidMount(plainCid(sites[visit.host] ?? ''), visit), prefixLength: 0, cacheControl: 'no-cache' }
  }

  async #byPath (visit: Visit): Promise<Mount> {
    const [namespace = '', name = ''] = visit.segments
    switch (namespace) {
      case 'ipfs': {
        const root = orBadRequest(() => plainCid(name), () => 'the path does not begin with a valid CID')
        return this.#cidMount(root, visit)
      }
      case linkSegment:
        return await linkMount(this.#components.links, visit)
      case 'ipns':
        throw new ApiError(501, 'this gateway does not resolve IPNS names')
      default:
        throw new ApiError(404, 'not found: use /ipfs/<CID>')
    }
  }

  #cidMount (root: CID, { signal }: Visit): Mount {
    return {
      root,
      prefixLength: 2,
      access: async () => await this.#components.content.access(root, this.#config().serve, { signal }),
      cacheControl: 'immutable',
      ipfsPath: `/ipfs/${root}`
    }
  }
}
