import type { Plugin } from 'vite'
import { dedupe } from './dedupe.ts'
import { substitutionsForBrowsers } from './substitutions.ts'

/** Turns off the report about slow plugins, which `npm ci` would show to every user on a small machine. */
const noTimings: Plugin = {
  name: 'no-timings',
  config: () => ({ build: { rolldownOptions: { checks: { bundlerTimings: false } } } })
}

/** Returns the plugins that all browser builds share: the library, the dashboard, the test pages and the size check. */
export const browserPlugins = (): Plugin[] => [substitutionsForBrowsers, dedupe(), noTimings]
