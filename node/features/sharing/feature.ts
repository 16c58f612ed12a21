/** Attaches sharing to a server: the gateway, private links, IPNS addresses and announcements. */
import { sharingHandlers } from '../../../src/api/sharing/rpc-handlers.ts'
import type { MemberList } from '../../../src/features/access/member-list.ts'
import type { OnSent } from '../../../src/features/customers/downloads.ts'
import type { FeatureHooks } from '../../assembly/hooks.ts'
import type { RunOptions } from '../../assembly/run-options.ts'
import type { Server } from '../../assembly/server.ts'
import { KeyRing } from '../../ipfs/ipns/key-ring.ts'
import { publicListeners } from './listeners.ts'
import { openSharing, type Sharing } from './open-sharing.ts'

export interface PreparedSharing {
  readonly hooks: Pick<
    FeatureHooks,
    'publicBlocks' | 'keepsVersion' | 'onErased' | 'sharingHandlers' | 'ipnsAddresses' | 'isPublic'
  >
  readonly attach: (server: Server, list: MemberList, onSent: OnSent) => Promise<Sharing>
}

/**
 * Creates the sharing hooks, which the peer needs before the feature is attached. Until it is attached, `publicBlocks`
 * serves no blocks. Until the private links are loaded, `keepsVersion` prevents the pruning of every version of a
 * published name, because a link may point to any of them.
 */
export async function prepareSharing (
  { folder, config }: Pick<RunOptions, 'folder' | 'config'>
): Promise<PreparedSharing> {
  const ring = await KeyRing.open(folder.at('ipns'))
  let sharing: Sharing | undefined
  return {
    hooks: {
      publicBlocks: { get: async (cid, abort) => await sharing?.publicBlocks?.get(cid, abort) },
      keepsVersion: (cid) => sharing?.links.mayBeLinked(cid) ?? true,
      isPublic: () => {
        const { gateway, network } = sharing?.listeners() ?? publicListeners(config())
        return (gateway ?? network) !== undefined || ring.bindings.values().some(({ attached }) => attached)
      },
      onErased: () => sharing?.gateway.clearCache(),
      sharingHandlers: sharingHandlers(() => sharing?.tabHost()),
      // The first ping already lists the addresses, because other servers forget those that a ping omits.
      ipnsAddresses: () =>
        Object.fromEntries(
          [...ring.bindings].filter(([address, { attached }]) => attached && sharing?.ipns.follows(address) !== false)
            .map(([address, { name }]) => [address, name])
        )
    },
    attach: async (server, list, onSent) => {
      const { lanes, limits, ipfs: { publicNode } } = server
      return sharing = await openSharing({
        ...server,
        list,
        onSent,
        members: lanes.reads,
        upload: limits.upload,
        publicNode,
        ring
      })
    }
  }
}
