import type { Plugin } from 'vite'
import { dedupe } from './dedupe.ts'
import { substitutionsForBrowsers } from './substitutions.ts'

/** Returns the plugins that all browser builds share: the library, the dashboard, the test pages and the size check. */
export const browserPlugins = (): Plugin[] => [substitutionsForBrowsers, dedupe()]
