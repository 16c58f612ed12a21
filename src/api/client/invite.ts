import type { Multiaddr } from '@multiformats/multiaddr'
import type { JoinRole } from '../../network/join/join-link.ts'

/** A join link created by a peer. */
export interface Invite {
  /** The URL fragment of the link: `<dashboard URL>#<fragment>`. */
  readonly fragment: string
  /**
   * Whether the link contains the cluster secret. It does not if the client did not ask for the secret or is not
   * allowed to have it. The user who opens the link must then enter the secret.
   */
  readonly hasSecret: boolean
  readonly role: JoinRole
  readonly clusterName: string
  readonly addresses: readonly Multiaddr[]
}
