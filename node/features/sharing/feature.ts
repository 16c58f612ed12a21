/** Attaches sharing to a server: the gateway, private links and announcements on the public network. */
import { sharingHandlers } from '../../../src/api/sharing/rpc-handlers.ts'
import type { MemberList } from '../../../src/features/access/member-list.ts'
import type { FeatureHooks } from '../../assembly/hooks.ts'
import type { Server } from '../../assembly/server.ts'
import { openSharing, type Sharing } from './open-sharing.ts'

export interface PreparedSharing {
  readonly hooks: Pick<FeatureHooks, 'publicBlocks' | 'keepsVersion' | 'onErased' | 'sharingHandlers'>
  readonly attach: (server: Server, list: MemberList) => Promise<Sharing>
}

/**
 * Creates the sharing hooks, which the peer needs before the feature is attached. Until it is attached, `publicBlocks`
 * serves no blocks. Until the private links are loaded, `keepsVersion` prevents the pruning of every version of a
 * published name, because a link may point to any of them.
 */
export function prepareSharing (): PreparedSharing {
  let sharing: Sharing | undefined
  return {
    hooks: {
      publicBlocks: { get: async (cid, abort) => await sharing?.publicBlocks?.get(cid, abort) },
      keepsVersion: (cid) => sharing?.links.mayBeLinked(cid) ?? true,
      onErased: () => sharing?.gateway.clearCache(),
      sharingHandlers: sharingHandlers(() => sharing?.tabHost())
    },
    attach: async (server, list) => {
      const { lanes, limits, ipfs: { publicNode } } = server
      return sharing = await openSharing({ ...server, list, members: lanes.reads, upload: limits.upload, publicNode })
    }
  }
}
