/** A mount maps a host name or a URL path prefix to content, and holds the rules for serving that content. */
import type { CID } from 'multiformats/cid'
import { plainCid } from '../../base/encoding/content-name.ts'
import { segmentsOf } from '../../content/sites/redirects.ts'
import type { DownloadKind } from '../../features/customers/downloads.ts'
import type { Access } from '../../features/sharing/public-content.ts'
import type { PathRoot } from '../../model/blocks/denial.ts'
import { ApiError, badRequest, orBadRequest } from '../errors.ts'
import type { ApiRequest, HeaderList } from '../http/response.ts'
import { ApiResponse } from '../http/response.ts'
import { splitUrl } from '../service.ts'

/** A parsed request. */
export interface Visit {
  readonly headers: ApiRequest['headers']
  /** The host name in lowercase, without a port. */
  readonly host: string
  /** The URL path as it was sent. */
  readonly path: string
  /** The decoded segments of the URL path. */
  readonly segments: readonly string[]
  readonly query: URLSearchParams
  /** Aborts when the response has ended. */
  readonly signal: AbortSignal
}

export interface Mount {
  readonly root: CID
  /** The path from the root to the mounted file or directory. */
  readonly base?: readonly string[]
  /** If the mount is a single file, the name that determines its type. @default the last segment of `base` */
  readonly fileName?: string
  /** The name that directory listings show in place of the mount's URL prefix. */
  readonly title?: string
  /** The Unix time in ms at which the mount's URL stops working. Directory listings show it. */
  readonly expiresAt?: number | undefined
  /**
   * The number of leading URL path segments that select the mount, such as 2 for `/ipfs/CID`. If it is 0, the mount has
   * its own host name, and is served as a website. Otherwise, the mount shares its host name with other mounts, so its
   * pages are sandboxed.
   */
  readonly prefixLength: number
  /** Returns the permission to read the root, or undefined if access is denied. Called repeatedly during a download. */
  readonly access: () => Promise<Access | undefined>
  /** The Cache-Control header, or `immutable` if the URL contains the CID. */
  readonly cacheControl: 'immutable' | 'no-cache' | `${'public' | 'private'}, ${string}`
  /**
   * The IPFS path of the mount. If omitted, responses have no X-Ipfs headers, and do not include the blocks that lead
   * from `root` to `base`.
   */
  readonly ipfsPath?: string
  /** The IPNS name that leads to the mounted content, which denylists can name too. */
  readonly ipnsRoot?: PathRoot | undefined
  /** The path from the root of the pin to `root`, on which a folder may be denied. */
  readonly pinPath?: { readonly root: CID, readonly segments: readonly string[] }
  /** The customer for whom the sent bytes count. A request by CID counts for nobody. */
  readonly customer?: { readonly owner: string | undefined, readonly kind: DownloadKind }
  /** Additional response headers. */
  readonly headers?: HeaderList
}

/** The same error for unknown, private and removed content, so that it reveals nothing about the pinset. */
export class NotSharedError extends ApiError {}

export const notFound = (): ApiError =>
  new NotSharedError(404, 'not found: this content does not exist or is not shared')

/** Builds a redirect. Without `no-cache`, browsers would keep a 301 forever. */
export const redirect = (status: number, location: string): ApiResponse =>
  new ApiResponse({ status, headers: [['Location', location], ['Cache-Control', 'no-cache']] })

/** Parses the CID in a path or host name. Throws ApiError. */
export const rootCid = (text: string): CID =>
  orBadRequest(
    () => plainCid(text),
    () => `invalid path ${JSON.stringify(`/ipfs/${text.slice(0, 200)}`)}: not a valid CID`
  )

/** Returns the URL path without its first two segments, such as `/ipfs/CID`. Percent escapes are kept as sent. */
export const pathBelowName = ({ path }: Visit): string => path.replace(/^(?:\/+[^/]+){2}/, '')

export function visitOf ({ url, headers }: ApiRequest, signal: AbortSignal): Visit {
  const { path, search } = splitUrl(url)
  const segments = segmentsOf(path)
  if (segments === undefined) throw badRequest('the path has an invalid percent escape')
  const host = (headers.get('host') ?? '').toLowerCase().replace(/\.?(?::\d*)?$/, '')
  return { headers, host, path, segments, query: new URLSearchParams(search), signal }
}
