/** Routes with which an operator manages each customer. They are not bundled for browser tabs. */
import { Mutex } from '../../base/async/mutex.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorCodeOf } from '../../base/error-codes.ts'
import type { Store } from '../../base/store/store.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { isSuspended, ownerOfSuspension, suspensionOf } from '../../cluster/withdrawals/suspensions.ts'
import { minVersionBytes } from '../../content/versions/names.ts'
import { ownerPattern, prefixOfOwner } from '../../content/versions/syntax.ts'
import type { EraseRequests } from '../../features/customers/erase-requests.ts'
import { monthlyUsage } from '../../features/customers/monthly-usage.ts'
import { dateOf, type Samples } from '../../features/customers/samples.ts'
import { customerOf, customersOf, type TokenQuota, usageByOwner } from '../../features/customers/usage.ts'
import type { Customer } from '../../features/customers/views.ts'
import { changeRecords } from '../../features/editing/admin-records.ts'
import { allSettings, loadSettings, saveSettings } from '../../features/publishing/account-limits.ts'
import { usageOf } from '../../features/publishing/usage.ts'
import { isUploadToken } from '../auth/scopes.ts'
import type { TokenRecord } from '../auth/tokens.ts'
import { accountApi } from '../definitions/account.ts'
import { customersApi } from '../definitions/customers.ts'
import { ApiError, badRequest } from '../errors.ts'
import { uploadGrant } from './account.ts'
import { clusterNames } from './cluster-names.ts'
import { handle } from './handle.ts'
import type { RestRoute, RouteContext } from './route.ts'

export interface CustomersHost extends PeerContext {
  readonly store: Store
  readonly samples: Samples
  readonly tokens: () => Promise<readonly TokenRecord[]>
  readonly revokeToken: (id: string) => Promise<unknown>
  /** Ends the requests that a customer has made through the Pinning Service API. */
  readonly cancelRequests: (owner: string) => Promise<void>
  readonly eraseRequests: Pick<EraseRequests, 'add'>
}

/** Only upload tokens have a quota in bytes. */
const quotasOf = async ({ tokens, clock }: CustomersHost): Promise<readonly TokenQuota[]> =>
  (await tokens()).flatMap(({ owner, maxBytes, expiresAt = Infinity }) =>
    maxBytes !== undefined && clock.now() < expiresAt ? { owner, maxBytes } : []
  )

async function accountOf (host: CustomersHost, owner: string, abort: AbortOptions): Promise<Customer> {
  const usage = await usageOf(host.consensus.log.pinset, prefixOfOwner(owner), abort)
  const settings = await loadSettings(host.store, owner)
  const quotas = (await quotasOf(host)).filter((each) => each.owner === owner)
  return customerOf(owner, usage, quotas, settings, isSuspended(host.withdrawals.records, owner))
}

/** Throws unless the owner is a customer, or is suspended. A typing error then changes nothing. */
async function requireCustomer (host: CustomersHost, owner: string, abort: AbortOptions): Promise<Customer> {
  if (!ownerPattern.test(owner)) throw badRequest('a customer has 1 to 64 characters from a-z, 0-9, _ and -')
  const customer = await accountOf(host, owner, abort)
  if (customer.names + customer.tokens > 0 || customer.settings || customer.suspended) return customer
  throw new ApiError(404, `there is no customer ${JSON.stringify(owner)}. To list them, run "pinswarm customers"`)
}

