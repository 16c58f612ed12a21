/** Attaches the settings that can change while a server runs. */
import { settingsRoutes } from '../../../src/api/routes/settings.ts'
import type { Alerting } from '../../../src/features/alerts/alerting.ts'
import type { Server } from '../../assembly/server.ts'
import { LiveConfig, type LiveConfigComponents } from '../../settings/live-config.ts'
import { settingsHost } from '../../settings/settings-host.ts'
import type { Feature } from '../feature.ts'

/** The components of other features that the settings feature reconfigures or tests. */
interface SettingsTargets extends Pick<LiveConfigComponents, 'createScrub' | 'listeners'> {
  readonly alerts: Pick<Alerting, 'webhook' | 'heartbeat'>
}

export function attachSettings (
  server: Server,
  { alerts: { webhook, heartbeat }, createScrub, listeners }: SettingsTargets
): Feature & { readonly live: LiveConfig } {
  const { peer, limits, recorder: { history }, ipfs: { setStorageMax } } = server
  const live = new LiveConfig({ peer, history, limits, setStorageMax, createScrub, listeners }, server.initialConfig)
  return {
    live,
    services: [live],
    routes: settingsRoutes(settingsHost({ ...server, cluster: peer, history, webhook, heartbeat }))
  }
}
