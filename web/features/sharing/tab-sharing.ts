/**
 * The sharing routes of a browser tab. It forwards them to a server, because only servers store private links and run
 * gateways.
 */
import type { PeerId } from '@libp2p/interface'
import { notInTabsError } from '../../../src/api/api.ts'
import { noGateway } from '../../../src/api/client/sharing/share-links.ts'
import { editingApi } from '../../../src/api/definitions/editing.ts'
import { linksApi } from '../../../src/api/definitions/links.ts'
import { sharingApi, type SharingInfo } from '../../../src/api/definitions/sharing.ts'
import { ApiError } from '../../../src/api/errors.ts'
import { cidParameter } from '../../../src/api/query.ts'
import { handle } from '../../../src/api/routes/handle.ts'
import { linkRoutes } from '../../../src/api/routes/links.ts'
import type { RestRoute } from '../../../src/api/routes/route.ts'
import { sharingRoutes } from '../../../src/api/routes/sharing.ts'
import type { LinkService } from '../../../src/api/sharing/link-service.ts'
import { markRequest, replyOf, toText } from '../../../src/api/sharing/messages.ts'
import { type AbortOptions, errorText } from '../../../src/base/component.ts'
import type { Codec } from '../../../src/base/encoding/json-codec.ts'
import { isRefusal } from '../../../src/cluster/errors.ts'
import { currentHeads, reachesHeads } from '../../../src/cluster/members/known-changes.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import { withdraws } from '../../../src/cluster/withdrawals/withdrawals.ts'
import { isShared, shareKey } from '../../../src/model/pin/sharing.ts'
import type { SharingMessage } from '../../../src/network/rpc/methods.ts'
import { timedCall } from '../../../src/network/rpc/timed-call.ts'
import { ServerFinder } from '../server-finder.ts'
import { forOtherDevices, widestGateway } from './gateway-choice.ts'

type Servers = ServerFinder<SharingInfo>

/** A server's ID of a link has 12 characters. A much longer one would exceed the size limit of the call. */
const maxIdLength = 64

/**
 * Returns a function that throws the error for a failed call. `advice` is given for a change, which is not repeated on
 * another server, because the first one may have applied it.
 */
const failure = (advice?: string) => (cause: unknown): never => {
  if (isRefusal(cause)) throw cause
  throw new ApiError(503, `the request to the server was interrupted: ${errorText(cause)}. ${advice ?? 'Try again'}`, {
    errorCode: advice === undefined ? 'peer_unreachable' : 'outcome_unknown'
  })
}

const messageOf = async <T>({ context }: ClusterPeer, codec: Codec<T>, request: T): Promise<SharingMessage> => ({
  json: toText(codec, request),
  heads: await currentHeads(context)
})

function forwardedLinks (tab: ClusterPeer, servers: Servers): LinkService {
  const { rpc } = tab.context
  const { links, linkCreate, linkRevoke, sharedParents } = linksApi
  return {
    async *list (cid, { signal }) {
      const { server } = await servers.find({ signal })
      try {
        for await (const line of rpc.stream(server, 'Sharing.Links', [cid?.toString() ?? ''], { signal })) {
          yield replyOf(links.lines, line)
        }
      } catch (error) {
        failure()(error)
      }
    },
    create: async (request, { signal }) => {
      cidParameter(request.cid)
      const { server, reply: { url } } = await servers.find({ signal }, widestGateway)
      if (url === '') throw new ApiError(409, noGateway)
      const reply = await rpc.call(server, 'Sharing.Create', await messageOf(tab, linkCreate.body, request), { signal })
        .catch(failure('If the link is listed, revoke it and create another'))
      const link = replyOf(linkCreate.response, reply)
      return { ...link, url: url + link.urlPath }
    },
    revoke: async (id, { signal }) => {
      if (id.length > maxIdLength) return undefined
      const { server } = await servers.find({ signal })
      const reply = await rpc.call(server, 'Sharing.Revoke', id, { signal }).catch(failure('Revoke the link again'))
      return reply === '' ? undefined : replyOf(linkRevoke.response, reply)
    },
    parents: async (request, { signal }) => {
      for (const { cid } of request.targets) cidParameter(cid)
      const { server, reply: info } = await servers.find({ signal })
      // An earlier release refuses the field `links`.
      const accepted = info.link_search === true ? request : { targets: request.targets }
      const message = await messageOf(tab, sharedParents.body, accepted)
      const reply = await rpc.call(server, 'Sharing.Parents', message, { signal }).catch(failure())
      return replyOf(sharedParents.response, reply)
    }
  }
}

/** A server before 0.8.0 that has not received the mark of a pin finds nothing to unshare, and the pin stays public. */
const notInSync = 'the file may still be public, because this tab and the server are not in sync. Try again in a moment'

async function isSharedHere ({ context }: ClusterPeer, cid: string, options: AbortOptions): Promise<boolean> {
  const pin = await context.consensus.log.pinset.get(cidParameter(cid), options)
  return pin !== undefined && isShared(pin)
}

/**
 * Serves the edits that only share or unshare the given CIDs. Any other edit gets 404, as from a peer without this
 * route. Callers then replace the pin instead, which also works offline.
 */
const markRoute = (tab: ClusterPeer, servers: Servers): RestRoute =>
  handle(editingApi.pinSet, async function* ({ query, request: { signal } }, { body: { cids, set } }) {
    const { metadata: { [shareKey]: mark, ...entries } = {}, ...options } = set
    const changesMore = [...Object.values(entries), ...Object.values(options)].some((value) => value !== undefined)
    if (changesMore || query.size > 0 || cids?.every((cid) => mark === null || mark === cid) !== true) {
      throw notInTabsError(404, 'POST /pinset/edit, other than to share or unshare,')
    }
    for (const cid of cids) cidParameter(cid)
    // Use the server whose gateway is in the link, so that the link starts or stops working at once.
    const { server } = await servers.find({ signal }, widestGateway)
    for (const cid of cids) {
      const message = await messageOf(tab, markRequest, { cid, shared: mark !== null })
      const { json, heads } = await tab.context.rpc.call(server, 'Sharing.Mark', message, { signal })
        .catch(failure('Check whether the file is public'))
      // Wait briefly for the change to come back, so that the caller's next read shows it.
      if (!tab.context.freshness.is('partial')) await reachesHeads(tab.context, heads, { signal })
      const result = replyOf(editingApi.pinSet.lines, json)
      const isDoubtful = mark === null && result.outcome === 'unchanged' && await isSharedHere(tab, cid, { signal })
      if (!isDoubtful) yield result
      else if (withdraws(tab.context.monitor, server)) yield { ...result, outcome: 'changed' as const }
      else yield { cid, outcome: 'failed' as const, error: notInSync }
    }
  })

/** `hostOf` returns the host under which the tab reaches a server, or an empty string. */
export function tabSharingRoutes (tab: ClusterPeer, hostOf: (server: PeerId) => string): readonly RestRoute[] {
  const servers = new ServerFinder(tab, {
    action: 'share files',
    probe: async (server, options) => {
      const reply = await timedCall(tab.context, server, 'Sharing.Ready', hostOf(server), options)
      return forOtherDevices(replyOf(sharingApi.sharing.response, reply))
    }
  })
  return [
    ...sharingRoutes(async (_, options) => (await servers.find(options, widestGateway)).reply),
    ...linkRoutes(forwardedLinks(tab, servers)),
    markRoute(tab, servers)
  ]
}
