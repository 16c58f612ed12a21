/** Attaches the settings that can change while a server runs. */
import { settingsRoutes } from '../../../src/api/routes/settings.ts'
import type { Webhook } from '../../../src/features/alerts/webhook.ts'
import { Scrub } from '../../../src/features/repair/scrub/scrub.ts'
import type { Server } from '../../assembly/server.ts'
import { LiveConfig, type LiveConfigComponents } from '../../settings/live-config.ts'
import { settingsHost } from '../../settings/settings-host.ts'
import type { Feature } from '../feature.ts'

export function attachSettings (
  server: Server,
  webhook: Webhook,
  listeners: LiveConfigComponents['listeners']
): Feature & { readonly live: LiveConfig } {
  const { peer, store, measures, limits, recorder: { history }, ipfs: { setStorageMax } } = server
  const ready = async (): Promise<void> => await peer.ready()
  const createScrub = (interval: number): Scrub => new Scrub({ ...peer.context, store, measures, ready }, interval)
  const live = new LiveConfig({ peer, history, limits, setStorageMax, createScrub, listeners }, server.initialConfig)
  return {
    live,
    services: [live],
    routes: settingsRoutes(settingsHost({ ...server, cluster: peer, history, webhook }))
  }
}
