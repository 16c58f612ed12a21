/**
 * Implements npm's `prepare` and `prepack` scripts, which build dist/ when the project is installed from git, packed,
 * or imported from a clone. Written in JavaScript, so that an old Node.js reaches the version check.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, realpathSync } from 'node:fs'
import { checkNode } from '../system/node-version.mjs'

checkNode()

/** Runs a command and returns its exit code. Output goes to stderr, because stdout is reserved for npm. */
const run = (command, args, options) => spawnSync(command, args, { stdio: ['ignore', 2, 2], ...options }).status ?? 1

const hasTools = () => existsSync('node_modules/esbuild') && existsSync('node_modules/typescript')

/**
 * Returns true if npm is installing this folder as a package elsewhere, rather than installing the folder's
 * dependencies.
 *
 * This detects a broken `npm install --global <git URL>`. npm starts a nested `npm install` to fetch the build tools,
 * but that command inherits `--global` and links npm's temporary clone into the global prefix instead. npm reports
 * success unless this script fails.
 */
function isInstallation () {
  const { npm_config_global: global, npm_config_location: location, npm_config_local_prefix: project } = process.env
  return global === 'true' || location === 'global' || realpathSync(project ?? '.') !== realpathSync('.')
}

if (hasTools()) process.exitCode = run(process.execPath, ['node/build/build.ts', '--if-changed'])
// For `npm pack` in a fresh clone, install the build tools. `npm ci` runs this script again, and that run builds dist/.
else if (process.env.npm_lifecycle_event === 'prepack') {
  process.stderr.write('Installing the build tools. This takes a minute or two…\n')
  // The log level overrides an inherited `--silent`, which would hide both the progress and the errors.
  // On Windows, npm is a batch file, which only a shell can start.
  process.exitCode = run('npm ci --include=dev --dry-run=false --no-audit --no-fund --loglevel=error', [], {
    shell: true
  })
} else if (isInstallation()) {
  process.stderr.write(`pinswarm cannot be installed this way, because npm did not install its build tools.
npm may also have removed an earlier installation. Run this command instead. In a clone, omit GIT_URL.

  npm install --global "./$(npm pack --silent GIT_URL)"

In cmd on Windows:

  for /f %f in ('npm pack --silent GIT_URL') do npm install --global ./%f
`)
  process.exitCode = 1
} else process.stderr.write('Skipping the build: the development dependencies are not installed.\n')
