/** Loads what the Share dialog shows. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { nameCalls } from '../../../../src/api/client/names.ts'
import { type RelatedLink, searchRequest } from '../../../../src/api/client/sharing/related-links.ts'
import { uncheckedNotes } from '../../../../src/api/client/sharing/share-links.ts'
import { gatewayApi, type GatewayState } from '../../../../src/api/definitions/gateway.ts'
import { type LinkInfo, linksApi, type SharedParents } from '../../../../src/api/definitions/links.ts'
import { sharingApi, type SharingInfo } from '../../../../src/api/definitions/sharing.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import type { AbortOptions } from '../../../../src/base/component.ts'
import { publishedName, type Shareable, titleOf } from '../../../../src/features/sharing/titles.ts'
import { isShared } from '../../../../src/model/pin/sharing.ts'
import { pinListOf } from '../../pin-list/pin-list.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import type { Session } from '../../session/session.ts'

export interface ShareState {
  readonly info: SharingInfo
  /**
   * The gateway's state, which the dialog uses to offer turning the gateway on. Set only if links need the gateway and
   * this peer can start it.
   */
  readonly offer: GatewayState | undefined
  /** The pin that a public link would share. For a name, this is its current version. */
  readonly pin: Shareable
  /** The CID under which the pin is public, if it is. */
  readonly publicCid: string | undefined
  /** All private links of the cluster. */
  readonly links: readonly LinkInfo[]
}

export interface ShareSectionProps extends ShareState {
  readonly session: Session
  readonly item: Shareable
  /** The private links that open the item or a part of it, or may do so. */
  readonly related: readonly RelatedLink[]
  readonly isBusy: boolean
  /**
   * Runs `work`, and reloads the state. On success, shows the warnings that `work` returns. On failure, shows the error
   * together with the text `failure`.
   */
  readonly act: (failure: string, work: () => Promise<readonly string[]>) => void
}

/** Adapts a note about the server that shares. In a tab, "this machine" would be taken for the user's own device. */
export const aboutServer = ({ mode, account }: Session, note: string): string =>
  mode === 'tab' || account !== undefined ? note.replaceAll(/\b([Tt])his machine\b/g, '$1he server') : note

/** Loads the sharing state of an item. Returns undefined if the connected peer does not support sharing. */
export async function loadShareState (
  session: Session,
  item: Shareable,
  signal: AbortSignal
): Promise<ShareState | undefined> {
  const { client } = session
  const calls = clientOf({ ...sharingApi, ...linksApi, ...gatewayApi }, client.json, { signal })
  const info = await unlessNotFound(calls.sharing())
  if (info === undefined) return undefined
  const [hasLinks, name] = [info.private_links === true, publishedName(item)]
  const [state, links, offer] = await Promise.all([
    hasLinks && name !== undefined ? nameCalls(client.json).get(name, { signal }) : undefined,
    hasLinks ? toArray(calls.links()) : [],
    hasLinks && info.url === '' && session.mode === 'remote' && !session.account ? calls.gateway() : undefined
  ])
  pinListOf(session).links.set(links)
  const { cid, content, shared } = state?.current
    ?? { cid: item.cid, content: item.cid, shared: isShared(await client.pinGet(item.cid, { signal })) }
  return {
    info,
    offer,
    pin: { cid, name: item.name },
    publicCid: shared ? content : undefined,
    links
  }
}

/**
 * Searches the public files for the content of the item and, with `info`, the private links too. The search can take
 * many seconds.
 */
export const searchFor = async (
  { client }: Session,
  item: Shareable,
  { info, signal }: AbortOptions & { readonly info?: SharingInfo } = {}
): Promise<SharedParents> =>
  await clientOf(linksApi, client.json, { signal })
    .sharedParents({ body: info === undefined ? { targets: [item] } : searchRequest(info, [item]) })

/** Returns a warning if a public file contains the item. Otherwise, returns a note if some could not be searched. */
export const parentWarnings = ({ parents: [parent], unchecked }: SharedParents): readonly string[] =>
  parent === undefined
    ? uncheckedNotes(unchecked)
    : [`This content is public, because it is part of “${titleOf(parent)}”. To limit it to members, stop sharing that.`]
