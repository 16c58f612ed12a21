/** Assembles the member list services that run only on a server. */
import { memberListRoutes } from '../../../src/api/routes/member-list.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { DivergenceWatch } from '../../../src/features/access/divergence.ts'
import { ListManager, type ListManagerComponents } from '../../../src/features/access/list-manager.ts'
import type { Rewards } from '../../../src/features/rewards/rewards.ts'
import type { Feature } from '../feature.ts'
import { downgradeGuard } from './downgrade-guard.ts'
import type { SignerOptions } from './open-signer.ts'

export interface ServerMembership extends Required<Feature> {
  readonly manager: ListManager
}

export function serverMembership (
  options: SignerOptions,
  components: Omit<ListManagerComponents, 'rewards'>,
  rewards: Rewards | undefined
): ServerMembership {
  const { peer: { context }, signer } = components
  const payer = options.config().rewards?.payer
  const remove = async (id: string, abort: AbortOptions): Promise<void> => await rewards?.membership.revoked(id, abort)
  const manager = new ListManager({ ...components, rewards: payer === undefined ? undefined : { payer, remove } })
  const watch = new DivergenceWatch(context)
  return {
    manager,
    services: [manager, watch, downgradeGuard(options, signer.list, context.log)],
    routes: memberListRoutes(manager),
    problems: [{ name: 'diverged', find: () => watch.problem }]
  }
}
