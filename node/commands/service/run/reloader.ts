/** Reloads the configuration of a running peer, on request or when `service.json` changes. */
import type { PeerId } from '@libp2p/interface'
import { TaskGroup } from '../../../../src/base/async/task-group.ts'
import type { AbortOptions, Logger, Startable } from '../../../../src/base/component.ts'
import type { Config, Environment } from '../../../../src/config/config.ts'
import type { Loaded } from '../../../folder/folder.ts'
import type { NodePeer } from '../../../node-peer.ts'
import { fileVersion } from '../../../system/files.ts'

export interface ReloaderComponents {
  readonly peer: Pick<NodePeer, 'config' | 'reconfigure'>
  /** The file to watch. */
  readonly path: string
  readonly load: (options: AbortOptions) => Promise<Pick<Loaded, 'config'>>
  readonly environment: Environment
  readonly log: Logger
}

/**
 * Polling interval, in ms. A changed file is read once two consecutive polls see the same version, to avoid reading a
 * partial write.
 */
const pollInterval = 2000
const variable = 'CLUSTER_CRDT_TRUSTEDPEERS'

type TrustedPeers = Config['consensus']['crdt']['trustedPeers']

function without (peers: readonly PeerId[], others: readonly PeerId[]): readonly string[] {
  const names = new Set(others.map(String))
  return peers.map(String).filter((peer) => !names.has(peer))
}

/** Maximum number of peers listed in one log line. */
const maxNamed = 10
const namesOf = (peers: readonly string[]): string =>
  `${peers.slice(0, maxNamed).join(', ')}${peers.length > maxNamed ? ` and ${peers.length - maxNamed} others` : ''}`

/** Describes which peers were added to and removed from the trusted set. */
function trustText (before: TrustedPeers, now: TrustedPeers): string {
  if (now === '*') return 'all peers are now trusted'
  if (before === '*') return `now trusted: only ${now.length === 0 ? 'this peer' : namesOf(now.map(String))}`
  const parts = ([['now trusted', without(now, before)], ['no longer trusted', without(before, now)]] as const)
    .filter(([, peers]) => peers.length > 0)
  return parts.length === 0
    ? 'the set of trusted peers is unchanged'
    : parts.map(([what, peers]) => `${what}: ${namesOf(peers)}`).join('; ')
}

export class Reloader implements Startable {
  readonly #components: ReloaderComponents
  readonly #tasks: TaskGroup
  /** The version of the configuration file at the last reload (`#read`) and at the last poll (`#seen`). */
  #read: string
  #seen: string
  #queue = Promise.resolve()

  /** `version` is the `fileVersion` of the file from which the running configuration was read. */
  constructor (components: ReloaderComponents, version: string) {
    this.#components = components
    this.#tasks = new TaskGroup(components, 'warn')
    this.#read = version
    this.#seen = version
  }

  async start (): Promise<void> {
    this.#tasks.repeat(`reading ${this.#components.path}`, pollInterval, async () => await this.#poll())
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
    await this.#queue
  }

  /** Reloads the configuration. An invalid configuration is logged and ignored. Never rejects. */
  async reload (): Promise<void> {
    this.#queue = this.#queue.then(async () => {
      if (!this.#tasks.signal.aborted) await this.#reload()
    })
    await this.#queue
  }

  async #poll (): Promise<void> {
    const before = this.#seen
    this.#seen = await fileVersion(this.#components.path)
    if (this.#seen === before && this.#seen !== this.#read) await this.reload()
  }

  async #reload (): Promise<void> {
    const { peer, path, load, environment, log } = this.#components
    const before = peer.config.consensus.crdt.trustedPeers
    const { signal } = this.#tasks
    try {
      this.#read = await fileVersion(path)
      const { taken, waiting } = peer.reconfigure((await load({ signal })).config)
      for (const key of taken) {
        log.info(
          key === 'consensus.crdt.trusted_peers'
            ? `${key}: ${trustText(before, peer.config.consensus.crdt.trustedPeers)}`
            : `${key}: applied the new value`
        )
      }
      if (waiting.length > 0) log.warn(`these changes require a restart: ${waiting.join(', ')}`)
      if (taken.length + waiting.length === 0) log.info('reloaded the configuration: no changes')
      if (environment[variable] !== undefined) {
        log.info(`${variable} is set and overrides consensus.crdt.trusted_peers in the file`)
      }
    } catch (error) {
      if (!signal.aborted) {
        log.error('failed to reload the configuration, keeping the current one:', error)
      }
    }
  }
}
