/** Attaches rewards to a server. Their code is loaded only if the configuration has a rewards section. */
import { rewardsRoutes } from '../../../src/api/routes/rewards.ts'
import type { MemberList } from '../../../src/features/access/member-list.ts'
import type { Rewards } from '../../../src/features/rewards/rewards.ts'
import type { FeatureHooks } from '../../assembly/hooks.ts'
import type { Server } from '../../assembly/server.ts'
import type { Feature } from '../feature.ts'

export interface RewardsFeature extends Feature {
  /** Undefined if the cluster pays no rewards. */
  readonly rewards: Rewards | undefined
}

export interface PreparedRewards {
  readonly hooks: Pick<FeatureHooks, 'admission' | 'isAuditor'>
  readonly attach: (server: Server, list: MemberList) => Promise<RewardsFeature>
}

export function prepareRewards (): PreparedRewards {
  let rewards: Rewards | undefined
  return {
    hooks: {
      admission: () => rewards?.standings,
      isAuditor: (peer) => rewards?.context.ledger.writers.includes(peer.toString()) === true
    },
    attach: async (server, list) => {
      const section = server.initialConfig.rewards
      if (section !== undefined) {
        const { openRewards } = await import('./open-rewards.ts')
        rewards = openRewards({ ...server, list, served: server.stateBlocks }, section)
      }
      return { rewards, services: rewards === undefined ? [] : [rewards], routes: rewardsRoutes(rewards) }
    }
  }
}
