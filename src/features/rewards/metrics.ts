/** The Prometheus metrics of a peer with rewards. */
import { timeSince } from '../../base/component.ts'
import { metric, type MetricDefinition } from '../../base/observations/metric-definition.ts'
import type { Rewards } from './rewards.ts'
import { type EpochJson, type OverviewJson, ownerStates } from './views.ts'

interface LedgerReadings {
  readonly overview: OverviewJson
  /** The most recent epoch that can be paid. */
  readonly agreed: EpochJson | undefined
}

export interface RewardsReadings extends LedgerReadings {
  readonly rewards: Rewards
}

/** Returns a function that takes the readings. It reads the ledger at most once per minute, or per slot if shorter. */
export function rewardsReadings (rewards: Rewards): () => Promise<RewardsReadings> {
  const { clock, ledger } = rewards.context
  let last: { readonly at: number, readonly readings: Promise<LedgerReadings> } | undefined
  const read = async (): Promise<LedgerReadings> => {
    const overview = await rewards.overview(new Map(), {})
    const head = overview.epochs.find(({ state }) => state === 'agreed')
    return { overview, agreed: head && await rewards.reader.epoch(head.epoch) }
  }
  return async () => {
    if (last === undefined || timeSince(clock, last.at) >= 1000 * Math.min(60, ledger.policy?.slotSeconds ?? 0)) {
      last = { at: clock.now(), readings: read() }
    }
    return { ...await last.readings, rewards }
  }
}

/** Returns the amount of the last agreed epoch by its unit, for one peer or for all. */
function amountOf ({ agreed }: LedgerReadings, peer?: string): ReadonlyMap<string, number> {
  const lines = agreed?.lines.filter((line) => peer === undefined || line.peer === peer) ?? []
  const micro = lines.reduce((total, { amountMicro }) => total + Number(amountMicro), 0)
  return new Map(agreed && [[agreed.unit, micro / 1e6]])
}

const of = metric<RewardsReadings>

export const rewardsMetrics: ReadonlyArray<MetricDefinition<RewardsReadings>> = [
  of(
    'gauge',
    'rewards_peers',
    'Current number of peers in the ledger, by state',
    ({ overview: { owners } }) =>
      new Map(ownerStates.map((state) => [state, owners.filter((owner) => owner.state === state).length])),
    'state'
  ),
  of(
    'gauge',
    'rewards_failing_peers',
    'Current number of admitted peers that have missed three audits in a row, as known to this auditor',
    ({ rewards: { standings } }) => standings.admitted.filter((peer) => standings.isFailing(peer)).length
  ),
  of(
    'counter',
    'rewards_audits',
    'Audits made by this peer, by verdict',
    ({ rewards }) => new Map(Object.entries(rewards.auditCounts)),
    'verdict'
  ),
  of(
    'counter',
    'rewards_challenges_failed',
    'Challenges that this peer failed at the first attempt',
    ({ rewards }) => rewards.selfRepair.counts.failed
  ),
  of(
    'counter',
    'rewards_challenges_missed',
    'Challenges that this peer also failed at every retry',
    ({ rewards }) => rewards.selfRepair.counts.missed
  ),
  of(
    'gauge',
    'rewards_last_epoch_start_timestamp_seconds',
    'Unix time at which the last agreed epoch began',
    ({ agreed }) => (agreed?.begin ?? 0) / 1000
  ),
  of('gauge', 'rewards_last_epoch_amount', 'Total pay for the last agreed epoch', (from) => amountOf(from), 'unit'),
  of(
    'gauge',
    'rewards_last_epoch_earned',
    'Pay of this peer for the last agreed epoch',
    (from) => amountOf(from, from.overview.self),
    'unit'
  ),
  of(
    'gauge',
    'rewards_problems',
    'Current number of problems that the rewards command lists',
    ({ overview }) => overview.problems.length
  )
]
