/** Loads the code that runs a peer: the bundle in the built package, or the sources in a clone. */
import { createRequire, flushCompileCache, setSourceMapsSupport } from 'node:module'
import { join } from 'node:path'
import { packageFolder } from '../package-folder.ts'
import type * as Daemon from './daemon.ts'

/** Loads the daemon bundle, which `buildDaemon` in node/build/build.ts creates. */
function loadBundle (): typeof Daemon {
  // Enable source maps, so that log lines and stack traces cite source files. `nodeModules` is needed because an
  // installed pinswarm is itself in a node_modules folder.
  setSourceMapsSupport(true, { nodeModules: true })
  const daemon = createRequire(import.meta.url)(join(packageFolder(), 'dist/chunks/daemon.cjs')) as typeof Daemon
  // Write the compile cache now. Node.js would otherwise keep it in memory until exit, and lose it if it is killed.
  flushCompileCache()
  return daemon
}

// The URL is computed, so that the build does not follow this import.
export const { finish, processStreams, runFollow, runService, runStart } = import.meta.url.endsWith('.ts')
  ? await import(import.meta.resolve('./daemon.ts')) as typeof Daemon
  : loadBundle()
