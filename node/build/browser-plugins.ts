import type { Plugin } from 'vite'
import { dedupe } from './dedupe.ts'
import { substitutionsForBrowsers } from './substitutions.ts'

/** Returns the plugins of every browser build: the library, the dashboard, the test pages and the size measurement. */
export const browserPlugins = (): Plugin[] => [substitutionsForBrowsers, dedupe()]
