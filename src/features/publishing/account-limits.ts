/** The limits of a customer's account. Each server has its own, because a token works only on the one that issued it. */
import type { AbortOptions } from '../../base/component.ts'
import { encodeJson, parseJson } from '../../base/encoding/go/json.ts'
import { int64, optional, struct } from '../../base/encoding/json-codec.ts'
import { prefixRange, type Store } from '../../base/store/store.ts'

export interface Limits {
  readonly maxBytes: number
  /** The maximum number of files and folders in one version. */
  readonly maxEntries: number
  readonly dailyUploads: number
  readonly dailyBytes: number
}

/** The limits that the operator has set. */
export type AccountSettings = { readonly [Key in keyof Limits]?: number | undefined }

export const settingsFields = {
  maxBytes: optional(int64).about('the quota in bytes. By default, each token has its own'),
  maxEntries: optional(int64).about('the maximum number of files and folders in one version. The default is 100,000'),
  dailyUploads: optional(int64).about('the maximum number of uploads per day in UTC. The default is 1,000'),
  dailyBytes: optional(int64).about('the maximum bytes to upload per day in UTC. The default is twice the quota')
}
export const settingsJson = struct(settingsFields)

export const defaultMaxEntries = 100_000

/** Returns the limits for a token with the quota `ofToken`. */
export function limitsOf (settings: AccountSettings, ofToken: number): Limits {
  const { maxBytes = ofToken, maxEntries = defaultMaxEntries, dailyUploads = 1000, dailyBytes = 2 * maxBytes } =
    settings
  return { maxBytes, maxEntries, dailyUploads, dailyBytes }
}

const prefix = '/customers/settings/'

const decode = (value: Uint8Array): AccountSettings =>
  settingsJson.decode(parseJson(new TextDecoder().decode(value)), 'the settings of the account')

export async function loadSettings (store: Store, owner: string): Promise<AccountSettings> {
  const value = await store.get(prefix + owner)
  return value === undefined ? {} : decode(value)
}

/** Returns the settings of all accounts that have some, by owner. */
export async function allSettings (store: Store, { signal }: AbortOptions): Promise<Map<string, AccountSettings>> {
  const all = new Map<string, AccountSettings>()
  for await (const entries of store.entries({ ...prefixRange(prefix), signal })) {
    for (const [key, value] of entries) all.set(key.slice(prefix.length), decode(value))
  }
  return all
}

export async function saveSettings (store: Store, owner: string, settings: AccountSettings): Promise<void> {
  const [key, value] = [prefix + owner, new TextEncoder().encode(encodeJson(settingsJson.encode(settings)))]
  const isEmpty = Object.values(settings).every((limit) => limit === undefined)
  await store.batch([isEmpty ? { type: 'del', key } : { type: 'put', key, value }], { sync: true })
}
