/** Typed calls for the join page. Go peers and browser tabs respond with 404. All but `get` need admin rights. */
import type { AbortOptions } from '../../component.ts'
import type { JoinPageState } from '../../join/join-page.ts'
import type { JsonClient } from './json-client.ts'

export const joinPageCalls = (client: JsonClient, options: AbortOptions = {}) => ({
  get: async () => await client.request('GET', '/join-page', options) as JoinPageState,
  enable: async () => await client.request('POST', '/join-page', options) as JoinPageState,
  disable: async () => await client.request('DELETE', '/join-page', options) as JoinPageState
})
