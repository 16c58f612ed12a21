/** Routes that drain a peer. They are not bundled for browser tabs. */
import type { Drains } from '../../features/repair/drains/drains.ts'
import { peersApi } from '../definitions/peers.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

export const drainRoutes = (drains: Pick<Drains, 'drain' | 'cancel' | 'status'>): readonly RestRoute[] => [
  handle(peersApi.peerDrain, async ({ request: { signal } }, { peer }) => await drains.drain(peer, { signal })),
  handle(peersApi.peerDrainStatus, async ({ request: { signal } }, { peer }) => await drains.status(peer, { signal })),
  handle(peersApi.peerDrainCancel, async ({ request: { signal } }, { peer }) => await drains.cancel(peer, { signal }))
]
