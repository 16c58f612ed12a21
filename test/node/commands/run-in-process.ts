/** Runs a command-line program in this process, which is much faster than spawning it. */
import { Readable } from 'node:stream'
import type { ProcessContext } from '../../../node/commands/service/program.ts'

export interface RunResult {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

export async function runInProcess (
  program: (args: readonly string[], streams: ProcessContext) => Promise<number>,
  args: readonly string[],
  { env = {}, stdin }: { readonly env?: Readonly<Record<string, string>>, readonly stdin?: string | undefined } = {}
): Promise<RunResult> {
  let [stdout, stderr] = ['', '']
  const code = await program(args, {
    stdin: Readable.from(stdin === undefined ? [] : [stdin]),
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
