/** Where the blocks of one add go. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AddOptions } from '../adder.ts'
import type { AdderComponents } from '../components.ts'
import type { PutBlock } from '../directory.ts'
import { BlockStreamer } from './block-streamer.ts'

/** Takes the blocks in their order, one at a time, and commits the pins. */
export interface BlockSink {
  /** Of what is being put now; none before the first block. */
  readonly allocations: readonly PeerId[]
  /** Undefined where there is room for more; else it resolves when there is. */
  readonly put: PutBlock
  /**
   * Called when everything is added. Resolves when it is stored and each root is pinned. Where nothing was added, there
   * are no roots.
   */
  readonly finish: (roots: readonly CID[]) => Promise<void>
  /** Gives up; nothing is left running or pinned. */
  readonly abort: (reason: unknown) => Promise<void>
}

/** For those who only want to know the CIDs. */
export const noSink: BlockSink = {
  allocations: [],
  put: () => undefined,
  finish: async () => {},
  abort: async () => {}
}

/** Blocks on their way to their allocations. */
export interface OpenStream {
  readonly allocations: readonly PeerId[]
  readonly streamer: BlockStreamer
}

export function streamTo (
  peers: readonly PeerId[],
  { rpc, logger, clock }: AdderComponents,
  signal: AbortSignal
): BlockStreamer {
  return new BlockStreamer(peers, { rpc, logger: logger.forComponent('adder'), clock }, signal)
}

/**
 * Allocates, and opens streams to the allocations. With `local` there is only a stream to this peer, which then
 * replaces the last allocation.
 */
export async function openStream (
  components: AdderComponents,
  { pin, local }: AddOptions,
  signal: AbortSignal
): Promise<OpenStream> {
  const { self } = components
  let allocations = await components.allocate({ ...pin, mode: 'recursive' })
  const toSelf = local === true && pin.userAllocations.length === 0 && !allocations.some((peer) => peer.equals(self))
  if (toSelf) allocations = [...allocations.slice(0, -1), self]
  return { allocations, streamer: streamTo(local === true ? [self] : allocations, components, signal) }
}