/** Ends an account. The suspension comes first, so that no running upload leaves a name behind. */
async function* removeAccount (host: CustomersHost, context: RouteContext, owner: string) {
  const [names, { signal }] = [clusterNames(context), context.request]
  const objection = await host.freshness.objection('bill', { signal })
  if (objection !== undefined) {
    throw new ApiError(
      409,
      `this server may not know all names of the account, because ${objection}. You can suspend it meanwhile`
    )
  }
  await host.consensus.log.settled()
  await requireCustomer(host, owner, { signal })
  const unconfirmed = await changeRecords(host, { withdraw: [suspensionOf(owner)] }, { signal })
  const tokens = (await host.tokens()).filter((token) => token.owner === owner && isUploadToken(token))
  for (const { id } of tokens) await host.revokeToken(id)
  await host.cancelRequests(owner)
  yield { tokens: tokens.length, unconfirmed }
  for await (const { name } of names.list({ prefix: prefixOfOwner(owner), signal })) {
    const versions = await names.remove(name, { isLimited: true, signal }).catch((error: unknown) => {
      if (errorCodeOf(error) === 'name_not_found') return []
      throw error
    })
    yield { name, versions: versions.map(({ cid }) => cid) }
  }
  await saveSettings(host.store, owner, {})
}

export const customerRoutes = (host: CustomersHost, changes = new Mutex()): readonly RestRoute[] => [
  handle(customersApi.customers, async ({ clock, request: { signal } }) => {
    const objection = await host.freshness.objection('bill', { signal })
    const usage = await usageByOwner(host.consensus.log.pinset, { signal })
    const [quotas, settings] = [await quotasOf(host), await allSettings(host.store, { signal })]
    const dates = (await host.samples.dates({ signal })).filter((date) => date <= dateOf(clock.now()))
    const suspended = Array.from(host.withdrawals.records.all())
      .flatMap(({ target, isWithdrawn }) => isWithdrawn ? ownerOfSuspension(target) ?? [] : [])
    return {
      customers: customersOf(usage, quotas, settings, new Set(suspended)),
      warning: objection && `The usage may be outdated, because ${objection}`,
      months: [...new Set(dates.map((date) => date.slice(0, 7)))].reverse()
    }
  }),
  handle(
    accountApi.accountErase,
    async ({ request }, _, { owner }) => await host.eraseRequests.add(owner, request),
    uploadGrant
  ),
  handle(customersApi.customer, async ({ request }, { owner }) => await requireCustomer(host, owner, request)),
  handle(customersApi.customerSet, async ({ request }, { owner, body: { reset = [], ...given } }) => {
    if (Object.values(given).some((limit = 0) => limit < 0 || !Number.isSafeInteger(limit))) {
      throw badRequest('a limit must be a whole number that is not negative')
    }
    if ((given.maxBytes ?? Infinity) < minVersionBytes) {
      throw badRequest(`the quota must be at least ${minVersionBytes} bytes. To stop all uploads, suspend the account`)
    }
    return await changes.run(async () => {
      const customer = await requireCustomer(host, owner, request)
      const limit = (key: keyof typeof given, name: typeof reset[number]): number | undefined =>
        given[key] ?? (reset.includes(name) ? undefined : customer.settings?.[key])
      await saveSettings(host.store, owner, {
        maxBytes: limit('maxBytes', 'max_bytes'),
        maxEntries: limit('maxEntries', 'max_entries'),
        dailyUploads: limit('dailyUploads', 'daily_uploads'),
        dailyBytes: limit('dailyBytes', 'daily_bytes')
      })
      return await accountOf(host, owner, request)
    })
  }),
  ...([[customersApi.customerSuspend, 'withdraw'], [customersApi.customerResume, 'lift']] as const).map((
    [route, verb]
  ) =>
    handle(route, async ({ request: { signal } }, { owner }) => {
      await requireCustomer(host, owner, { signal })
      return { unconfirmed: await changeRecords(host, { [verb]: [suspensionOf(owner)] }, { signal }) }
    })
  ),
  handle(customersApi.customerRemove, (context, { owner }) => removeAccount(host, context, owner)),
  handle(customersApi.customersUsage, async ({ clock, request: { signal } }, { month }) => {
    const today = dateOf(clock.now())
    return await monthlyUsage(host.samples, month ?? today.slice(0, 7), today, { signal })
  })
]
