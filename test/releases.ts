/** Builds an earlier release from the history of this repository, for the tests that run its programs. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { cp, mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'

export const lastRelease = { version: '0.6.0', commit: '585f0ad51a0c0a190ab76145021184b0ce1c5119' } as const

const root = join(import.meta.dirname, '..')
const cache = join(root, 'node_modules/.cache/releases')
const execute = promisify(execFile)

/** The packages that the programs import. Their other dependencies are bundled, or optional. */
const external = ['multiformats']

/** Builds the last release with the dependencies of its lock file, unless it is cached. Returns its `dist/bin`. */
export async function buildLastRelease (): Promise<string> {
  const target = join(cache, lastRelease.commit)
  const programs = join(target, 'dist/bin')
  if (existsSync(programs)) return programs
  await mkdir(cache, { recursive: true })
  // Node.js does not run TypeScript below node_modules, so the build needs a folder outside the cache.
  const [source, staged] = [await mkdtemp(join(tmpdir(), 'pinswarm-release-')), await mkdtemp(`${target}-`)]
  try {
    await execute('git', ['archive', '--output', join(source, 'source.tar'), lastRelease.commit], { cwd: root })
    await execute('tar', ['-xf', 'source.tar'], { cwd: source })
    // The `prepare` script builds the package.
    await execute('npm', ['ci', '--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error'], { cwd: source })
    for (const path of ['package.json', 'dist', ...external.map((name) => `node_modules/${name}`)]) {
      await cp(join(source, path), join(staged, path), { recursive: true })
    }
    await rename(staged, target).catch((error: unknown) => {
      // Another test file may have finished the same build first.
      if (!existsSync(programs)) throw error
    })
    return programs
  } finally {
    for (const folder of [source, staged]) await rm(folder, { recursive: true, force: true })
  }
}
