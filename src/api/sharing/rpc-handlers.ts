/** The RPC methods through which browser tabs share files. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { toArray } from '../../base/async/to-array.ts'
import { CodedError } from '../../base/error-codes.ts'
import { FollowerModeError } from '../../base/errors.ts'
import { currentHeads, reachesHeads } from '../../cluster/members/known-changes.ts'
import type { ClusterPeer } from '../../cluster/peer.ts'
import type { MemberList } from '../../features/access/member-list.ts'
import type { Creator } from '../../features/sharing/private-links/records.ts'
import { pinToJson } from '../../model/pin/pin-json.ts'
import { shareKey } from '../../model/pin/sharing.ts'
import type { CallContext, RpcHandlers } from '../../network/rpc/rpc.ts'
import { editingApi } from '../definitions/editing.ts'
import { linksApi } from '../definitions/links.ts'
import { sharingApi, type SharingInfo } from '../definitions/sharing.ts'
import { cidParameter } from '../query.ts'
import type { LinkCaller, LinkService } from './link-service.ts'
import { markRequest, requestOf, toText } from './messages.ts'

/** The parts of a server that share files for tabs. */
export interface TabHost {
  readonly peer: ClusterPeer
  readonly list: Pick<MemberList, 'get'>
  readonly links: LinkService
  /** Receives the host under which the caller reaches this server. */
  readonly info: (host: string | null) => Promise<SharingInfo>
}

/**
 * Returns the identity of a caller who may share, and throws for any other. A listed reader or revoked peer is refused
 * even in an open cluster, where `trusted_peers` may admit it. There, the check guards only the private links: any
 * trusted peer can make a pin or a name public through the pinset.
 */
function identify ({ peer: { context: { consensus, monitor } }, list }: TabHost, caller: PeerId): Creator {
  const id = caller.toString()
  const { value: role = 'member', name = '' } = list.get(id) ?? {}
  if (consensus.trust.isTrusted(caller) && (role === 'member' || role === 'manager')) {
    // Prefer the name in the member list, because a peer can change the one in its ping at any time.
    return { id, name: name || (monitor.latestPing(caller)?.peerName ?? '') }
  }
  throw new CodedError(
    'this tab is not a member, so it cannot share files. Join again with an invitation for a member',
    {
      errorCode: 'forbidden'
    }
  )
}

/**
 * Waits briefly for the changes that the caller has, because it may just have added a pin, or seen it become public.
 * Rejects only if one of the pins is still missing, because some changes never arrive: those of an untrusted peer.
 */
async function awaitPins (
  { peer: { context } }: TabHost,
  cids: readonly string[],
  heads: readonly CID[],
  { signal }: CallContext
): Promise<void> {
  if (await reachesHeads(context, heads, { signal })) return
  for (const cid of cids) {
    if (await context.consensus.log.pinset.has(cidParameter(cid), { signal })) continue
    throw new CodedError('the file has not reached the server yet. Try again in a moment', { errorCode: 'conflict' })
  }
}

/** `running` returns undefined while the server starts or stops. */
export function sharingHandlers (running: () => TabHost | undefined): RpcHandlers {
  const admit = ({ caller, signal }: CallContext): readonly [TabHost, LinkCaller] => {
    const host = running()
    if (host === undefined) throw new CodedError('the server is starting or stopping', { errorCode: 'stopping' })
    identify(host, caller)
    return [host, { signal, tab: () => identify(host, caller) }]
  }
  return {
    'Sharing.Ready': async (hostName, call) => {
      const [{ peer: { context: { options, consensus, freshness } }, info }] = admit(call)
      if (options.followerMode) throw new FollowerModeError()
      consensus.trust.policy?.requireMember()
      await freshness.require('withdraw', call)
      return toText(sharingApi.sharing.response, await info(hostName))
    },
    'Sharing.Links': async function* (cids, call) {
      for await (const cid of cids) {
        const [{ links }, caller] = admit(call)
        for await (const link of links.list(cid === '' ? undefined : cidParameter(cid), caller)) {
          yield toText(linksApi.links.lines, link)
        }
        return
      }
    },
    'Sharing.Create': async ({ json, heads }, call) => {
      const [host, caller] = admit(call)
      const request = requestOf(linksApi.linkCreate.body, json)
      await awaitPins(host, [request.cid], heads, call)
      return toText(linksApi.linkCreate.response, await host.links.create(request, caller))
    },
    'Sharing.Revoke': async (id, call) => {
      const [{ links }, caller] = admit(call)
      const result = await links.revoke(id, caller)
      return result === undefined ? '' : toText(linksApi.linkRevoke.response, result)
    },
    'Sharing.Parents': async ({ json, heads }, call) => {
      const [host, caller] = admit(call)
      const request = requestOf(linksApi.sharedParents.body, json)
      await awaitPins(host, request.targets.map(({ cid }) => cid), heads, call)
      return toText(linksApi.sharedParents.response, await host.links.parents(request, caller))
    },
    'Sharing.Mark': async ({ json, heads }, call) => {
      const [host] = admit(call)
      const { cid: text, shared } = requestOf(markRequest, json)
      await awaitPins(host, [text], heads, call)
      const cid = cidParameter(text)
      const edit = { metadata: { [shareKey]: shared ? cid.toString() : null } }
      const results = host.peer.pinSet?.([cid], edit, { signal: call.signal })
      const [result] = results === undefined ? [] : await toArray(results)
      if (result === undefined) throw new CodedError('this server cannot edit pins', { errorCode: 'unknown_method' })
      const pin = result.pin && { ...pinToJson(result.pin) }
      return {
        json: toText(editingApi.pinSet.lines, { ...result, cid: text, pin }),
        heads: await currentHeads(host.peer.context)
      }
    }
  }
}
