/** Loads the code that runs a peer: the bundle in the built package, or the sources in a clone. */
import { createRequire, getCompileCacheDir } from 'node:module'
import { join } from 'node:path'
import { packageFolder } from '../package-folder.ts'
import { cachedScript } from './cached-script.ts'
import type * as Daemon from './daemon.ts'

/** The function that the bundle evaluates to. See `buildDaemon` in node/build/build.ts. */
type Bundle = (require: NodeJS.Require, meta: ImportMeta) => typeof Daemon

function runBundle (): typeof Daemon {
  const script = cachedScript(join(packageFolder(), 'dist/chunks/daemon.js'), getCompileCacheDir())
  return (script.runInThisContext() as Bundle)(createRequire(import.meta.url), import.meta)
}

// The URL is computed, so that the build does not follow this import.
export const { finish, processStreams, runFollow, runService, runStart } = import.meta.url.endsWith('.ts')
  ? await import(import.meta.resolve('./daemon.ts')) as typeof Daemon
  : runBundle()
