/** Loads the code that runs a peer: the bundle in the built package, or the sources in a clone. */
import { createRequire, flushCompileCache, setSourceMapsSupport } from 'node:module'
import { join } from 'node:path'
import { packageFolder } from '../package-folder.ts'
import type * as Daemon from './daemon.ts'

/** Loads the output of `buildDaemon` in node/build/build.ts. */
function loadBundle (): typeof Daemon {
  // Make log lines and stack traces cite source files. An installed package is in a node_modules folder.
  setSourceMapsSupport(true, { nodeModules: true })
  const daemon = createRequire(import.meta.url)(join(packageFolder(), 'dist/chunks/daemon.cjs')) as typeof Daemon
  // Node.js would keep a new cache in memory until the process exits, and lose it if the process is killed.
  flushCompileCache()
  return daemon
}

// The URL is computed, so that the build does not follow this import.
export const { finish, processStreams, runFollow, runService, runStart } = import.meta.url.endsWith('.ts')
  ? await import(import.meta.resolve('./daemon.ts')) as typeof Daemon
  : loadBundle()
