/**
 * Tests how the runner, test/run.ts, handles missing prerequisites. It runs a small suite with only kubo on the PATH.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { has, needs } from '../../prerequisites.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const suite = `
import { has, needs } from ${JSON.stringify(join(import.meta.dirname, '../../prerequisites.ts'))}
test.runIf(has('kubo'))('with kubo' + needs('kubo'), () => {})
describe.runIf(has('go', 'kubo'))('with Go' + needs('go', 'kubo'), () => { test('one', () => {}) })
`
const undeclaredSkip = "test('on a small disk', (context) => { context.skip() })"

async function runSuite (requires: string, source: string): Promise<{ code: unknown, output: string }> {
  const folder = await temporaryFolder()
  await writeFile(join(folder, 'ipfs'), '')
  await writeFile(join(folder, 'suite.test.mjs'), source)
  await writeFile(join(folder, 'vitest.config.mjs'), "export default { test: { name: 'unit', globals: true } }")
  const child = spawn(
    process.execPath,
    [join(import.meta.dirname, '../../run.ts'), '--suite=unit', '--', `--root=${folder}`],
    {
      env: { PATH: folder, TEST_REQUIRES: requires }
    }
  )
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
  return { code, output: stdout + stderr }
}

test('without TEST_REQUIRES, the run passes and lists the skipped tests and their missing prerequisites', async () => {
  const { code, output } = await runSuite('', suite + undeclaredSkip)
  expect(output).toMatch(/^skipped: .*: with Go \[missing: go\]$/m)
  expect(output).toMatch(/^skipped: .*: on a small disk$/m)
  expect(output).toContain('to run the tests that need go: set GO_CLUSTER_BIN')
  expect(output).toContain('1 passed, 0 failed, 2 skipped')
  expect(code).toBe(0)
})

test('a test may be skipped for a prerequisite that TEST_REQUIRES does not list', async () => {
  const { code, output } = await runSuite('kubo', suite)
  expect(output).toContain('1 passed, 0 failed, 1 skipped')
  expect(code).toBe(0)
})

test('with TEST_REQUIRES set, the run fails if a test is skipped for a reason other than a prerequisite', async () => {
  const { code, output } = await runSuite('kubo', suite + undeclaredSkip)
  expect(output).toMatch(/^failed: .*: on a small disk\n {2}TEST_REQUIRES forbids this skip/m)
  expect(code).toBe(1)
})

test.each([
  ['kubo,go', 'go: set GO_CLUSTER_BIN'],
  ['network', 'network: install iproute2 and nftables'],
  ['kobo', 'unknown name "kobo"']
])('TEST_REQUIRES=%s fails before the first test', async (requires, message) => {
  const { code, output } = await runSuite(requires, suite)
  expect(output).toContain(message)
  expect(output).toContain('0 passed, 0 failed, 0 skipped')
  expect(code).toBe(1)
})

test('a missing required prerequisite also fails a test file that is run without test/run.ts', () => {
  onTestFinished(() => {
    vi.unstubAllEnvs()
  })
  vi.stubEnv('PATH', '/nonexistent').stubEnv('TEST_REQUIRES', '')
  expect([has('kubo'), needs('kubo', 'network')]).toEqual([false, ' [missing: kubo, network]'])
  vi.stubEnv('TEST_REQUIRES', 'kubo')
  expect(() => has('kubo')).toThrow('kubo: install kubo')
})
