/** Runs the program of a suite. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { constants, setPriority, tmpdir } from 'node:os'
import { join } from 'node:path'
import { root } from './suites.ts'

export interface CommandOptions {
  readonly env?: NodeJS.ProcessEnv
  /** Prints the output at the end, so that it is not mixed with that of another suite. */
  readonly buffered?: boolean | undefined
  /** Runs at the lowest priority, so that the daemons of a background suite never wait for it. */
  readonly lowPriority?: boolean
}

/** Returns true if the command exits with 0. */
export async function runCommand (
  [program = '', ...args]: readonly string[],
  { env, buffered, lowPriority }: CommandOptions = {}
): Promise<boolean> {
  const child = spawn(program, args, {
    cwd: root,
    env: { ...process.env, ...env },
    stdio: buffered === true ? 'pipe' : 'inherit'
  })
  if (lowPriority === true && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW)
  const output: Buffer[] = []
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (data: Buffer) => output.push(data))
  const [code] = await once(child, 'close') as [number | null]
  process.stdout.write(Buffer.concat(output))
  return code === 0
}

/** Runs `use` with a temporary folder for the reports of a test runner. */
export async function withReportFolder<T> (use: (folder: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-test-'))
  try {
    return await use(folder)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/** Reads the JSON report of a test runner. */
export async function readReport<T> (file: string): Promise<T> {
  if (!existsSync(file)) throw new Error('the runner ended without a report. See its output above')
  return JSON.parse(await readFile(file, 'utf8')) as T
}
