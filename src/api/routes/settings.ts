/** Routes that read and change the settings and API tokens of a server. They are not bundled for browser tabs. */
import type { AbortOptions } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { parseDuration } from '../../base/encoding/go/duration.ts'
import type { JsonObject } from '../../base/encoding/go/json.ts'
import { errorCodeOf } from '../../base/error-codes.ts'
import type { Settings } from '../../config/settings/types.ts'
import { isUploadToken, scopes } from '../auth/scopes.ts'
import type { TokenRecord } from '../auth/tokens.ts'
import { asLoginCode, grantProblem, newToken } from '../auth/tokens.ts'
import { settingsApi } from '../definitions/settings.ts'
import { tokensApi } from '../definitions/tokens.ts'
import { ApiError, badRequest, orBadRequest } from '../errors.ts'
import { withKeepAlive } from '../http/keep-alive.ts'
import { ApiResponse, jsonType } from '../http/response.ts'
import { handle } from './handle.ts'
import type { RestRoute, RouteContext } from './route.ts'

export interface SettingsHost {
  /** Returns the settings, with the complete URLs of the webhook and the heartbeat. */
  readonly read: (options: AbortOptions) => Promise<Omit<Settings, 'is_admin'>>
  /** Validates, saves and applies all of the changes, or none. */
  readonly change: (changes: JsonObject) => Promise<void>
  /** Empties the bin, which holds removed content. Undefined if the store has no bin. */
  readonly emptyBin?: ((options: AbortOptions) => Promise<void>) | undefined
  readonly testWebhook: (options: AbortOptions) => Promise<void>
  readonly tokens: () => Promise<readonly TokenRecord[]>
  /**
   * Returns the reason why users could bypass the limits of an upload token, or undefined if they could not.
   * `requiresLogin` is true if the running REST API requires credentials.
   */
  readonly whyNoUploadTokens: (requiresLogin: boolean) => string | undefined
  readonly addToken: (record: TokenRecord) => Promise<void>
  /** Returns the token for a login code, or undefined if the code is not valid at `now`. A code works only once. */
  readonly redeemLoginCode: (code: string, now: number) => Promise<string | undefined>
  /** Returns false if there is no such token. */
  readonly revokeToken: (id: string) => Promise<boolean>
}

function lifeOf (expires: string): number {
  const life = orBadRequest(() => Math.round(parseDuration(expires)), (reason) => reason)
  if (!(life > 0)) throw badRequest('expires: expected a duration such as 720h')
  return life
}

/** Runs a task that may outlast a proxy's timeout. The response starts at once, so a failure is reported in its body. */
function slowResponse ({ clock, request }: RouteContext, task: (options: AbortOptions) => Promise<void>): ApiResponse {
  async function* outcome (): AsyncGenerator<string> {
    yield '{'
    const result = await task({ signal: request.signal })
      .then(() => ({ error: null }), (error: unknown) => ({ error: errorText(error), error_code: errorCodeOf(error) }))
    yield `${JSON.stringify(result).slice(1)}\n`
  }
  return new ApiResponse({ status: 200, headers: jsonType, body: withKeepAlive(outcome(), clock) })
}

export function settingsRoutes (host: SettingsHost): readonly RestRoute[] {
  const read = async (context: RouteContext): Promise<Settings> => {
    const [settings, isAdmin] = [await host.read(context.request), context.rights.whyNot.admin === undefined]
    const { values } = settings
    const shown = (url = ''): string => url === '' ? '' : isAdmin ? `${new URL(url).origin}/…` : '…'
    const urls = { alert_webhook_url: shown(values.alert_webhook_url), heartbeat_url: shown(values.heartbeat_url) }
    return { ...settings, values: { ...values, ...urls }, is_admin: isAdmin }
  }
  return [
    handle(settingsApi.settings, read),
    handle(settingsApi.settingsChange, async (context, { body }) => {
      await host.change(body)
      return await read(context)
    }),
    handle(settingsApi.binEmpty, (context) => {
      if (host.emptyBin !== undefined) return slowResponse(context, host.emptyBin)
      throw new ApiError(409, 'kubo has no bin. To delete unpinned content, run "pinswarm ipfs gc --local"')
    }),
    handle(settingsApi.webhookTest, async ({ request }) => {
      await host.testWebhook(request).catch((error: unknown) => {
        throw new ApiError(409, errorText(error))
      })
    }),
    handle(tokensApi.tokens, async () => await host.tokens()),
    handle(
      tokensApi.tokenCreate,
      async ({ clock, isAuthenticated, rights }, { body: { expires, login, ...wanted } }) => {
        const grant = { ...wanted, scopes: [...new Set(wanted.scopes)] }
        const problem = grant.scopes.length === 0 ? `scopes: choose from ${scopes.join(', ')}` : grantProblem(grant)
        if (problem !== undefined) throw badRequest(problem)
        if (login === true && !isUploadToken(grant)) throw badRequest('only an upload token can have a login code')
        const unsafe = isUploadToken(grant) ? host.whyNoUploadTokens(isAuthenticated) : undefined
        if (unsafe !== undefined) throw new ApiError(409, unsafe)
        const now = clock.now()
        // A token must not outlive the token that created it.
        const end = Math.min(expires === undefined ? Infinity : now + lifeOf(expires), rights.expiresAt ?? Infinity)
        const issued = await newToken(grant, now, end === Infinity ? undefined : end)
        const { token, record } = login === true ? await asLoginCode(issued) : issued
        await host.addToken(record)
        return { ...record, token }
      }
    ),
    handle(tokensApi.login, async ({ clock }, { body: { code } }) => {
      const token = await host.redeemLoginCode(code, clock.now())
      if (token === undefined) {
        throw new ApiError(403, 'this login link was used already, or is no longer valid. Ask for a new one')
      }
      return { token }
    }),
    handle(tokensApi.tokenRevoke, async (_, { id }) => {
      if (!await host.revokeToken(id)) throw new ApiError(404, 'token not found')
    })
  ]
}
