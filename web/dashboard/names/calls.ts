/** Gives access to the routes of names, whose code is loaded on demand. */
import type { ClusterClient } from '../../../src/api/client.ts'
import type { NameCalls } from '../../../src/api/client/names.ts'

export const namesOf = async (client: ClusterClient): Promise<NameCalls> =>
  (await import('../../../src/api/client/names.ts')).nameCalls(client.json)
