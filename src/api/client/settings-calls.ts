/** Typed calls for the settings routes. Go peers and browser tabs respond with 404. All but `get` need admin rights. */
import type { AbortOptions } from '../../component.ts'
import type { CreatedToken, SettingChanges, Settings, TokenInfo, TokenRequest } from '../../settings/types.ts'
import { ApiError } from '../errors.ts'
import type { JsonClient } from './json-client.ts'

export const settingsCalls = (client: JsonClient, options: AbortOptions = {}) => ({
  get: async () => await client.request('GET', '/settings', options) as Settings,
  change: async (json: SettingChanges) => await client.request('POST', '/settings', { ...options, json }) as Settings,
  emptyBin: async () => {
    const { error } = await client.request('DELETE', '/settings/bin', options) as { readonly error: string | null }
    if (error !== null) throw new ApiError(500, error)
  },
  testWebhook: async () => {
    await client.request('POST', '/settings/webhook/test', options)
  },
  tokens: async () => await client.request('GET', '/settings/tokens', options) as readonly TokenInfo[],
  createToken: async (json: TokenRequest) =>
    await client.request('POST', '/settings/tokens', { ...options, json }) as CreatedToken,
  revokeToken: async (id: string) => {
    await client.request('DELETE', `/settings/tokens/${encodeURIComponent(id)}`, options)
  }
})
