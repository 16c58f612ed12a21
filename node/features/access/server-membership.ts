/** Assembles the services of the member list that only a server has. */
import { memberListRoutes } from '../../../src/api/routes/member-list.ts'
import type { RestRoute } from '../../../src/api/routes/route.ts'
import type { AbortOptions, Startable } from '../../../src/base/component.ts'
import { DivergenceWatch } from '../../../src/features/access/divergence.ts'
import { ListManager, type ListManagerComponents } from '../../../src/features/access/list-manager.ts'
import type { Rewards } from '../../../src/features/rewards/rewards.ts'
import { downgradeGuard } from './downgrade-guard.ts'
import type { SignerOptions } from './open-signer.ts'

export interface ServerMembership {
  readonly manager: ListManager
  readonly services: readonly Startable[]
  readonly routes: readonly RestRoute[]
  /** Returns the text of the alert while this reader has diverged. */
  readonly divergence: () => string | undefined
}

export function serverMembership (
  options: SignerOptions,
  components: Omit<ListManagerComponents, 'rewards'>,
  rewards: () => Rewards | undefined
): ServerMembership {
  const { peer: { context }, signer } = components
  const payer = options.config().rewards?.payer
  const remove = async (id: string, abort: AbortOptions): Promise<void> =>
    await rewards()?.membership.revoked(id, abort)
  const manager = new ListManager({ ...components, rewards: payer === undefined ? undefined : { payer, remove } })
  const watch = new DivergenceWatch(context)
  return {
    manager,
    services: [manager, watch, downgradeGuard(options, signer.list, context.log)],
    routes: memberListRoutes(manager),
    divergence: () => watch.problem
  }
}
