/** The destination for the blocks of one add operation. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { laterExpiry } from '../../../model/pin/kept-options.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { isShared } from '../../../model/pin/sharing.ts'
import type { AddOptions, ExistingPin, KeepOptions } from '../adder.ts'
import type { AdderComponents, ChoosePeers } from '../components.ts'
import type { PutBlock } from '../directory.ts'
import { BlockStreamer } from './block-streamer.ts'

/** Accepts blocks in order, one at a time, and commits the pins. */
export interface BlockSink {
  /** The peers allocated to the blocks that are currently being stored. Empty until the first block arrives. */
  readonly allocations: readonly PeerId[]
  /** Stores a block. Returns a promise only if the caller must wait for buffer space. */
  readonly put: PutBlock
  /**
   * Called after the last block. Resolves when all blocks are stored and each root is pinned. `roots` is empty if
   * nothing was added.
   */
  readonly finish: (roots: readonly CID[]) => Promise<void>
  /** Aborts the add, leaving nothing running or pinned. */
  readonly abort: (reason: unknown) => Promise<void>
}

/** Discards all blocks, for adds that only compute CIDs. */
export const noSink: BlockSink = {
  allocations: [],
  put: () => undefined,
  finish: async () => {},
  abort: async () => {}
}

export const keepOf = ({ keepOptions = true, keepName, keepCopies, restrict }: AddOptions): KeepOptions | undefined =>
  keepOptions ? { keepName, keepCopies, restrict } : undefined

/** Describes the pin that content had before an add. */
export const existingPin = (
  pin: Pin,
  { keepOptions = true, expireAt }: Pick<AddOptions, 'keepOptions'> & Pick<Pin, 'expireAt'>
): ExistingPin => ({
  cid: pin.cid.toString(),
  name: pin.name,
  shared: isShared(pin),
  sharded: pin.type === 'meta-pin',
  ...keepOptions && laterExpiry(expireAt, pin.expireAt) !== expireAt && { keptExpiry: true },
  ...pin.expireAt !== undefined && expireAt === undefined && { endedExpiry: true }
})

/** Reports the pin that a root had before the add, if any. */
export function reportExisting (
  { onExisting, isProtected, keepOptions, pin: { expireAt } }: AddOptions,
  pin: Pin | undefined,
  wasLost = false
): void {
  if (pin === undefined) return
  const keptOwner = isProtected?.(pin) === true
  onExisting?.({
    ...existingPin(pin, { keepOptions, expireAt }),
    ...wasLost && { wasLost },
    ...keptOwner && { keptOwner }
  })
}

/** The peers allocated to some blocks, and the streamer that sends those blocks. */
export interface OpenStream {
  readonly allocations: readonly PeerId[]
  readonly streamer: BlockStreamer
}

export function streamTo (
  peers: readonly PeerId[],
  { self, rpc, refuseOffline, logger, clock }: AdderComponents,
  signal: AbortSignal,
  needed?: number
): BlockStreamer {
  const components = { self, rpc, refuseOffline, logger: logger.forComponent('adder'), clock }
  return new BlockStreamer(peers, components, signal, needed)
}

/**
 * Allocates peers for the content and opens a block stream to each. With `local`, the blocks are streamed only to the
 * local peer, which replaces the last peer in the allocations. No peer is replaced if the local peer is already
 * allocated, or if the user chose the allocations.
 */
export async function openStream (
  components: AdderComponents,
  { pin, local, noPin, shard, size }: AddOptions,
  signal: AbortSignal
): Promise<OpenStream> {
  const { self, replicationFactorMin = -1 } = components
  const options = { ...pin, mode: 'recursive' } as const
  const allocate: ChoosePeers = (fitOf) => components.allocate(options, fitOf)
  const choose = await components.prepareChoice?.(options, allocate, { signal }) ?? allocate
  // Do not tie a shard's reservation to the signal. The signal aborts when the whole add operation ends, which may be
  // long after the shard has been sent.
  const reserved = size === undefined
    ? undefined
    : components.reserve?.(pin, size, choose, shard === true ? undefined : signal)
  let allocations = await (reserved ?? choose())
  const toSelf = local === true && pin.userAllocations.length === 0 && !allocations.some((peer) => peer.equals(self))
  if (toSelf) allocations = [...allocations.slice(0, -1), self]
  const min = pin.replicationFactorMin || replicationFactorMin
  const keepsSpare = components.keepsSpare === true || allocations.length === 0
  const spare = keepsSpare && min > 0 && !allocations.some((peer) => peer.equals(self)) ? [self] : []
  // Without a pin, a peer that was left behind would never fetch the rest.
  const needed = noPin === true ? undefined : (components.awaitedCopies ?? (min < 0 ? 2 : min)) + spare.length
  return {
    allocations,
    streamer: streamTo(local === true ? [self] : [...allocations, ...spare], components, signal, needed)
  }
}
