/** The interface through which applications manage private links. */
import type { AbortOptions } from '../../../base/component.ts'
import { parseDuration } from '../../../base/encoding/go/duration.ts'
import type { Identifier } from '../../../model/pin/pin.ts'
import { linksApi } from '../../definitions/links.ts'
import { clientOf } from '../client-of.ts'
import type { JsonClient } from '../json-client.ts'

export interface PrivateLinkRequest {
  /** The CID of a pin, or the `cid` of a version. */
  readonly cid: Identifier
  /**
   * The path of a file or folder inside the pin. If `cid` is a version of a name, the path begins with `content/`.
   * @default all of the content
   */
  readonly path?: string | undefined
  /** A note that visitors do not see. @default none */
  readonly label?: string | undefined
  /** The lifetime, such as `12h` or `7d`. A number is in seconds. @default unlimited */
  readonly expiresIn?: string | number | undefined
  /**
   * Whether to create the link even if it opens dotfiles, or the search for them has not finished. Otherwise, that
   * rejects with the code `hidden_file`. Servers up to 0.7.0 refuse this option, and search without refusing.
   * @default false
   */
  readonly allowHidden?: boolean | undefined
}

/** A private link without its secret. Times are in Unix ms. */
export interface PrivateLink {
  readonly id: string
  readonly cid: string
  /** The name of the pin. */
  readonly name: string
  readonly path: string
  readonly label: string
  readonly createdAt: number
  readonly expiresAt?: number | undefined
  readonly expired: boolean
  /** The server or tab that created the link, and the name of the token that was used. Hidden from upload tokens. */
  readonly creator?: { readonly id: string, readonly name: string, readonly token?: string | undefined } | undefined
}

/** Manages private links, through which anyone can read one file or folder from a gateway. */
export interface PrivateLinkClient {
  /**
   * Creates a link. The server does not store its secret, so it cannot be requested again.
   *
   * `url` is the link to pass on. A tab always gets it, and rejects if it finds no gateway. It is missing if the server
   * has no gateway, or runs pinswarm 0.5.0 or earlier, or 0.7.0 for an upload token. In that case, append `urlPath` to the
   * address of a gateway.
   */
  create: (
    request: PrivateLinkRequest,
    options?: AbortOptions
  ) => Promise<PrivateLink & { readonly urlPath: string, readonly url?: string | undefined }>
  /** Lists the links that are not revoked, oldest first. */
  list: (options?: AbortOptions) => AsyncIterable<PrivateLink>
  /** Revokes a link. `unconfirmed` lists the servers that may still serve it. */
  revoke: (id: string, options?: AbortOptions) => Promise<{ readonly unconfirmed: readonly string[] }>
}

export const linkClient = (client: JsonClient): PrivateLinkClient => ({
  create: async ({ cid, expiresIn, ...rest }, options) => {
    const seconds = typeof expiresIn === 'string' ? Math.floor(parseDuration(expiresIn) / 1000) : expiresIn
    const body = { ...rest, cid: cid.toString(), expiresIn: seconds }
    return await clientOf(linksApi, client, options).linkCreate({ body })
  },
  list: (options) => clientOf(linksApi, client, options).links(),
  revoke: async (id, options) => await clientOf(linksApi, client, options).linkRevoke({ id })
})
