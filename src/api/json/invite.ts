/** JSON codec for the `GET /invite` response. */
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Json } from '../../encoding/go/json.ts'
import { asBoolean, asObject, asText } from '../../encoding/go/json.ts'
import { DecodeError } from '../../errors.ts'
import type { JoinRole } from '../../join/join-link.ts'
import { addressesOf } from './ids.ts'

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

export function inviteFromJson (value: Json): Invite {
  const invite = asObject(value, 'invite')
  const fragment = asText(invite['fragment'], 'fragment')
  const role = asText(invite['role'], 'role')
  if (!fragment.startsWith('join=')) throw new DecodeError('fragment: not a join link')
  if (role !== 'member' && role !== 'reader') throw new DecodeError('role: must be member or reader')
  return {
    fragment,
    hasSecret: asBoolean(invite['has_secret'], 'has_secret'),
    role,
    clusterName: asText(invite['cluster_name'], 'cluster_name'),
    addresses: addressesOf(invite['addresses'], 'addresses')
  }
}
