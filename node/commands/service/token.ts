/**
 * `ipfs-cluster-service token create | ls | revoke`: manages scoped API tokens. A running peer picks up changes
 * automatically.
 */
import { isScope, isUploadToken, scopes } from '../../../src/api/auth/scopes.ts'
import type { TokenRecord } from '../../../src/api/auth/tokens.ts'
import { grantProblem, newToken } from '../../../src/api/auth/tokens.ts'
import { formatBytes } from '../../../src/api/overview/format.ts'
import { parseDuration } from '../../../src/base/encoding/go/duration.ts'
import { formatGoTime } from '../../../src/base/encoding/go/time.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import { readSize, sizeProblem } from '../../../src/base/input/size.ts'
import { usersOf, whyNoUploadTokens } from '../../../src/config/open-apis.ts'
import { addToken, readTokens, removeToken } from '../../folder/tokens.ts'
import { wrap } from '../cli/wrap.ts'
import type { ServiceContext } from './context.ts'
import { CommandError, doing } from './context.ts'
import { loadConfig } from './folder-access.ts'

export interface CreateFlags {
  readonly scope: string
  readonly expires?: string | undefined
  readonly namePrefix?: string | undefined
  readonly maxPins?: string | undefined
  readonly maxBytes?: string | undefined
  readonly requireEncryption?: boolean | undefined
}

const creating = 'creating a token'
const fail = (reason: string): never => {
  throw new CommandError(creating, reason)
}

function expiryOf (text: string, now: number): number {
  let at = Number.NaN
  try {
    at = now + parseDuration(text)
  } catch { /* An invalid duration leaves `at` as NaN, which is reported below. */ }
  return at > now && Number.isSafeInteger(at) ? at : fail(`--expires ${text}: expected a duration such as 720h`)
}

export async function createToken (
  context: ServiceContext,
  owner: string,
  { scope, expires, namePrefix, maxPins, maxBytes, requireEncryption }: CreateFlags
): Promise<void> {
  const { config } = await loadConfig(context)
  const { api } = config
  const sections = (['restapi', 'pinsvcapi'] as const).filter((section) => api[section] !== undefined)
  const open = sections.filter((section) => usersOf(config, section) === null)
  // The scope admin always has an effect, because changing the settings requires it.
  if (open.length === sections.length && !scope.split(',').includes('admin')) {
    fail(
      `no API requires authentication (${
        open.map((section) => `api.${section}.basic_auth_credentials`).join(', ')
      } is not set), so a token would have no effect`
    )
  }
  const wanted = [...new Set(scope.split(','))].map((each) =>
    isScope(each) ? each : fail(`invalid --scope ${each}: expected one of ${scopes.join(', ')}`)
  )
  if (maxPins !== undefined && !/^\d{1,15}$/.test(maxPins)) fail(`--max-pins ${maxPins}: must be a whole number`)
  const now = Date.now()
  const expiresAt = expires === undefined ? undefined : await doing(creating, () => expiryOf(expires, now))
  const grant = {
    owner,
    scopes: wanted,
    namePrefix,
    maxPins: maxPins === undefined ? undefined : Number(maxPins),
    maxBytes: maxBytes === undefined
      ? undefined
      : readSize(maxBytes)
        ?? fail(`--max-bytes ${maxBytes}: ${sizeProblem(maxBytes) ?? 'expected a size such as 1GB'}`),
    requiresEncryption: requireEncryption
  }
  const problem = grantProblem(grant) ?? (isUploadToken(grant) ? whyNoUploadTokens(config) : undefined)
  if (problem !== undefined) fail(problem)
  const { token, record } = await newToken(grant, now, expiresAt)
  await doing(creating, async () => await addToken(context.folder, record))
  context.out(`${token}\n`)
  context.err(
    `The token is shown only once. To revoke it: ${
      context.program ?? 'ipfs-cluster-service'
    } token revoke ${record.id}\n`
  )
  for (const section of open) {
    context.err(`api.${section} has no basic_auth_credentials: anyone who can reach it has full access.\n`)
  }
}

const line = (
  { id, owner, scopes: allowed, namePrefix, maxPins, maxBytes, requiresEncryption, expiresAt }: TokenRecord,
  now: number
): string =>
  [
    id,
    owner,
    allowed.join(','),
    ...namePrefix === undefined ? [] : [`name prefix ${JSON.stringify(namePrefix)}`],
    ...maxPins === undefined ? [] : [`max ${maxPins} pins`],
    ...maxBytes === undefined ? [] : [`max ${formatBytes(maxBytes)}`],
    ...requiresEncryption === true ? ['requires encryption'] : [],
    expiresAt === undefined ? 'never expires' : `${expiresAt <= now ? 'expired' : 'expires'} ${formatGoTime(expiresAt)}`
  ].join(' | ')

export async function listTokens (context: ServiceContext): Promise<void> {
  const tokens = await doing('listing tokens', async () => await readTokens(context.folder))
  for (const token of tokens) context.out(wrap(`${printable(line(token, Date.now()))}\n`, context.columns ?? Infinity))
}

export async function revokeToken ({ folder, err }: ServiceContext, id: string): Promise<void> {
  const revoking = 'revoking a token'
  const removed = await doing(revoking, async () => await removeToken(folder, id))
  if (removed === undefined) throw new CommandError(revoking, 'token not found. See `pinswarm token ls`')
  err('Token revoked. This takes effect immediately.\n')
}
