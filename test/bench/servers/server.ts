/** Types for a REST API server under test, and for starting more servers of its kind. */
import type { MockKuboProcess } from '../../kubo/mock-process.ts'

export interface Server {
  /** The server's kind and role as shown in the plot, such as `pinswarm` or `pinswarm, source`. */
  readonly label: string
  /** REST URL. */
  readonly base: string
  /** Returns the server's process ID. Undefined if the benchmark does not know the process. */
  readonly pid?: (() => number) | undefined
  /** Starts and stops the server. Undefined if the benchmark does not control the server. */
  readonly control?: Control | undefined
  /** Returns the server's log output. Only available if the benchmark started it. */
  readonly log?: (() => string) | undefined
  readonly close: () => Promise<void>
}

export interface Control {
  /**
   * Starts the server. Returns the time in ms from spawning the process until it reports the identity of its IPFS node.
   */
  readonly start: () => Promise<number>
  /** Sends SIGTERM and resolves when the process has exited. */
  readonly stop: () => Promise<void>
  /** Returns the multiaddr at which other peers can reach the server. */
  readonly address: () => Promise<string>
  /** The server's mock kubo. Undefined with an embedded Helia. */
  readonly mock?: MockKuboProcess | undefined
}

export interface OpenOptions {
  /** Describes what the server is used for. Omitted for the main server of a benchmark round. */
  readonly role?: string
  readonly secret?: string
  /** Address of a peer to join. */
  readonly join?: string
  /** Pinswarm only: use the embedded store instead of kubo. */
  readonly helia?: boolean
  /** Number of pins to prefill the store with, using one CRDT delta per pin. Applies only to pinswarm. */
  readonly unbatched?: number
  /** Number of pins to load with `state import` before the start. The mock kubo has them too. */
  readonly imported?: number
  /** Pinswarm only: output folder for CPU profiles. One is written at each stop. */
  readonly profile?: string | undefined
}

/**
 * A kind of server, such as pinswarm or Go. Each call to `open` starts a new server, except for servers given with
 * `--url`, which are already running.
 */
export interface ServerKind {
  readonly name: string
  /** True if the benchmark can start and stop the server. Some measurements require this. */
  readonly controlled: boolean
  readonly isPinswarm: boolean
  /** Pinswarm only: the path of the daemon program. Undefined for the default. */
  readonly program?: string | undefined
  readonly open: (opening?: OpenOptions) => Promise<Server>
}

/** Runs `body` with the server, and always closes the server afterwards. */
export async function withServer<T> (opened: Promise<Server>, body: (server: Server) => Promise<T>): Promise<T> {
  const server = await opened
  try {
    return await body(server)
  } catch (error) {
    const log = server.log?.() ?? ''
    if (log !== '') process.stderr.write(`${server.label} wrote:\n${log.slice(-4000)}\n`)
    throw error
  } finally {
    await server.close()
  }
}
