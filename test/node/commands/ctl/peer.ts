/** Runs `ipfs-cluster-ctl` in this process against an in-memory peer. */
import { runCtl } from '../../../../node/commands/ctl/program.ts'
import { createHttpServer } from '../../../../node/http/server.ts'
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
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-ctl-'))
  const server = createHttpServer(
    { api: createApi(cluster, options), logger: silentLogger },
    { listen: ['/ip4/127.0.0.1/tcp/0'], accessLog: () => {}, stopTimeout: 100 }
  )
  await server.start()
  onTestFinished(async () => {
    await server.stop()
    await rm(folder, { recursive: true, force: true })
  })
  const ctl = async (...args: readonly string[]): Promise<CtlResult> => {
    let [out, error] = ['', '']
    const code = await runCtl(['--host', server.addresses()[0] ?? '', ...args], {
      environment: {},
      out: (text) => {
        out += text
      },
      write: async (bytes) => {
        out += Buffer.from(bytes).toString()
      },
      err: (text) => {
        error += text
      },
      onSignal: () => () => {},
      exitNow: (exit) => {
        throw new Error(`exit ${exit}`)
      }
    })
    return { code, out, error }
  }
  return { ctl, folder }
}
