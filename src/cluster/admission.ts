import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../base/component.ts'

/** @internal */
export interface EncryptionQuery extends AbortOptions {
  /** True if the version has hidden file names. */
  readonly hidesNames: boolean
}

/** What a cluster with rewards knows about its peers. It decides which of them receive allocations. */
export interface Admission {
  /** True if the local peer is an auditor. Only auditors may be the reconciler. */
  readonly isAuditor: boolean
  /** Returns the payout address of an admitted peer, which is its failure domain. */
  operatorOf: (peer: string) => string | undefined
  /** Returns true if the peer is admitted or trusted. */
  isAccepted: (peer: string) => boolean
  /** Returns the reason why the peer receives no allocations, if any. */
  exclusionOf: (peer: string) => string | undefined
  /** Returns the audit result for a replica. It is `unproven` if an untrusted holder has not passed its latest audit. */
  audit: (peer: string, cid: string) => 'failed' | 'unproven' | undefined
  /** Returns true if the owner of a peer does not want to store a pin. @internal */
  declines?: ((peer: string, pin: { readonly cid: CID | string, readonly name: string }) => boolean) | undefined
  /** Returns the cause and the remedy unless all auditors are known to support encrypted versions. @internal */
  encryptionObjection?: ((query: EncryptionQuery) => Promise<string | undefined>) | undefined
}
