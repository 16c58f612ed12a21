/** Remote sources from which the embedded IPFS node fetches missing blocks. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { abortWith } from '../../../async/signals.ts'
import type { AbortOptions } from '../../../component.ts'
import type { BlockExchange, FetchOptions } from '../../block-exchange.ts'
import { BlockNotFoundError } from '../../errors.ts'
import type { IpfsId, PinProgressOptions } from '../../ipfs.ts'

/** Fetches blocks from other cluster peers that store content. */
export interface MemberBlocks extends Pick<BlockExchange, 'fetch'> {
  /** Queries each peer once. Returns undefined if none has the block. */
  readonly fetchNow: (cid: CID, options?: FetchOptions) => Promise<Uint8Array | undefined>
}

export interface NetworkFetchOptions extends Pick<FetchOptions, 'signal' | 'onBytes'> {
  readonly origins: readonly Multiaddr[]
  /** Whether the block may be requested on the public IPFS network. @default false */
  readonly external?: boolean | undefined
  /** The root of the block's DAG, whose providers probably have the block too. */
  readonly root?: CID | undefined
  /** Called once if only the cluster is asked, and has not sent the block within a few seconds. The fetch continues. */
  readonly onUnavailable?: PinProgressOptions['onUnavailable']
}

/** The IPFS network outside the cluster: the kubo nodes of cluster peers (`private`), or all of IPFS (`public`). */
export interface ContentNetwork {
  /** Returns this node's IPFS identity. Includes addresses only if other nodes may dial it. */
  readonly id: () => Promise<IpfsId>
  /** Waits until a node provides the block or the signal aborts. */
  readonly fetch: (cid: CID, options: NetworkFetchOptions) => Promise<Uint8Array>
  readonly connect: (addresses: readonly Multiaddr[], options?: AbortOptions) => Promise<void>
  /** Forgets a node, and closes the connections to it. This method is optional. */
  readonly disconnect?: ((node: PeerId) => void) | undefined
  readonly peers: () => readonly PeerId[]
  /**
   * Sets the IPFS nodes that may fetch local content (see `IpfsConnector.feed`). A node that serves either everyone or
   * no one can omit this method.
   */
  readonly feed?: ((nodes: readonly IpfsId[]) => void) | undefined
  /**
   * Sends a newly stored block to the nodes that are waiting for it. This method is optional: without it, those nodes
   * must request the block again.
   */
  readonly offer?: ((cid: CID) => void) | undefined
  readonly stop: () => Promise<void>
}

/** Options for fetching a missing block. */
export interface RemoteFetchOptions
  extends
    Pick<FetchOptions, 'signal' | 'from' | 'onBytes'>,
    Pick<PinProgressOptions, 'pace'>,
    Pick<NetworkFetchOptions, 'onUnavailable' | 'external' | 'root'>
{
  readonly origins?: readonly Multiaddr[] | undefined
}

/**
 * Fetches a block from cluster peers. If no peer has it, queries both the peers and the IPFS network until the block is
 * found.
 */
export async function fetchRemote (
  members: MemberBlocks | undefined,
  network: ContentNetwork,
  cid: CID,
  { signal, from, onBytes, origins = [], ...options }: RemoteFetchOptions
): Promise<Uint8Array> {
  signal?.throwIfAborted()
  const now = await members?.fetchNow(cid, { signal, from, onBytes })
  if (now !== undefined) return now
  // Repeated requests queue again and again, so other transfers must not keep a missing block from timing out.
  const onRetryBytes = from && ((): void => onBytes?.())
  const either = new AbortController()
  const detach = abortWith(either, signal)
  try {
    return await Promise.any([
      network.fetch(cid, { ...options, signal: either.signal, origins, onBytes }),
      ...(members === undefined ? [] : [members.fetch(cid, { signal: either.signal, from, onBytes: onRetryBytes })])
    ])
  } catch (error) {
    signal?.throwIfAborted()
    throw new BlockNotFoundError(cid, { cause: error })
  } finally {
    detach()
    either.abort(new Error('the block fetch has ended'))
  }
}
