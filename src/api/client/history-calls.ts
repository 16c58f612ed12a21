/** Typed calls for the history and the active alerts. Go peers respond with 404. */
import type { AbortOptions } from '../../component.ts'
import type { ActiveAlert, HistoryEntry, StorageDay } from '../../history/types.ts'
import type { JsonClient } from './json-client.ts'

export const historyCalls = (client: JsonClient, options: AbortOptions = {}) => ({
  /** Returns the newest entries first. */
  entries: async (limit = 100) =>
    await client.request('GET', `/history?limit=${limit}`, options) as readonly HistoryEntry[],
  /** Returns the oldest day first. Days on which the peer did not run are missing. */
  storage: async () => await client.request('GET', '/history/storage', options) as readonly StorageDay[],
  /** Browser tabs respond with 404. */
  activeAlerts: async () => await client.request('GET', '/health/alerts/active', options) as readonly ActiveAlert[]
})
