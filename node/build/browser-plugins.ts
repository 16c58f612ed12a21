import type { Plugin } from 'vite'
import { dedupe } from './dedupe.ts'
import { stripDocs } from './strip-docs.ts'
import { stripUnused } from './strip-unused.ts'

/** Returns the plugins of every browser build: the library, the dashboard, the test pages and the size measurement. */
export const browserPlugins = (): Plugin[] => [dedupe(), stripUnused, stripDocs]
