/**
 * Runs the commands of the built programs in this process, which takes a fraction of the time that a new process does.
 * This is for commands that only prepare or poll a peer. A command under test needs a process of its own.
 */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type * as Client from '../node/bin/client.ts'
import type * as Daemon from '../node/bin/daemon.ts'
import { programFolder } from './built.ts'
import { runInProcess } from './node/commands/run-in-process.ts'

const load = (name: string): unknown => createRequire(import.meta.url)(join(programFolder, `../chunks/${name}.cjs`))

const programs = {
  'ipfs-cluster-ctl': () => (load('client') as typeof Client).runCtl,
  'ipfs-cluster-service': () => (load('daemon') as typeof Daemon).runService,
  /** Only the commands that `ipfs-cluster-ctl` has too. */
  pinswarm: () => (load('client') as typeof Client).runClient
}

/** Runs a command, and returns its stdout. Rejects with its output unless it exits with one of `codes`. */
export async function outputOf (
  name: keyof typeof programs,
  args: readonly string[],
  { env = {}, codes = [0] }: { readonly env?: NodeJS.ProcessEnv, readonly codes?: readonly number[] } = {}
): Promise<string> {
  const { code, stdout, stderr } = await runInProcess(programs[name](), args, {
    env: { ...process.env, ...env }
  })
  if (!codes.includes(code)) throw new Error(`${name} ${args.join(' ')} exited with ${code}: ${stdout}${stderr}`)
  return stdout
}
