/** Runs `test/runs/privacy/run.ts` with little content. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { has, needs } from '../prerequisites.ts'

it.runIf(has('network'))(`serves no private block through a public listener${needs('network')}`, async () => {
  const script = join(import.meta.dirname, '../runs/privacy/run.ts')
  const { stdout } = await promisify(execFile)(process.execPath, [script, '--blocks', '20'])
  expect(stdout).toContain('pin restore: of 21 blocks, the gateway served 0 and Bitswap 0')
})
