/** Suspends an account on all servers, or lifts its suspension. Only the routes for admins call it. */
import type { AbortOptions } from '../../base/component.ts'
import { FollowerModeError } from '../../base/errors.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { suspensionOf } from '../../cluster/withdrawals/suspensions.ts'
import { unreachedServers } from '../editing/unreached.ts'

/** Returns the names of the servers that may have a gateway, and have not confirmed the change. */
export async function setSuspended (
  peer: PeerContext,
  owner: string,
  suspends: boolean,
  abort: AbortOptions
): Promise<readonly string[]> {
  const [{ withdrawals }, target] = [peer, suspensionOf(owner)]
  if (peer.options.followerMode) throw new FollowerModeError()
  peer.consensus.trust.policy?.requireMember()
  if (suspends) await withdrawals.withdraw([target])
  else await (await withdrawals.share(target, abort)).complete(abort)
  // A server before 0.8.0 never learns of a suspension, so it still serves the account.
  const refuseOlder = async (): Promise<boolean> => await Promise.reject(new Error('it runs an earlier release'))
  const { servers } = await unreachedServers(peer, abort, suspends ? refuseOlder : undefined)
  return servers.filter(({ mayServe }) => mayServe).map(({ name }) => name)
}
