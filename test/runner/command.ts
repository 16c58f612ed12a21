/** Runs the program of a suite. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdtempDisposable, readFile } from 'node:fs/promises'
import { constants, setPriority, tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { root } from './suites.ts'

export interface CommandOptions {
  readonly env?: NodeJS.ProcessEnv
  /** Precedes each line of the output, to identify the suite. */
  readonly prefix?: string | undefined
  /** Runs at the lowest priority, so that the daemons of another suite never wait for it. */
  readonly lowPriority?: boolean
}

/** Returns true if the command exits with 0. */
export async function runCommand (
  [program = '', ...args]: readonly string[],
  { env, prefix, lowPriority }: CommandOptions = {}
): Promise<boolean> {
  const child = spawn(program, args, {
    cwd: root,
    env: { ...process.env, ...env },
    stdio: prefix === undefined ? 'inherit' : ['ignore', 'pipe', 'pipe']
  })
  if (lowPriority === true && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW)
  for (const input of [child.stdout, child.stderr]) {
    if (input !== null) createInterface({ input }).on('line', (line) => process.stdout.write(`${prefix}${line}\n`))
  }
  const [code] = await once(child, 'close') as [number | null]
  return code === 0
}

/** Runs `use` with a temporary folder for the reports of a test runner. */
export async function withReportFolder<T> (use: (folder: string) => Promise<T>): Promise<T> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'pinswarm-test-'))
  return await use(folder.path)
}

/** Reads the JSON report of a test runner. */
export async function readReport<T> (file: string): Promise<T> {
  if (!existsSync(file)) throw new Error('the runner ended without a report. See its output above')
  return JSON.parse(await readFile(file, 'utf8')) as T
}
