/** A server from one start to the next stop. */
import type { Helia } from '@helia/interface'
import { type Api, createLocalApi } from '../src/api/api.ts'
import { backupRoutes } from '../src/api/routes/backup.ts'
import { inventoryRoutes } from '../src/api/routes/inventory.ts'
import { nameRoutes } from '../src/api/routes/names.ts'
import { TaskGroup } from '../src/base/async/task-group.ts'
import type { AbortOptions, Logger, Startable } from '../src/base/component.ts'
import type { Peer } from '../src/cluster/peer.ts'
import type { RunOptions } from './assembly/run-options.ts'
import { type RunningPeer, runPeer } from './compose.ts'
import { peerIdOf } from './folder/setup.ts'
import { LazyHelia } from './ipfs/lazy-helia.ts'
import { joinThrough } from './transport/join-through.ts'
import { keepingSockets } from './transport/lasting-listener.ts'

export interface ServerRunOptions extends RunOptions {
  readonly log: Logger
  readonly trustBootstrap: boolean
  readonly onStarted: (peer: Peer) => void
}

export class ServerRun implements Startable {
  /** Set once the server has started. */
  running: RunningPeer | undefined
  readonly #options: ServerRunOptions
  readonly #tasks = new TaskGroup()
  readonly #helia = new LazyHelia()
  #api: Api | undefined

  constructor (options: ServerRunOptions) {
    this.#options = options
  }

  /** The API for callers in this process. It is created on first use. */
  get api (): Api {
    if (this.running === undefined || this.#tasks.signal.aborted) throw new Error('the peer has stopped')
    const { peer, peer: { replication }, localRoutes } = this.running
    return this.#api ??= createLocalApi(peer, {
      routes: [
        ...nameRoutes,
        ...backupRoutes,
        ...localRoutes,
        ...replication === undefined ? [] : inventoryRoutes(replication.inventory)
      ]
    })
  }

  async helia (): Promise<Helia> {
    if (this.running === undefined || this.#tasks.signal.aborted) {
      throw new Error('the peer is not running. Call start() first')
    }
    return await this.#helia.get(this.running.embedded)
  }

  async start (options?: AbortOptions): Promise<void> {
    await this.#tasks.track(keepingSockets(async () => {
      const { peer } = this.running = await runPeer(this.#options, options)
      // Join the bootstrap peers here only if the consensus is CRDT. The Raft component joins them itself, because it
      // must first decide what to do with its existing log.
      if (peer.consensus.name === 'crdt') void this.#tasks.track(this.#join(peer))
      this.#options.onStarted(peer)
    }))
  }

  async stop (): Promise<void> {
    await keepingSockets(async () => {
      this.#tasks.abort()
      this.#api?.close()
      // Ignore a startup error, because the caller of `start` has already received it.
      await this.#tasks.idle()
      try {
        await this.#helia.stop()
      } finally {
        await this.running?.stop()
      }
    })
  }

  async #join (peer: Peer): Promise<void> {
    const { joinThrough: addresses, trustBootstrap, config, log } = this.#options
    // A restored payer starts from an owner's address. If it trusted that owner, the owner could pin to pay itself.
    const isPayer = config().rewards?.payer === peer.peerId.toString()
    await Promise.all(addresses.map(async (address) => {
      const id = peerIdOf(address)
      if (trustBootstrap && !isPayer && id !== undefined) peer.consensus.trust.trust(id)
      await joinThrough(peer, address, log, this.#tasks.signal)
    }))
  }
}
