/** Tests which results `npm test -- --resume` reuses. */
import { execFileSync } from 'node:child_process'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { empty, type Outcome } from '../../runner/outcome.ts'
import { forgetSuite, PassedSuites } from '../../runner/passed-suites.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const passed: Outcome = { ...empty, passed: 3 }

async function createRepository (): Promise<string> {
  const root = await temporaryFolder()
  await mkdir(join(root, 'test'))
  await writeFile(join(root, '.gitignore'), 'test-results/\n*.log\n')
  await writeFile(join(root, 'test/seeds.ts'), `export const seeds = ${'process.env'}['SEEDS']`)
  await writeFile(join(root, 'README.md'), 'first')
  execFileSync('git', ['init', '--quiet'], { cwd: root })
  execFileSync('git', ['add', '.'], { cwd: root })
  vi.stubEnv('TEST_REQUIRES', '')
  onTestFinished(() => void vi.unstubAllEnvs())
  return root
}

test('a later run has the results of the earlier runs, even if ignored files have changed', async () => {
  const root = await createRepository()
  new PassedSuites(root).record('unit', passed)
  await writeFile(join(root, 'all.log'), 'output')
  new PassedSuites(root).record('pages', empty)
  const later = new PassedSuites(root)
  expect(['unit', 'pages', 'go'].map((name) => later.get(name)?.outcome)).toEqual([passed, empty, undefined])
  expect(later.isOutdated).toBe(false)
})

test.for<readonly [string, (root: string) => unknown]>([
  ['a file is edited', (root) => writeFile(join(root, 'README.md'), 'other')],
  ['a file is added', (root) => writeFile(join(root, 'new.ts'), '')],
  ['a file is deleted', (root) => rm(join(root, 'README.md'))],
  ['an environment variable of the tests changes', () => vi.stubEnv('SEEDS', '1-5000')]
])('results are discarded if %s', async ([, change]) => {
  const root = await createRepository()
  new PassedSuites(root).record('unit', passed)
  await change(root)
  const later = new PassedSuites(root)
  expect([later.get('unit'), later.isOutdated]).toEqual([undefined, true])
})

test('a suite is not recorded if it fails, has a forbidden skip, or a source changes while it runs', async () => {
  const root = await createRepository()
  vi.stubEnv('TEST_REQUIRES', 'kubo')
  const run = new PassedSuites(root)
  run.record('failed', { ...passed, failed: 1 })
  run.record('crashed', { ...passed, success: false })
  run.record('skipped', { ...passed, skipped: 1, skippedNames: ['on a small disk'] })
  await writeFile(join(root, 'README.md'), 'other')
  run.record('edited', passed)
  await writeFile(join(root, 'README.md'), 'first')
  run.record('passed', passed)
  const later = new PassedSuites(root)
  expect(['failed', 'crashed', 'skipped', 'edited', 'passed'].filter((name) => later.get(name))).toEqual(['passed'])
})

test('a later failure cancels the pass of that suite only', async () => {
  const root = await createRepository()
  const run = new PassedSuites(root)
  for (const name of ['unit', 'pages']) run.record(name, passed)
  forgetSuite(root, 'unit')
  const later = new PassedSuites(root)
  expect(['unit', 'pages'].filter((name) => later.get(name))).toEqual(['pages'])
})

test('a truncated record counts as none', async () => {
  const root = await createRepository()
  new PassedSuites(root).record('unit', passed)
  await writeFile(join(root, 'test-results/passed-suites.json'), '{"finger')
  expect(new PassedSuites(root).get('unit')).toBeUndefined()
})
