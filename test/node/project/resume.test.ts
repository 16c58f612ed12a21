/** Tests which results `npm test -- --resume` reuses. */
import { appendFile, mkdir, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { empty, type Outcome } from '../../runner/outcome.ts'
import { PassedSuites } from '../../runner/passed-suites.ts'
import type { Suite } from '../../runner/suites.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const passed: Outcome = { ...empty, passed: 3 }
const suiteOf = (name: string): Suite => ({ name, tier: 'all', runner: 'vitest', include: [`${name}/*`] })
const [first, second] = [suiteOf('first'), suiteOf('second')]
const lint: Suite = { name: 'lint', tier: 'all', runner: 'npm', script: ['lint'], alsoReads: ['**/*.ts'] }

const files = {
  '.gitignore': 'test-results/\n*.log\n',
  'docs/first.md': '',
  'docs/guides/second.md': '',
  'docs/unread.md': '',
  'src/peer.ts': '',
  'test/first/one.test.ts': "import './helper.ts'",
  'test/first/helper.ts': `readFile(join(root, 'docs/first.md'), ${'process.env'}['SEEDS'])`,
  'test/runner/suites.ts': '',
  'test/second/two.test.ts': "readdir(join(import.meta.dirname, '../../docs/guides')); fork('child.ts')",
  'test/second/child.ts': '',
  'test/setup.ts': '',
  'vitest.config.ts': "import './test/runner/suites.ts'; const setup = 'test/setup.ts'"
}

async function createRepository () {
  const root = await temporaryFolder()
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, name)), { recursive: true })
    await writeFile(join(root, name), text)
  }
  vi.stubEnv('TEST_REQUIRES', '')
  onTestFinished(() => void vi.unstubAllEnvs())
  const record = new PassedSuites(root)
  return {
    root,
    record,
    run: (suite: Suite, outcome = passed) => record.record(suite, record.fingerprintOf(suite), outcome),
    /** Returns the names of the suites that a later run would skip. */
    skipped: (): string => {
      const later = new PassedSuites(root)
      return [first, second, lint].filter((suite) => later.get(suite)?.fingerprint === later.fingerprintOf(suite))
        .map(({ name }) => name).join()
    }
  }
}

test.for(
  [
    ['all.log', 'first,second,lint'],
    ['docs/unread.md', 'first,second,lint'],
    ['docs/first.md', 'second,lint'],
    ['docs/guides/new.md', 'first,lint'],
    ['test/first/helper.ts', 'second'],
    ['test/first/new.test.ts', 'second'],
    ['test/second/child.ts', 'first'],
    ['test/runner/suites.ts', 'first,second'],
    ['test/setup.ts', ''],
    ['test/first/data.bin', ''],
    ['src/peer.ts', ''],
    ['package-lock.json', '']
  ] as const
)('after a write to %s, these results are kept: %s', async ([name, kept]) => {
  const { root, run, skipped } = await createRepository()
  for (const suite of [first, second, lint]) run(suite)
  await appendFile(join(root, name), '\n')
  expect(skipped()).toBe(kept)
})

test('a result is discarded if a file, an option or an environment variable of its suite changes', async () => {
  const { root, record, run, skipped } = await createRepository()
  for (const suite of [first, second]) run(suite)
  expect(record.get(first)?.outcome).toEqual(passed)
  expect(record.fingerprintOf({ ...first, inBackground: true })).not.toBe(record.get(first)?.fingerprint)
  vi.stubEnv('SEEDS', '1-5000')
  expect(skipped()).toBe('second')
  await rm(join(root, 'docs/guides/second.md'))
  expect(skipped()).toBe('')
})

test('a suite is not recorded if it fails, has a forbidden skip, or an input changes while it runs', async () => {
  const { root, record, run } = await createRepository()
  vi.stubEnv('TEST_REQUIRES', 'kubo')
  run(first, { ...passed, failed: 1 })
  run(first, { ...passed, success: false })
  run(first, { ...passed, skipped: 1, skippedNames: ['on a small disk'] })
  const atStart = record.fingerprintOf(first)
  await writeFile(join(root, 'src/peer.ts'), 'other')
  record.record(first, atStart, passed)
  expect(record.get(first)).toBeUndefined()
})

test('a later failure cancels the pass of that suite only', async () => {
  const { record, run, skipped } = await createRepository()
  for (const suite of [first, second]) run(suite)
  record.forget(first)
  expect(skipped()).toBe('second')
})

test('a truncated record counts as none', async () => {
  const { root, run, skipped } = await createRepository()
  run(first)
  await writeFile(join(root, 'test-results/passed-suites.json'), '{"first')
  expect(skipped()).toBe('')
})
