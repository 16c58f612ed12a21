/** Routes for the rewards feature. They are not bundled for browser tabs. */
import type { AbortOptions } from '../../base/component.ts'
import { summaryOf } from '../../features/rewards/owners/summary.ts'
import type { Rewards } from '../../features/rewards/rewards.ts'
import type { Period } from '../../features/rewards/statements/views.ts'
import { rewardsEnabledApi } from '../definitions/rewards-enabled.ts'
import { rewardsApi } from '../definitions/rewards.ts'
import { statementsApi } from '../definitions/statements.ts'
import { ApiError, badRequest } from '../errors.ts'
import { noContent } from '../http/response.ts'
import type { Input, Registered, Result } from './handle.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

const notEnabled =
  'rewards are not enabled on this machine. Set them up for the cluster with `pinswarm service rewards init`, or enroll a machine with `pinswarm join --pay-to`'

async function epochOf ({ reader }: Rewards, text: string): Promise<number> {
  if (text === 'last') return await reader.lastEpoch()
  if (!/^\d{1,12}$/.test(text)) throw badRequest('the epoch must be a number or "last"')
  return Number(text)
}

function periodOf ({ month, through }: Input<typeof statementsApi.rewardsPreview>): Period {
  if (month === undefined && through !== undefined) return { through }
  if (month !== undefined && through === undefined) return { month }
  throw badRequest('give either a month or the last epoch (through)')
}

function rangeOf (epochs: string): readonly [first: number, last: number] {
  const [, first, last = first] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(epochs) ?? []
  if (first !== undefined && Number(first) <= Number(last)) return [Number(first), Number(last)]
  throw badRequest('the epochs must be a number such as 12, or a range such as 12-14')
}

const { rewards: overview, ...api } = { ...rewardsApi, ...statementsApi }
type Respond<D extends Registered> = (rewards: Rewards, input: Input<D>, options: AbortOptions) => Promise<Result<D>>

const handlers: { readonly [Name in keyof typeof api]: Respond<typeof api[Name]> } = {
  rewardsResume: async (rewards) => rewards.resume(),
  rewardsSummary: async ({ context, reader }) => await summaryOf(context, await reader.policy()),
  rewardsPeer: async (rewards, { peer, epoch }, options) =>
    await rewards.reader.peer(String(peer), epoch === undefined ? undefined : await epochOf(rewards, epoch), options),
  rewardsAdmit: async (rewards, input) => await rewards.admit(String(input.peer), input['pay-to']),
  rewardsReject: async ({ membership }, { peer, reason = '' }) => await membership.reject(String(peer), reason),
  rewardsRemove: async ({ membership }, { peer, reason = '' }, options) =>
    await membership.remove(String(peer), reason, options),
  rewardsLeave: async ({ membership }, _, options) => await membership.leave(options),
  rewardsVouch: async (rewards, { peer }, options) => await rewards.vouch(String(peer), options),
  rewardsDeclined: async (rewards, _, options) => await rewards.declinedBy(rewards.context.self, options),
  rewardsDecline: async ({ standings }, { cid }, options) => await standings.declined.set(cid, true, options),
  rewardsAccept: async ({ standings }, { cid }, options) => await standings.declined.set(cid, false, options),
  rewardsAudit: async (rewards, { peer }, options) => await rewards.auditNow(String(peer), options),
  rewardsEpoch: async (rewards, { epoch }) => await rewards.reader.epoch(await epochOf(rewards, epoch)),
  rewardsRecords: async (rewards, { epoch }) => await rewards.reader.records(await epochOf(rewards, epoch)),
  rewardsFile: async (rewards, { epoch, format = 'payout' }) =>
    await rewards.reader.file(await epochOf(rewards, epoch), format),
  rewardsBalance: async ({ statements }, { peer }) => await statements.balance(String(peer)),
  rewardsStatements: async ({ statements }) => await statements.list(),
  rewardsIssue: async ({ statements, issuer }, input) =>
    await statements.statement(String(await issuer.issue(periodOf(input), input['skip-open'] === true))),
  rewardsPreview: async ({ statements }, input) => await statements.preview(periodOf(input)),
  rewardsStatement: async ({ statements }, input) => await statements.statement(input.statement),
  rewardsStatementFile: async ({ statements }, { statement, format = 'payout' }) =>
    await statements.file(statement, format),
  rewardsPaid: async ({ statements, issuer }, { statement, reference, date }) =>
    await statements.statement(
      String(await issuer.markPaid(statement, reference, date ? Date.parse(date) : undefined))
    ),
  rewardsWithhold: async ({ issuer }, { address, reason }) => await issuer.withhold(address, reason),
  rewardsRelease: async ({ issuer }, { address }) => await issuer.withhold(address, ''),
  rewardsGrant: async ({ issuer }, { epochs, reason, like }) => ({
    grants: await issuer.grant(...rangeOf(epochs), reason, like)
  })
}

export function rewardsRoutes (running: Rewards | undefined): readonly RestRoute[] {
  const enabled = (): Rewards => {
    if (running === undefined) throw new ApiError(404, notEnabled)
    return running
  }
  return [
    handle(rewardsEnabledApi.rewardsEnabled, () => ({ enabled: running !== undefined })),
    handle(overview, async ({ cluster, request }, { optional }) => {
      if (running === undefined && optional) return noContent()
      const names = new Map(cluster.members?.().map(({ id, name }) => [id.toString(), name]))
      return await enabled().overview(names, request)
    }),
    ...Object.values(api).map((route) =>
      handle<Registered, Rewards>(
        route,
        async ({ request }, input, rewards) => await handlers[route.name](rewards, input as never, request) as never,
        enabled
      )
    )
  ]
}
