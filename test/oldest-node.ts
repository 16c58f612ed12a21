/** The oldest version of Node.js that the package supports. It is installed from npm on first use. */
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import manifest from '../package.json' with { type: 'json' }
import { command } from './packed.ts'

const version = `${manifest.engines.node.replace('>=', '')}.0`
const name = `node-${process.platform}-${process.arch}`.replace('darwin-arm64', 'bin-darwin-arm64')
const folder = join(import.meta.dirname, '../node_modules/.cache', `node-${version}`)

/** Returns the path of its `node` program. */
export function oldestNode (): string {
  const program = join(folder, 'node_modules', name, 'bin/node')
  if (!existsSync(program)) {
    mkdirSync(folder, { recursive: true })
    command('npm', ['install', '--prefix', folder, '--no-audit', '--no-fund', `${name}@${version}`], folder)
  }
  const found = command(program, ['--version'], folder).trim()
  if (found !== `v${version}`) throw new Error(`${program} is Node.js ${found}, not ${version}`)
  return program
}
