/** A server of the fault table: the real Node.js composition in this process, with the commands of its operator. */
import { join } from 'node:path'
import { runService } from '../../../node/commands/service/program.ts'
import { folderAt } from '../../../node/folder/folder.ts'
import { readLocalToken } from '../../../node/folder/local-tokens.ts'
import type { NodePeer } from '../../../node/node-peer.ts'
import { createLogger } from '../../../node/observations/logger.ts'
import { createNodePeer } from '../../../node/peer.ts'
import { ClusterClient } from '../../../src/api/client.ts'
import { errorText } from '../../../src/base/component.ts'
import { freePort } from '../../ports.ts'
import { runInProcess, type RunResult } from '../commands/run-in-process.ts'
import { runPinswarm } from '../commands/run-pinswarm.ts'
import { anyPort, apiPorts, restUrl } from '../stored/content.ts'

/** Short intervals, so that alerts and retries take seconds. Every listener is on loopback. */
const settings = {
  ...apiPorts,
  CLUSTER_GATEWAY_LISTENMULTIADDRESS: anyPort,
  CLUSTER_MDNSINTERVAL: '0s',
  CLUSTER_MONITORPINGINTERVAL: '500ms',
  CLUSTER_PUBSUBMON_CHECKINTERVAL: '500ms',
  CLUSTER_DISK_METRICTTL: '4s',
  CLUSTER_TAGS_METRICTTL: '4s',
  CLUSTER_PINRECOVERINTERVAL: '2s',
  CLUSTER_REPLICATION_GRACEPERIOD: '12s',
  CLUSTER_HELIA_PINTIMEOUT: '2s'
}

export class Server {
  readonly folder: string
  readonly port: number
  readonly environment: Record<string, string>
  /** All that the operator has seen: warnings, alerts, failed starts and the output of commands. */
  messages = ''
  #peer: NodePeer | undefined
  #adminToken = ''

  private constructor (folder: string, port: number, name: string) {
    this.folder = folder
    this.port = port
    this.environment = {
      ...settings,
      IPFS_CLUSTER_PATH: folder,
      CLUSTER_PEERNAME: name,
      CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}`
    }
  }

  static async at (root: string, name: string): Promise<Server> {
    return new Server(join(root, name), await freePort(), name)
  }

  get isRunning (): boolean {
    return this.#peer !== undefined
  }

  get peer (): NodePeer {
    if (this.#peer === undefined) throw new Error(`the server in ${this.folder} is not running`)
    return this.#peer
  }

  get client (): ClusterClient {
    return this.clientWith({ token: this.#adminToken })
  }

  clientWith (credentials: { token: string } | { user: string, password: string }): ClusterClient {
    return new ClusterClient({ url: restUrl(this.peer), credentials })
  }

  /** Resolves when the server runs. It may lack its store, or a Raft leader. */
  async start (bootstrap: Server[] = []): Promise<void> {
    if (this.isRunning) return
    const logger = createLogger({ levels: 'warn', write: (line) => void (this.messages += line) })
    const { folder, environment } = this
    try {
      const addresses = bootstrap.flatMap(({ peer }) => peer.addresses().slice(0, 1))
      const peer = await createNodePeer({ folder, environment, logger, bootstrap: addresses })
      await peer.start()
      this.#peer = peer
      void peer.ended.then(async () => await this.stop(peer))
      this.#adminToken = await readLocalToken(folderAt(folder), 'admin') ?? ''
    } catch (error) {
      this.messages += `${errorText(error)}\n`
      throw error
    }
  }

  /** Like the daemon, only logs a failure. */
  async stop (peer = this.#peer): Promise<void> {
    await peer?.stop().catch((error: unknown) => void (this.messages += `${errorText(error)}\n`))
    if (this.#peer === peer) this.#peer = undefined
  }

  /** Runs a command line of `pinswarm`. With `columns`, its output is formatted for a terminal of that width. */
  async run (line: string, columns?: number): Promise<RunResult> {
    const [args, options] = [line.split(' '), { env: this.environment, ...columns !== undefined && { columns } }]
    const result = await (args[0] === 'service'
      ? runInProcess(runService, args.slice(1), options)
      : runInProcess(runPinswarm, args, options))
    this.messages += result.stdout + result.stderr
    return result
  }

  /** Like `run`, but rejects unless the command succeeds. Returns its output. */
  async must (line: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(line)
    if (code !== 0) throw new Error(`"${line}" exited with ${code}: ${stdout}${stderr}`)
    return stdout.trim()
  }
}
