/** Changes the withdrawals that no share lifts: suspensions and denials. Only the routes for admins call it. */
import type { AbortOptions } from '../../base/component.ts'
import { FollowerModeError } from '../../base/errors.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { unreachedServers } from './unreached.ts'

export interface RecordChange {
  readonly withdraw?: readonly string[]
  readonly lift?: readonly string[]
}

/** Returns the names of the servers that may have a gateway, and have not confirmed the change. */
export async function changeRecords (
  peer: PeerContext,
  { withdraw = [], lift = [] }: RecordChange,
  abort: AbortOptions
): Promise<readonly string[]> {
  const { withdrawals, options, consensus } = peer
  if (options.followerMode) throw new FollowerModeError()
  consensus.trust.policy?.requireMember()
  await withdrawals.withdraw(withdraw)
  for (const target of lift) await (await withdrawals.share(target, abort)).complete(abort)
  // A server before 0.8.0 never learns of such a record, so it still serves the content.
  const refuseOlder = async (): Promise<boolean> => await Promise.reject(new Error('it runs an earlier release'))
  const { servers } = await unreachedServers(peer, abort, withdraw.length > 0 ? refuseOlder : undefined)
  return servers.filter(({ mayServe }) => mayServe).map(({ name }) => name)
}
