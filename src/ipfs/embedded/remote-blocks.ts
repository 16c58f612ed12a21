/** Where the embedded IPFS gets the blocks that it lacks. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { abortWith } from '../../async/signals.ts'
import type { AbortOptions } from '../../component.ts'
import type { BlockExchange, FetchOptions } from '../block-exchange.ts'
import { BlockNotFoundError, StorageFullError } from '../errors.ts'
import type { IpfsId, PinProgressOptions } from '../ipfs.ts'

/** Members who keep content too. */
export interface MemberBlocks extends Pick<BlockExchange, 'fetch'> {
  /** Asks everybody once; undefined when none of them has it. */
  readonly fetchNow: (cid: CID, options?: FetchOptions) => Promise<Uint8Array | undefined>
}

/** The IPFS network beyond the cluster: the kubo of members (`private`), or everybody (`public`). */
export interface ContentNetwork {
  /** Own IPFS identity; addresses only where others may dial. */
  readonly id: () => Promise<IpfsId>
  /** Waits until somebody gives the block, or the signal fires. */
  readonly fetch: (cid: CID, options: AbortOptions & { readonly origins: readonly Multiaddr[] }) => Promise<Uint8Array>
  readonly connect: (addresses: readonly Multiaddr[], options?: AbortOptions) => Promise<void>
  readonly peers: () => readonly PeerId[]
  /** As of an IpfsConnector. @default nobody is served, or everybody */
  readonly feed?: ((nodes: readonly IpfsId[]) => void) | undefined
  /** The block is here now: whoever waits for it may have it. @default they ask again */
  readonly offer?: ((cid: CID) => void) | undefined
  readonly stop: () => Promise<void>
}

/** Where a missing block may come from. */
export interface Wanted extends Pick<FetchOptions, 'signal' | 'from' | 'onBytes'>, Pick<PinProgressOptions, 'pace'> {
  readonly origins?: readonly Multiaddr[] | undefined
}

/** Members first; when none of them has it, they and the network are asked until somebody does. */
export async function fetchRemote (
  members: MemberBlocks | undefined,
  network: ContentNetwork,
  cid: CID,
  { signal, from, onBytes, origins = [] }: Wanted
): Promise<Uint8Array> {
  signal?.throwIfAborted()
  const now = await members?.fetchNow(cid, { signal, from, onBytes })
  if (now !== undefined) return now
  const either = new AbortController()
  const part = abortWith(either, signal)
  // The network stores what it fetches. So a full store ends the search among members, too.
  let full: unknown
  const fromNetwork = network.fetch(cid, { signal: either.signal, origins }).catch((error: unknown) => {
    if (error instanceof StorageFullError) either.abort(full = error)
    throw error
  })
  try {
    return await Promise.any([
      fromNetwork,
      ...(members === undefined ? [] : [members.fetch(cid, { signal: either.signal, from, onBytes })])
    ])
  } catch (error) {
    signal?.throwIfAborted()
    throw full ?? new BlockNotFoundError(cid, { cause: error })
  } finally {
    part()
    either.abort(new Error('another source had the block'))
  }
}
