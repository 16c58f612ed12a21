/** Decides whether a request to pin or read a CID asks for content from outside the cluster (docs/sharing.md). */
import type { CID } from 'multiformats/cid'
import { TimeoutError, within } from '../../../src/base/async/signals.ts'
import type { AbortOptions, Clock } from '../../../src/base/component.ts'
import type { Member } from '../../../src/cluster/types.ts'
import { parsePath } from '../../../src/content/ipfs/dag/resolve.ts'
import type { MemberBlocks } from '../../../src/model/blocks/block-sources.ts'
import { linksOf, versionsOf } from '../../../src/model/blocks/block.ts'
import type { IpfsConnector } from '../../../src/model/blocks/connector.ts'
import type { Transport } from '../../../src/network/transport/transport.ts'
import type { PinsetReader } from '../../../src/pinset/reader/pinset.ts'

export interface ExternalContentComponents {
  readonly pinset: Pick<PinsetReader, 'get'>
  readonly connector: Pick<IpfsConnector, 'blockGetLocal'>
  readonly members: Pick<MemberBlocks, 'fetchNow'>
  /** Returns true if this peer is connected to all other servers. */
  readonly reachesAll: () => boolean
  readonly clock: Clock
}

export function reachesAllServers (
  transport: Pick<Transport, 'peerId' | 'connectedPeers'>,
  members: ReadonlyArray<Pick<Member, 'id' | 'kind'>>
): boolean {
  const reached = new Set([transport.peerId, ...transport.connectedPeers()].map(String))
  return members.every(({ id, kind }) => kind === 'tab' || reached.has(id.toString()))
}

/** Limits of the search for a missing block, in bytes and in ms. */
const maxBytes = 16 * 1024 * 1024
const searchTimeout = 3_000

/**
 * Returns true if the cluster lacks a block of the DAG. The root alone proves nothing, because an interrupted fetch
 * leaves it behind. Such a fetch lacks the last blocks, so the search starts with them.
 */
async function isIncomplete (
  { connector, members, clock }: ExternalContentComponents,
  root: CID,
  abort: AbortOptions
): Promise<boolean> {
  let bytes = 0
  let hasRoot = false
  // Treat the root block as found as soon as a member sends any bytes. A member with an upload limit may need longer
  // than `searchTimeout` to send the whole block.
  const onBytes = (): void => void (hasRoot = true)
  try {
    return await within(clock, searchTimeout, abort, async ({ signal }) => {
      const stack = [root]
      for (let cid = stack.pop(); cid !== undefined && bytes < maxBytes; cid = stack.pop()) {
        const block = await connector.blockGetLocal(cid) ?? await members.fetchNow(cid, { signal, onBytes })
        signal.throwIfAborted()
        if (block === undefined) return true
        hasRoot = true
        bytes += block.length
        for (const link of linksOf(cid, block)) stack.push(link)
      }
      return false
    })
  } catch (error) {
    // A member that does not respond must not keep new content from being fetched.
    if (error instanceof TimeoutError) return !hasRoot
    abort.signal?.throwIfAborted()
    return false
  }
}

/**
 * Returns true if the root of the CID or path is an external pin, or is neither pinned nor stored in the cluster. A read
 * asks the servers for each block first, so it only needs all of them to be connected.
 */
export async function isExternal (
  components: ExternalContentComponents,
  content: CID | string,
  use: 'pin' | 'read',
  abort: AbortOptions = {}
): Promise<boolean> {
  // The target of a name is already published.
  if (typeof content === 'string' && content.startsWith('/ipns/')) return true
  const root = typeof content === 'string' ? parsePath(content).root : content
  const pins = await Promise.all(versionsOf(root).map(async (cid) => await components.pinset.get(cid, abort)))
  if (pins.some((pin) => pin !== undefined)) return pins.some((pin) => pin?.external === true)
  return use === 'read' ? components.reachesAll() : await isIncomplete(components, root, abort)
}
