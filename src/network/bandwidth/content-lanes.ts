/**
 * Creates a server's clients for the content protocol. Reading content and pinning it use separate streams, because the
 * responses on a stream arrive in order. If they shared a stream and either peer had a bandwidth limit, a read would
 * wait for minutes behind the blocks that are being pinned.
 */
import { replacing } from '../../base/collections/override-methods.ts'
import type { Startable } from '../../base/component.ts'
import type { FetchOptions } from '../../model/blocks/block-exchange.ts'
import type { MemberBlocks } from '../../model/blocks/block-sources.ts'
import { type ContentComponents, ContentExchange } from '../exchange/content.ts'
import type { BandwidthLimits } from './limits.ts'

export interface ContentLanes {
  /**
   * The client for the IPFS connector. A fetch with the `from` option uses the stream for pinning, and any other fetch
   * uses the stream for reading.
   */
  readonly members: MemberBlocks
  readonly reads: MemberBlocks
  /** The client for quick checks of whether the cluster has a block. It never waits for the download limit. */
  readonly probes: MemberBlocks
  readonly services: readonly Startable[]
}

export function contentLanes (components: ContentComponents, limits: BandwidthLimits): ContentLanes {
  const transport = replacing(components.transport, { handle: async () => {}, unhandle: async () => {} })
  const client = (): ContentExchange => new ContentExchange({ ...components, transport })
  const [server, reader, probes] = [new ContentExchange(components), client(), client()]
  const [pins, reads] = [limits.members(server), limits.members(reader)]
  const laneOf = (options?: FetchOptions): MemberBlocks => options?.from === undefined ? reads : pins
  const members: MemberBlocks = {
    fetch: async (cid, options) => await laneOf(options).fetch(cid, options),
    fetchNow: async (cid, options) => await laneOf(options).fetchNow(cid, options)
  }
  return { members, reads, probes, services: [server, reader, probes] }
}
