/** Runs `ipfs-cluster-ctl` in this process against an in-memory peer. */
import { runCtl } from '../../../../node/commands/ctl/program.ts'
import { type ApiOptions, createApi } from '../../../../src/api/api.ts'
import type { Cluster } from '../../../../src/cluster/cluster.ts'
import { serveApi } from '../../http/serve-api.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { runInProcess } from '../run-in-process.ts'

export interface CtlResult {
  readonly code: number
  readonly out: string
  readonly error: string
}

/** Serves the REST API until the test ends. Returns a function that runs a command, and a temporary directory. */
export async function ctlFor (
  cluster: Cluster,
  options?: ApiOptions
): Promise<{ readonly ctl: (...args: readonly string[]) => Promise<CtlResult>, readonly folder: string }> {
  const folder = await temporaryFolder()
  const { host } = await serveApi(createApi(cluster, options))
  return { ctl: async (...args) => await runCtlAt(host, args), folder }
}

export async function runCtlAt (host: string, args: readonly string[]): Promise<CtlResult> {
  const { code, stdout, stderr } = await runInProcess(runCtl, ['--host', host, ...args])
  return { code, out: stdout, error: stderr }
}
