/** The operations on private links. A server implements them, and a tab forwards them to a server. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { Infer } from '../../base/encoding/json-codec.ts'
import type { Creator } from '../../features/sharing/private-links/records.ts'
import type { Grant } from '../auth/tokens.ts'
import type { LinkInfo, linksApi, NewLink } from '../definitions/links.ts'

export interface LinkCaller extends AbortOptions {
  /** The permissions of the caller's scoped token, if it used one. */
  readonly grant?: Grant | undefined
  /** The host under which the caller reaches the server. */
  readonly host?: string | null | undefined
  /** Set if the caller is a tab. Returns its authenticated identity, or throws if it may no longer share. */
  readonly tab?: (() => Creator) | undefined
}

type Routes = typeof linksApi

export interface LinkService {
  /** Lists the links to a pin, or all links. */
  readonly list: (cid: CID | undefined, caller: LinkCaller) => AsyncIterable<LinkInfo>
  readonly create: (request: Infer<Routes['linkCreate']['body']>, caller: LinkCaller) => Promise<NewLink>
  /** Returns undefined if there is no such link. */
  readonly revoke: (id: string, caller: LinkCaller) => Promise<Infer<Routes['linkRevoke']['response']> | undefined>
  /** Finds the shared pins that make content public and, on request, the private links that open it. */
  readonly parents: (
    request: Infer<Routes['sharedParents']['body']>,
    caller: LinkCaller
  ) => Promise<Infer<Routes['sharedParents']['response']>>
}
