/** The blocks that this peer serves on the public IPFS network. */
import { withTimeout } from '../../base/async/signals.ts'
import type { Clock } from '../../base/component.ts'
import type { LocalBlocks } from '../../model/blocks/block-exchange.ts'
import type { MemberBlocks } from '../../model/blocks/block-sources.ts'
import type { IpfsConnector } from '../../model/blocks/connector.ts'
import type { PublicContent, Serve } from './public-content.ts'

export interface PublicBlocksComponents {
  readonly content: Pick<PublicContent, 'access' | 'indexLinks' | 'isDenied' | 'relays'>
  readonly connector: Pick<IpfsConnector, 'blockGetLocal'>
  readonly members: Pick<MemberBlocks, 'fetchNow'>
  readonly clock: Clock
}

/** The longest time without progress while reading a block from another peer, in ms. */
const blockTimeout = 30_000

/**
 * Returns a block source that serves the local blocks of public pins. For the pins that this peer relays, it also
 * passes on blocks from the other peers without storing them.
 */
export const publicBlocks = (
  { content, connector, members, clock }: PublicBlocksComponents,
  serve: Serve
): LocalBlocks => ({
  get: async (cid, options = {}) => {
    const access = await content.access(cid, serve, options)
    if (access === undefined) return undefined
    const local = await connector.blockGetLocal(cid, options)
    const isRelayed = content.relays(access.pin)
    const bytes = local !== undefined || !isRelayed
      ? local
      : await withTimeout(clock, blockTimeout, options, async ({ signal }, onBytes) => {
        return await members.fetchNow(cid, { signal, onBytes, from: access.pin.allocations })
      })
    if (bytes === undefined || await content.isDenied({ cid, bytes })) return undefined
    if (isRelayed) await content.indexLinks(access, { cid, bytes })
    return bytes
  }
})
