/** Routes for the rewards feature. They are not bundled for browser tabs. */
import type { AbortOptions } from '../../component.ts'
import { summaryOf } from '../../rewards/owners/summary.ts'
import type { Rewards } from '../../rewards/rewards.ts'
import type { Period } from '../../rewards/statements/views.ts'
import { rewardsApi } from '../definitions/rewards.ts'
import { statementsApi } from '../definitions/statements.ts'
import { ApiError, badRequest } from '../errors.ts'
import { noContent } from '../http/response.ts'
import type { Input, Registered, Result } from './handle.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

const notEnabled =
  'rewards are not enabled on this peer. Set them up for the cluster with `ipfs-cluster-service rewards init`, or enroll a peer with `join --pay-to`'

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

export function rewardsRoutes (running: Rewards | undefined): readonly RestRoute[] {
  const enabled = (): Rewards => {
    if (running === undefined) throw new ApiError(404, notEnabled)
    return running
  }
  const route = <D extends Registered>(
    definition: D,
    respond: (rewards: Rewards, input: Input<D>, options: AbortOptions) => Promise<NoInfer<Result<D>>>
  ): RestRoute => handle(definition, ({ request }, input, rewards) => respond(rewards, input, request), enabled)
  return [
    handle(rewardsApi.rewards, async ({ cluster, request }, { optional }) => {
      if (running === undefined && optional) return noContent()
      const names = new Map(cluster.members?.().map(({ id, name }) => [id.toString(), name]))
      return await enabled().overview(names, request)
    }),
    route(rewardsApi.rewardsResume, async (rewards) => rewards.resume()),
    route(rewardsApi.rewardsSummary, async ({ context, reader }) => await summaryOf(context, await reader.policy())),
    route(
      rewardsApi.rewardsPeer,
      async (rewards, { peer, epoch }, options) =>
        await rewards.reader.peer(
          String(peer),
          epoch === undefined ? undefined : await epochOf(rewards, epoch),
          options
        )
    ),
    route(rewardsApi.rewardsAdmit, async (rewards, input) => await rewards.admit(String(input.peer), input['pay-to'])),
    route(
      rewardsApi.rewardsReject,
      async ({ membership }, { peer, reason = '' }) => await membership.reject(String(peer), reason)
    ),
    route(
      rewardsApi.rewardsRemove,
      async ({ membership }, { peer, reason = '' }, options) => await membership.remove(String(peer), reason, options)
    ),
    route(rewardsApi.rewardsLeave, async ({ membership }, _, options) => await membership.leave(options)),
    route(rewardsApi.rewardsVouch, async (rewards, { peer }, options) => await rewards.vouch(String(peer), options)),
    route(rewardsApi.rewardsAudit, async (rewards, { peer }, options) => await rewards.auditNow(String(peer), options)),
    route(
      rewardsApi.rewardsEpoch,
      async (rewards, { epoch }) => await rewards.reader.epoch(await epochOf(rewards, epoch))
    ),
    route(
      rewardsApi.rewardsRecords,
      async (rewards, { epoch }) => await rewards.reader.records(await epochOf(rewards, epoch))
    ),
    route(
      rewardsApi.rewardsFile,
      async (rewards, { epoch, format = 'payout' }) => await rewards.reader.file(await epochOf(rewards, epoch), format)
    ),
    route(statementsApi.rewardsBalance, async ({ statements }, { peer }) => await statements.balance(String(peer))),
    route(statementsApi.rewardsStatements, async ({ statements }) => await statements.list()),
    route(
      statementsApi.rewardsIssue,
      async ({ statements, issuer }, input) =>
        await statements.statement(String(await issuer.issue(periodOf(input), input['skip-open'] === true)))
    ),
    route(statementsApi.rewardsPreview, async ({ statements }, input) => await statements.preview(periodOf(input))),
    route(statementsApi.rewardsStatement, async ({ statements }, input) => await statements.statement(input.statement)),
    route(
      statementsApi.rewardsStatementFile,
      async ({ statements }, { statement, format = 'payout' }) => await statements.file(statement, format)
    ),
    route(
      statementsApi.rewardsPaid,
      async ({ statements, issuer }, { statement, reference, date }) =>
        await statements.statement(
          String(await issuer.markPaid(statement, reference, date ? Date.parse(date) : undefined))
        )
    ),
    route(
      statementsApi.rewardsWithhold,
      async ({ issuer }, { address, reason }) => await issuer.withhold(address, reason)
    ),
    route(statementsApi.rewardsRelease, async ({ issuer }, { address }) => await issuer.withhold(address, '')),
    route(statementsApi.rewardsGrant, async ({ issuer }, { epochs, reason, like }) => ({
      grants: await issuer.grant(...rangeOf(epochs), reason, like)
    }))
  ]
}
