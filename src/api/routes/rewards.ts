/** Routes for the rewards feature. They are not bundled for browser tabs. */
import type { Json } from '../../encoding/go/json.ts'
import { readPeerId } from '../../input/peer-id.ts'
import { RewardsError } from '../../rewards/errors.ts'
import { summaryOf } from '../../rewards/owners/summary.ts'
import type { Rewards } from '../../rewards/rewards.ts'
import { asSentence } from '../../rewards/schemas.ts'
import { fileFormats } from '../../rewards/views.ts'
import { ApiError, badRequest, orBadRequest } from '../errors.ts'
import { json, noContent } from '../http/response.ts'
import type { Handler, RestRoute, RouteContext } from './route.ts'
import { statementRoutes } from './statements.ts'

const notEnabled =
  'rewards are not enabled on this peer. Set them up for the cluster with `ipfs-cluster-service rewards init`, or enroll a peer with `join --pay-to`'

const peerOf = ({ param }: RouteContext): string =>
  orBadRequest(() => readPeerId(param('peer')), (reason) => `error decoding Peer ID: ${reason}`)

function reasonOf ({ query }: RouteContext): string {
  const reason = query.get('reason') ?? ''
  if (reason !== '' && asSentence(reason) !== reason) {
    throw badRequest('the reason must be one line of at most 500 characters')
  }
  return reason
}

async function epochOf ({ reader }: Rewards, text: string): Promise<number> {
  if (text === 'last') return await reader.lastEpoch()
  if (!/^\d{1,12}$/.test(text)) throw badRequest('the epoch must be a number or "last"')
  return Number(text)
}

export function rewardsRoutes (running: Rewards | undefined): readonly RestRoute[] {
  const route = (respond: (rewards: Rewards, context: RouteContext) => Promise<Json>): Handler => async (context) => {
    if (running === undefined) throw new ApiError(404, notEnabled)
    try {
      return json(await respond(running, context))
    } catch (error) {
      throw error instanceof RewardsError ? new ApiError(409, error.message) : error
    }
  }
  const overview = route(async (rewards, { cluster, request }) =>
    await rewards.overview(new Map(cluster.members?.().map(({ id, name }) => [id.toString(), name])), request)
  )
  const peer = route(async (rewards, context) => {
    const epoch = context.query.get('epoch')
    return await rewards.reader.peer(
      peerOf(context),
      epoch === null ? undefined : await epochOf(rewards, epoch),
      context.request
    )
  })
  const admit = route(async (rewards, context) =>
    await rewards.admit(peerOf(context), context.query.get('pay-to') ?? undefined)
  )
  const summary = route(async ({ context, reader }) => await summaryOf(context, await reader.policy()))
  const reject = route(async ({ membership }, context) => await membership.reject(peerOf(context), reasonOf(context)))
  const remove = route(async ({ membership }, context) =>
    await membership.remove(peerOf(context), reasonOf(context), context.request)
  )
  const leave = route(async ({ membership }, { request }) => await membership.leave(request))
  const vouch = route(async (rewards, context) => await rewards.vouch(peerOf(context), context.request))
  const audit = route(async (rewards, context) => await rewards.auditNow(peerOf(context), context.request))
  const epoch = route(async (rewards, { param }) => await rewards.reader.epoch(await epochOf(rewards, param('epoch'))))
  const records = route(async (rewards, { param }) =>
    await rewards.reader.records(await epochOf(rewards, param('epoch')))
  )
  const file = route(async (rewards, { param, query }) => {
    const format = fileFormats.find((each) => each === (query.get('format') ?? 'payout'))
    if (format === undefined) throw badRequest(`the format must be one of ${fileFormats.join(', ')}`)
    return await rewards.reader.file(await epochOf(rewards, param('epoch')), format)
  })
  return [
    [
      'GET',
      '/rewards',
      (context) => running === undefined && context.query.get('optional') === 'true' ? noContent() : overview(context),
      'rewards'
    ],
    ['POST', '/rewards/resume', route(async (rewards) => rewards.resume()), 'rewardsResume'],
    ['GET', '/rewards/summary', summary, 'rewardsSummary'],
    ['GET', '/rewards/peers/:peer', peer, 'rewardsPeer'],
    ['POST', '/rewards/peers/:peer/admit', admit, 'rewardsAdmit'],
    ['POST', '/rewards/peers/:peer/reject', reject, 'rewardsReject'],
    ['POST', '/rewards/peers/:peer/remove', remove, 'rewardsRemove'],
    ['POST', '/rewards/leave', leave, 'rewardsLeave'],
    ['POST', '/rewards/peers/:peer/vouch', vouch, 'rewardsVouch'],
    ['POST', '/rewards/peers/:peer/audit', audit, 'rewardsAudit'],
    ['GET', '/rewards/epochs/:epoch', epoch, 'rewardsEpoch'],
    ['GET', '/rewards/epochs/:epoch/records', records, 'rewardsRecords'],
    ['GET', '/rewards/epochs/:epoch/file', file, 'rewardsFile'],
    ...statementRoutes(route, peerOf)
  ]
}
