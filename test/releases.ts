/** Builds earlier releases from the history of this repository, for the tests that run their programs. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { cp, mkdir, mkdtempDisposable, rename } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'

/** The commit of each release that the tests run. */
export const releases = {
  '0.6.0': '585f0ad51a0c0a190ab76145021184b0ce1c5119',
  '0.7.0': '1a8ddae5ff21023cd4b6b89555e2eed38f29bd43'
} as const
export type Release = keyof typeof releases
export const lastRelease: Release = '0.7.0'
export const isRelease = (text: string): text is Release => Object.hasOwn(releases, text)

const root = join(import.meta.dirname, '..')
const cache = join(root, 'node_modules/.cache/releases')
const execute = promisify(execFile)

/** The packages that the programs import. Their other dependencies are bundled. */
const external = ['multiformats', 'node-datachannel', '@node-datachannel']

/** Returns the Node.js that runs a program. A release has the version that it was tested with beside its programs. */
export const nodeFor = (program: string): string =>
  [join(dirname(program), 'node')].find(existsSync) ?? process.execPath

/** Builds a release with the dependencies of its lock file, unless it is cached. Returns its `dist/bin`. */
export async function buildRelease (release: Release): Promise<string> {
  const target = join(cache, release)
  const programs = join(target, 'dist/bin')
  if (existsSync(programs)) return programs
  await mkdir(cache, { recursive: true })
  // Node.js does not run TypeScript below node_modules, so the build needs a folder outside the cache.
  await using source = await mkdtempDisposable(join(tmpdir(), 'pinswarm-release-'))
  await using staged = await mkdtempDisposable(`${target}-`)
  const cwd = source.path
  await execute('git', ['archive', '--output', join(cwd, 'source.tar'), releases[release]], { cwd: root })
  await execute('tar', ['-xf', 'source.tar'], { cwd })
  // The `prepare` script builds the package. After a build with Vite, NODE_ENV would make npm omit its tools.
  await execute('npm', ['ci', '--include=dev', '--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error'], {
    cwd
  })
  await cp(join(cwd, 'node_modules/node/bin/node'), join(cwd, 'dist/bin/node'))
  for (const path of ['package.json', 'dist', ...external.map((name) => `node_modules/${name}`)]) {
    await cp(join(cwd, path), join(staged.path, path), { recursive: true })
  }
  await rename(staged.path, target).catch((error: unknown) => {
    // Another test file may have finished the same build first.
    if (!existsSync(programs)) throw error
  })
  return programs
}
