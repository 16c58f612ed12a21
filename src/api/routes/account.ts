/** Routes for the account of an upload token. They read only the pins of its owner, and reveal no machine. */
import type { AbortOptions } from '../../base/component.ts'
import type { Infer } from '../../base/encoding/json-codec.ts'
import type { Names, NameVersion } from '../../content/versions/names.ts'
import { type AccountComponents, accountOf } from '../../features/publishing/upload-quota.ts'
import { type InventorySource, maxCheckedFiles } from '../../features/repair/inventory/report.ts'
import { doubtOf } from '../../features/repair/safety.ts'
import { hasScope, isUploadToken } from '../auth/scopes.ts'
import { type Grant, uploadQuota } from '../auth/tokens.ts'
import { accountApi } from '../definitions/account.ts'
import { badRequest } from '../errors.ts'
import { clusterNames, requireVersion } from './cluster-names.ts'
import { handle } from './handle.ts'
import type { RestRoute, RouteContext } from './route.ts'

type AccountFile = Infer<typeof accountApi.accountFiles.lines>
type Inventory = Pick<InventorySource, 'check'> | undefined

export function uploadGrant ({ grant }: RouteContext): Grant {
  if (grant !== undefined && isUploadToken(grant)) return grant
  throw badRequest('only an upload token has an account, and only on an API that requires credentials')
}

/** Returns the state of each version, and nothing else of the check, which names the holders. */
async function statesOf (
  inventory: Inventory,
  versions: readonly NameVersion[],
  options: AbortOptions
): Promise<readonly AccountFile[]> {
  if (versions.length === 0) return []
  const check = await inventory?.check({ cids: versions.map(({ cid }) => cid) }, options)
  const states = new Map(check?.files.map(({ cid, state }) => [cid, state]))
  // A server that lacks changes may not know that a version was replaced or removed.
  const isDoubtful = doubtOf(check?.caveats ?? []) !== undefined
  return versions.map(({ name, cid }) => {
    const state = states.get(cid) ?? 'unknown'
    return { name, version: cid, state: state === 'safe' && isDoubtful ? 'unknown' : state }
  })
}

async function* allStates (inventory: Inventory, names: Names, options: AbortOptions): AsyncGenerator<AccountFile> {
  const batch: NameVersion[] = []
  for await (const { current } of names.list(options)) {
    if (batch.push(current) === maxCheckedFiles) yield* await statesOf(inventory, batch.splice(0), options)
  }
  yield* await statesOf(inventory, batch, options)
}

/** Replaces the error of a list that has begun, because its message is no longer filtered like that of a response. */
async function* withoutCause<T> (lines: AsyncIterable<T>): AsyncGenerator<T> {
  let hasBegun = false
  try {
    for await (const line of lines) {
      hasBegun = true
      yield line
    }
  } catch (cause) {
    throw hasBegun ? new Error('the server could not check all files. Try again later', { cause }) : cause
  }
}

/** Without an inventory, the state of every file is `unknown`. */
export const accountRoutes = (components: AccountComponents, inventory: Inventory): readonly RestRoute[] => [
  handle(accountApi.account, async ({ request: { signal } }, _, grant) => {
    const quota = uploadQuota(grant)
    const { owner, requiresEncryption } = grant
    const canShare = hasScope(grant, 'share') || undefined
    return { owner, requiresEncryption, canShare, ...quota, ...await accountOf(components, quota, { signal }) }
  }, uploadGrant),
  handle(accountApi.accountFiles, async (context, { name, version }) => {
    // The names of the request's cluster are limited to those of the token.
    const [names, { signal }] = [clusterNames(context), context.request]
    if (name === undefined) {
      if (version !== undefined) throw badRequest('the parameter version needs the parameter name')
      return withoutCause(allStates(inventory, names, { signal }))
    }
    return await statesOf(inventory, [await requireVersion(context, { name, version })], { signal })
  }, uploadGrant)
]
