/** Runs vitest, and reads its report. */
import { join } from 'node:path'
import { type CommandOptions, readReport, runCommand } from './command.ts'
import type { Outcome } from './outcome.ts'
import { root } from './suites.ts'
import { outcomeFile } from './vitest-reporter.ts'

export async function runVitest (
  folder: string,
  args: readonly string[],
  { node = process.execPath, ...options }: CommandOptions & { readonly node?: string | undefined }
): Promise<Outcome> {
  const file = join(folder, 'vitest.json')
  const exitedWell = await runCommand([
    node,
    join(root, 'node_modules/vitest/vitest.mjs'),
    'run',
    '--reporter=default',
    `--reporter=${join(import.meta.dirname, 'vitest-reporter.ts')}`,
    ...args
  ], { ...options, env: { ...options.env, [outcomeFile]: file } })
  const outcome = await readReport<Outcome>(file)
  return { ...outcome, success: outcome.success && exitedWell }
}
