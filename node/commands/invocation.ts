/** Determines how the user invokes the programs, so that messages can suggest commands that work. */
import { existsSync } from 'node:fs'
import { posix, win32 } from 'node:path'
import type { Shell } from '../../src/base/encoding/shell-words.ts'
import { shellWord } from '../../src/base/encoding/shell-words.ts'
import { packageFolder } from '../package-folder.ts'
import { userShell } from '../system/shell.ts'

export { quoted } from '../system/shell.ts'

/** The system on which the user types the commands. */
export interface UserSystem {
  readonly platform: NodeJS.Platform
  readonly shell: Shell
  readonly exists: (path: string) => boolean
}

const thisSystem: UserSystem = { platform: process.platform, shell: userShell, exists: existsSync }

/**
 * Returns the name under which a shell starts a command that npm has installed. PowerShell would choose the `.ps1`
 * script, which its default policy blocks, and which can lose the argument `--`.
 */
const commandName = (name: string, shell: Shell): string => shell === 'powershell' ? `${name}.cmd` : name

/**
 * Returns the command that runs pinswarm: `pinswarm` if it is on the user's PATH, or else `node` with the path of this
 * installation's program.
 *
 * `node_modules/.bin` entries in the PATH are ignored, because npm adds them only for its own child processes. `npx
 * pinswarm` is never suggested, because outside the project that installed pinswarm, npx would download a package of
 * that name from the registry.
 */
export function installedName (path: string, folder: string, { platform, shell, exists } = thisSystem): string {
  const [paths, file] = platform === 'win32' ? [win32, 'pinswarm.cmd'] : [posix, 'pinswarm']
  // On Windows, an entry may be in quotes.
  const entries = path.split(paths.delimiter).map((entry) => entry.replace(/^"(.*)"$/, '$1'))
  return entries.some((entry) => !/node_modules[\\/]\.bin$/.test(entry) && exists(paths.join(entry, file)))
    ? commandName('pinswarm', shell)
    : `node ${shellWord(paths.join(folder, 'dist/bin/pinswarm.js'), shell)}`
}

type Prefixes = Readonly<Record<'pinswarm' | 'start' | 'ctl' | 'service', string>>

function installed (): Prefixes {
  // On Windows, the variable is named `Path`, but `process.env` ignores case there.
  const name = installedName(process.env['PATH'] ?? '', packageFolder())
  return { pinswarm: name, start: name, ctl: `${name} ctl`, service: `${name} service` }
}

function inClone (): Prefixes {
  const npm = commandName('npm', userShell)
  return {
    pinswarm: `${npm} start -s --`,
    start: `${npm} start --`,
    ctl: `${npm} run -s ctl --`,
    service: `${npm} run -s service --`
  }
}

/** Command prefixes for use in messages. In a clone, the programs run through npm scripts. */
export const invocation = import.meta.url.endsWith('.ts') ? inClone() : installed()
