/** Routes that read and change the settings and API tokens of a server. They are not bundled for browser tabs. */
import type { AbortOptions } from '../../component.ts'
import { errorText } from '../../component.ts'
import { parseDuration } from '../../encoding/go/duration.ts'
import type { JsonObject } from '../../encoding/go/json.ts'
import { asList, asObject, asText, parseJson } from '../../encoding/go/json.ts'
import { formatGoTime } from '../../encoding/go/time.ts'
import type { Settings, TokenInfo } from '../../settings/types.ts'
import { adminOf, requireAdmin } from '../auth/admin.ts'
import { isScope, scopes } from '../auth/scopes.ts'
import type { Grant, TokenRecord } from '../auth/tokens.ts'
import { isOwner, newToken } from '../auth/tokens.ts'
import { ApiError, orBadRequest } from '../errors.ts'
import { bodyText } from '../http/body.ts'
import { withKeepAlive } from '../http/keep-alive.ts'
import { ApiResponse, json, jsonType, noContent } from '../http/response.ts'
import type { Handler, RestRoute, RouteContext } from './route.ts'

export interface SettingsHost {
  /** Returns the settings, with the complete webhook URL. */
  readonly read: (options: AbortOptions) => Promise<Omit<Settings, 'is_admin'>>
  /** Validates, saves and applies all of the changes, or none. */
  readonly change: (changes: JsonObject) => Promise<void>
  /** Undefined if the store has no bin. */
  readonly emptyBin?: ((options: AbortOptions) => Promise<void>) | undefined
  readonly testWebhook: (options: AbortOptions) => Promise<void>
  readonly tokens: () => Promise<readonly TokenRecord[]>
  readonly addToken: (record: TokenRecord) => Promise<void>
  /** Returns false if there is no such token. */
  readonly revokeToken: (id: string) => Promise<boolean>
}

const maxBodyLength = 16_384
const uncached = (response: ApiResponse): ApiResponse => response.with([['Cache-Control', 'no-store']])

async function bodyOf ({ request }: RouteContext): Promise<JsonObject> {
  const text = await bodyText(request, maxBodyLength)
  // The parser's message is not passed on, because it quotes the body, which may contain a secret.
  return orBadRequest(() => asObject(parseJson(text), 'body'), () => 'the request body must be a JSON object')
}

const infoOf = ({ id, owner, scopes, namePrefix, maxPins, createdAt, expiresAt }: TokenRecord): TokenInfo => ({
  id,
  owner,
  scopes,
  name_prefix: namePrefix,
  max_pins: maxPins,
  created_at: formatGoTime(createdAt),
  expires_at: expiresAt === undefined ? undefined : formatGoTime(expiresAt)
})

function tokenRequestOf ({ owner, scopes: wanted, expires, ...rest }: JsonObject): Grant & { readonly life: number } {
  const [unknown] = Object.keys(rest)
  if (unknown !== undefined) throw new Error(`unknown key ${JSON.stringify(unknown.slice(0, 64))}`)
  if (typeof owner !== 'string' || !isOwner(owner)) {
    throw new Error('the token name must be 1 to 64 characters long, using only letters, digits and . _ @ + -')
  }
  const list = [...new Set(asList(wanted, 'scopes'))]
  if (list.length === 0 || !list.every(isScope)) throw new Error(`scopes: choose from ${scopes.join(', ')}`)
  const life = expires === undefined ? Infinity : Math.round(parseDuration(asText(expires, 'expires')))
  if (!(life > 0)) throw new Error('expires: expected a duration such as 720h')
  return { owner, scopes: list, life }
}

/** Runs a task that may outlast a proxy's timeout. The response starts at once, so a failure is reported in its body. */
function slowResponse ({ clock, request }: RouteContext, task: (options: AbortOptions) => Promise<void>): ApiResponse {
  async function* outcome (): AsyncGenerator<string> {
    yield '{'
    yield `"error":${JSON.stringify(await task({ signal: request.signal }).then(() => null, errorText))}}\n`
  }
  return new ApiResponse({ status: 200, headers: jsonType, body: withKeepAlive(outcome(), clock) })
}

export function settingsRoutes (host: SettingsHost): readonly RestRoute[] {
  const read: Handler = async (context) => {
    const [settings, isAdmin] = [await host.read(context.request), typeof await adminOf(context) !== 'string']
    const url = settings.values.alert_webhook_url
    const shown = url === '' ? '' : isAdmin ? `${new URL(url).origin}/…` : '…'
    return uncached(json({ ...settings, values: { ...settings.values, alert_webhook_url: shown }, is_admin: isAdmin }))
  }
  return [
    ['GET', '/settings', read, 'settings'],
    ['POST', '/settings', async (context) => {
      await requireAdmin(context)
      await host.change(await bodyOf(context))
      return await read(context)
    }, 'settingsChange'],
    ['DELETE', '/settings/bin', async (context) => {
      await requireAdmin(context)
      if (host.emptyBin !== undefined) return slowResponse(context, host.emptyBin)
      throw new ApiError(409, 'kubo has no bin. To delete unpinned content, run "pinswarm ipfs gc --local"')
    }, 'binEmpty'],
    ['POST', '/settings/webhook/test', async (context) => {
      await requireAdmin(context)
      await host.testWebhook(context.request).catch((error: unknown) => {
        throw new ApiError(409, errorText(error))
      })
      return noContent()
    }, 'webhookTest'],
    ['GET', '/settings/tokens', async (context) => {
      await requireAdmin(context)
      return uncached(json((await host.tokens()).map(infoOf)))
    }, 'tokens'],
    ['POST', '/settings/tokens', async (context) => {
      const admin = await requireAdmin(context)
      const body = await bodyOf(context)
      const { life, ...grant } = orBadRequest(() => tokenRequestOf(body), (reason) => reason)
      const now = context.clock.now()
      // A token must not outlive the token that created it.
      const end = Math.min(now + life, admin.expiresAt ?? Infinity)
      const { token, record } = await newToken(grant, now, end === Infinity ? undefined : end)
      await host.addToken(record)
      return uncached(json({ ...infoOf(record), token }))
    }, 'tokenCreate'],
    ['DELETE', '/settings/tokens/:id', async (context) => {
      await requireAdmin(context)
      if (!await host.revokeToken(context.param('id'))) throw new ApiError(404, 'token not found')
      return noContent()
    }, 'tokenRevoke']
  ]
}
