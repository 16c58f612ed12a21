import type { PeerId } from '@libp2p/interface'
import type { Startable } from '../../src/base/component.ts'
import type { Admission } from '../../src/cluster/admission.ts'
import type { PeerContext } from '../../src/cluster/components.ts'
import type { MemberList } from '../../src/features/access/member-list.ts'
import type { LocalBlocks } from '../../src/model/blocks/block-exchange.ts'
import type { Issuer } from '../invitations/issuer.ts'

/**
 * The parts of features that the peer itself uses. They are needed before the peer exists, so a feature with hooks is
 * first prepared, and is attached once the peer runs.
 */
export interface FeatureHooks {
  readonly list: MemberList
  /** Decides whether to admit the peers that connect with an invitation. */
  readonly issuer: Issuer
  /** Creates the service that applies the member list from the first connection on. */
  readonly enforceList: (context: PeerContext) => Startable
  /** The blocks that the embedded store serves on the public IPFS network. */
  readonly publicBlocks: LocalBlocks
  /** Returns true for the CID of a version that retention must keep. */
  readonly keepsVersion: (cid: string) => boolean
  /** Returns which peers may receive allocations, or undefined if all may. */
  readonly admission: () => Admission | undefined
  /** Returns true if `peer` audits this peer. An auditor's first block is exempt from the upload limit. */
  readonly isAuditor: (peer: PeerId) => boolean
}
