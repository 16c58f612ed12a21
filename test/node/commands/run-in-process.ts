/** Runs a command-line program in this process, which is much faster than spawning it. */
import { Readable } from 'node:stream'
import type { ProcessContext } from '../../../node/commands/service/program.ts'

export interface RunResult {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

interface RunOptions {
  readonly env?: NodeJS.ProcessEnv
  readonly stdin?: string | undefined
  /** The width of the terminal. @default the output is a pipe */
  readonly columns?: number
}

export async function runInProcess (
  program: (args: readonly string[], streams: ProcessContext) => Promise<number>,
  args: readonly string[],
  { env = {}, stdin, columns }: RunOptions = {}
): Promise<RunResult> {
  let [stdout, stderr] = ['', '']
  const code = await program(args, {
    stdin: Readable.from(stdin === undefined ? [] : [stdin]),
    columns,
    environment: { GOLOG_OUTPUT: 'none', ...env },
    out: (text) => {
      stdout += text
    },
    write: async (bytes) => {
      stdout += Buffer.from(bytes).toString()
      await Promise.resolve()
    },
    err: (text) => {
      stderr += text
    },
    onSignal: () => () => {},
    exitNow: (exitCode) => {
      throw new Error(`exit ${exitCode}`)
    }
  })
  return { code, stdout, stderr }
}
