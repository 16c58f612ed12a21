/** Determines how the user invokes the programs, so that messages can suggest commands that work. */
import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { packageFolder } from '../package-folder.ts'

/** Quotes a word for a POSIX shell, if necessary. */
export const quoted = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`

/**
 * Returns the command that runs pinswarm: `pinswarm` if it is on the user's PATH, or else `node` with the path of this
 * installation's program.
 *
 * `node_modules/.bin` entries in the PATH are ignored, because npm adds them only for its own child processes. `npx
 * pinswarm` is never suggested, because outside the project that installed pinswarm, npx would download a package of
 * that name from the registry.
 */
export const installedName = (path: string, folder: string): string =>
  path.split(delimiter).some((entry) => !/node_modules[\\/]\.bin$/.test(entry) && existsSync(join(entry, 'pinswarm')))
    ? 'pinswarm'
    : `node ${quoted(join(folder, 'dist/bin/pinswarm.js'))}`

function installed (): Record<'pinswarm' | 'start' | 'ctl' | 'service', string> {
  const name = installedName(process.env['PATH'] ?? '', packageFolder())
  return { pinswarm: name, start: name, ctl: `${name} ctl`, service: `${name} service` }
}

/** Command prefixes for use in messages. In a clone, the programs run through npm scripts. */
export const invocation = import.meta.url.endsWith('.ts')
  ? { pinswarm: 'npm start -s --', start: 'npm start --', ctl: 'npm run -s ctl --', service: 'npm run -s service --' }
  : installed()
