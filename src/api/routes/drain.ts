/** Routes that drain a peer. They are not bundled for browser tabs. */
import type { Drains } from '../../cluster/durability/drains.ts'
import { json, noContent } from '../http/response.ts'
import { drainToJson } from '../json/drain.ts'
import { peerParameter } from '../query.ts'
import type { RestRoute } from './route.ts'

export const drainRoutes = (drains: Pick<Drains, 'drain' | 'cancel' | 'status'>): readonly RestRoute[] => [
  ['POST', '/peers/:peer/drain', async ({ request, param }) => {
    await drains.drain(peerParameter(param('peer')), { signal: request.signal })
    return noContent()
  }, 'peerDrain'],
  [
    'GET',
    '/peers/:peer/drain',
    async ({ request, param }) =>
      json(drainToJson(await drains.status(peerParameter(param('peer')), { signal: request.signal }))),
    'peerDrainStatus'
  ],
  ['DELETE', '/peers/:peer/drain', async ({ request, param }) => {
    await drains.cancel(peerParameter(param('peer')), { signal: request.signal })
    return noContent()
  }, 'peerDrainCancel']
]
