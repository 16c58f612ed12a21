/**
 * Leaves gossipsub's Prometheus metrics out of browser builds. gossipsub creates them only with the option
 * `metricsRegister`, which pinswarm never sets.
 */
import { dirname, join } from 'node:path'
import type { Plugin } from 'vite'

const replacement = 'without-metrics.js'

export const lightGossipsub: Plugin = {
  name: 'light-gossipsub',
  enforce: 'pre',
  resolveId: (source, importer) =>
    source === './metrics.js' && importer?.endsWith('/@libp2p/gossipsub/dist/src/gossipsub.js') === true
      ? join(dirname(importer), replacement)
      : null,
  load: (id) => id.endsWith(replacement) ? "export * from './metrics.js'\nexport let getMetrics" : null
}
