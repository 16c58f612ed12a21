/** Types for a REST API server under test, and for starting more servers of its kind. */
import type { MockKuboProcess } from './mock-kubo-process.ts'

export interface Server {
  /** The server's kind and role as shown in the plot, such as `pinswarm` or `pinswarm, source`. */
  readonly label: string
  /** REST URL. */
  readonly base: string
  /** Undefined if the benchmark does not know the server's process. */
  readonly pid?: (() => number) | undefined
  /** Undefined if the benchmark may not start and stop the server. */
  readonly control?: Control | undefined
  /** Returns the server's log output. Only available if the benchmark started it. */
  readonly log?: (() => string) | undefined
  readonly close: () => Promise<void>
}

export interface Control {
  /** Starts the server. Returns the ms from spawn until it reports a live IPFS identity. */
  readonly start: () => Promise<number>
  /** Sends SIGTERM and resolves when the process has exited. */
  readonly stop: () => Promise<void>
  /** Returns the multiaddr at which other peers can reach the server. */
  readonly address: () => Promise<string>
  /** The server's mock kubo. Undefined with an embedded Helia. */
  readonly mock?: MockKuboProcess | undefined
}

export interface OpenOptions {
  /** The server's purpose, if it is not the round's main server. */
  readonly role?: string
  readonly secret?: string
  /** Address of a peer to join. */
  readonly join?: string
  /** Pinswarm only: use the embedded store instead of kubo. */
  readonly helia?: boolean
  /** Pinswarm only: start with this many pins, one delta each. */
  readonly unbatched?: number
  /** Pinswarm only: output folder for CPU profiles. One is written at each stop. */
  readonly profile?: string | undefined
}

/** A kind of server: each `open` starts a fresh one, unless it was given by URL. */
export interface ServerKind {
  readonly name: string
  /** True if the benchmark can start and stop the server, which some rows require. */
  readonly controlled: boolean
  readonly isPinswarm: boolean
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
