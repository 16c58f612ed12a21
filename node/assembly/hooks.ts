import type { PeerId } from '@libp2p/interface'
import type { Startable } from '../../src/base/component.ts'
import type { Admission } from '../../src/cluster/admission.ts'
import type { PeerContext } from '../../src/cluster/components.ts'
import type { MemberList } from '../../src/features/access/member-list.ts'
import type { LocalBlocks } from '../../src/model/blocks/block-exchange.ts'
import type { RpcHandlers } from '../../src/network/rpc/rpc.ts'
import type { Issuer } from '../invitations/issuer.ts'

/**
 * The objects and callbacks that features supply to the peer. They are needed to create the peer, so such a feature is
 * set up in two steps: it is prepared before the peer exists, and attached once the peer runs.
 */
export interface FeatureHooks {
  readonly list: MemberList
  /** Decides whether to admit the peers that connect with an invitation. */
  readonly issuer: Issuer
  /**
   * Creates the service that enforces the member list. The service starts with the peer instead of being attached
   * later, so that the list applies from the very first connection.
   */
  readonly enforceList: (context: PeerContext) => Startable
  /** The blocks that the embedded store serves on the public IPFS network. */
  readonly publicBlocks: LocalBlocks
  /** Returns true if the version with this CID must not be pruned, because a private link may point to it. */
  readonly keepsVersion: (cid: string) => boolean
  /** The RPC methods through which tabs share files. */
  readonly sharingHandlers: RpcHandlers
  /** The RPC method through which servers exchange the summaries of their jobs. */
  readonly jobHandlers: RpcHandlers
  /** Returns the names for which this server signs IPNS records, by address. */
  readonly ipnsAddresses: () => Readonly<Record<string, string>>
  /** Returns true if this server has a gateway, a node on the public network, or an IPNS key. */
  readonly isPublic: () => boolean
  /** Returns true if this server has a job that writes versions. */
  readonly hasPublishingJob: () => boolean
  /** Empties the gateway's cache, which may have erased content. */
  readonly onErased: () => void
  /** Returns the policy that decides which peers may receive allocations, or undefined if all peers may. */
  readonly admission: () => Admission | undefined
  /**
   * Returns true if `peer` audits this peer for rewards. The first block sent to an auditor is exempt from the upload
   * limit.
   */
  readonly isAuditor: (peer: PeerId) => boolean
}
