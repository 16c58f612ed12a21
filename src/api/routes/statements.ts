/** Routes for statements and balances, which are part of the rewards feature. */
import type { Json } from '../../encoding/go/json.ts'
import { monthPattern } from '../../rewards/month.ts'
import type { Rewards } from '../../rewards/rewards.ts'
import type { Period } from '../../rewards/statements/views.ts'
import { adapterNames } from '../../rewards/views.ts'
import { badRequest } from '../errors.ts'
import type { Handler, RestRoute, RouteContext } from './route.ts'

type Query = RouteContext['query']

function epochIn (query: Query, name: string): number | undefined {
  const text = query.get(name)
  if (text !== null && !/^\d{1,9}$/.test(text)) throw badRequest(`${name} must be the number of an epoch`)
  return text === null ? undefined : Number(text)
}

function periodIn (query: Query): Period {
  const [month, through] = [query.get('month'), epochIn(query, 'through')]
  if (month === null && through !== undefined) return { through }
  if (month === null || through !== undefined) throw badRequest('give either a month or the last epoch (through)')
  if (!monthPattern.test(month)) throw badRequest('the month must have the form 2027-01')
  return { month }
}

function noteIn (query: Query, name: string): string {
  const text = query.get(name)?.trim() ?? ''
  if (text.length > 200 || !/^\P{Cc}+$/u.test(text)) {
    throw badRequest(`the ${name} must be one line of 1 to 200 characters`)
  }
  return text
}

function dateIn (query: Query): number | undefined {
  const text = query.get('date')
  if (text === null) return undefined
  const day = new Date(text)
  if (Number.isNaN(day.getTime()) || day.toISOString() !== `${text}T00:00:00.000Z`) {
    throw badRequest('the date must have the form 2027-02-03')
  }
  return day.getTime()
}

export function statementRoutes (
  route: (respond: (rewards: Rewards, context: RouteContext) => Promise<Json>) => Handler,
  peerOf: (context: RouteContext) => string
): readonly RestRoute[] {
  const list = route(async ({ statements }) => await statements.list())
  const balance = route(async ({ statements }, context) => await statements.balance(peerOf(context)))
  const show = route(async ({ statements }, { param }) => await statements.statement(param('statement')))
  const preview = route(async ({ statements }, { query }) => await statements.preview(periodIn(query)))
  const file = route(async ({ statements }, { param, query }) => {
    const formats = ['payout', ...adapterNames] as const
    const format = formats.find((each) => each === (query.get('format') ?? 'payout'))
    if (format === undefined) throw badRequest(`the format of a statement must be one of ${formats.join(', ')}`)
    return await statements.file(param('statement'), format)
  })
  const issue = route(async ({ statements, issuer }, { query }) =>
    await statements.statement(String(await issuer.issue(periodIn(query), query.get('skip-open') === 'true')))
  )
  const paid = route(async ({ statements, issuer }, { param, query }) =>
    await statements.statement(
      String(await issuer.markPaid(param('statement'), noteIn(query, 'reference'), dateIn(query)))
    )
  )
  const withhold = route(async ({ issuer }, { query }) =>
    await issuer.withhold(noteIn(query, 'address'), noteIn(query, 'reason'))
  )
  const release = route(async ({ issuer }, { query }) => await issuer.withhold(noteIn(query, 'address'), ''))
  const grant = route(async ({ issuer }, { query }) => {
    const [, first, last = first] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(query.get('epochs') ?? '') ?? []
    if (first === undefined || Number(last) < Number(first)) {
      throw badRequest('the epochs must be a number such as 12, or a range such as 12-14')
    }
    return { grants: await issuer.grant(Number(first), Number(last), noteIn(query, 'reason'), epochIn(query, 'like')) }
  })
  return [
    ['GET', '/rewards/peers/:peer/balance', balance, 'rewardsBalance'],
    ['GET', '/rewards/statements', list, 'rewardsStatements'],
    ['POST', '/rewards/statements', issue, 'rewardsIssue'],
    ['GET', '/rewards/statement-preview', preview, 'rewardsPreview'],
    ['GET', '/rewards/statements/:statement', show, 'rewardsStatement'],
    ['GET', '/rewards/statements/:statement/file', file, 'rewardsStatementFile'],
    ['POST', '/rewards/statements/:statement/paid', paid, 'rewardsPaid'],
    ['POST', '/rewards/withheld', withhold, 'rewardsWithhold'],
    ['DELETE', '/rewards/withheld', release, 'rewardsRelease'],
    ['POST', '/rewards/grants', grant, 'rewardsGrant']
  ]
}
