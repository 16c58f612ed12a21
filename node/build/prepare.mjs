/**
 * npm's `prepare` and `prepack`. They build dist/ for those who install the project from git, pack it, or import it in
 * a clone. This is plain JavaScript, because an old Node may run it before the project's own is installed.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, realpathSync } from 'node:fs'

/** The exit code; what is printed goes to stderr: stdout is npm's. */
const run = (command, args, options) => spawnSync(command, args, { stdio: ['ignore', 2, 2], ...options }).status ?? 1

/** The project's own Node, which not every package manager puts on the path. */
const node = ['node_modules/node/bin/node.exe', 'node_modules/node/bin/node'].find(existsSync) ?? process.execPath

const hasTools = () => existsSync('node_modules/esbuild') && existsSync('node_modules/typescript')

/**
 * Whether npm installs this folder somewhere else, and not its dependencies here. With `--global` and a git URL, the
 * `npm install` that should fetch the build tools inherits `--global`. It then links npm's temporary clone into the
 * prefix instead, and only a failure keeps npm from reporting success.
 */
function isInstallation () {
  const { npm_config_global: global, npm_config_location: location, npm_config_local_prefix: project } = process.env
  return global === 'true' || location === 'global' || realpathSync(project ?? '.') !== realpathSync('.')
}

if (hasTools()) process.exitCode = run(node, ['node/build/build.ts', '--if-changed'])
// `npm pack` in a fresh clone. The installation comes back here, and builds.
else if (process.env.npm_lifecycle_event === 'prepack') {
  process.exitCode = run('npm', ['ci', '--include=dev', '--dry-run=false', '--no-audit', '--no-fund'], {
    shell: process.platform === 'win32'
  })
} else if (isInstallation()) {
  process.stderr.write(`pinswarm cannot be installed this way: npm has not installed the tools that build it.
It may also have removed an earlier installation. In a clone of the repository, make a package and install that:

  npm install --global "./$(npm pack --silent)"
`)
  process.exitCode = 1
} else process.stderr.write('The package is not built: that needs the development dependencies.\n')
