/** Applies changes of the configuration to a running peer, on request and when `service.json` has changed. */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions, Logger, Startable } from '../../../src/component.ts'
import { every, systemClock } from '../../../src/component.ts'
import type { Config, Environment } from '../../../src/config/config.ts'
import type { Loaded } from '../../folder/folder.ts'
import type { NodePeer } from '../../peer.ts'
import { fileVersion } from '../../system/files.ts'

export interface ReloaderComponents {
  readonly peer: Pick<NodePeer, 'config' | 'reconfigure'>
  /** The file whose changes are noticed. */
  readonly path: string
  readonly load: (options: AbortOptions) => Promise<Pick<Loaded, 'config'>>
  readonly environment: Environment
  readonly log: Logger
}

/**
 * Ms between two looks at the file. It is read once two looks find it unchanged, since the writer has then finished.
 */
const lookInterval = 2000
const variable = 'CLUSTER_CRDT_TRUSTEDPEERS'

type TrustedPeers = Config['consensus']['crdt']['trustedPeers']

function without (peers: readonly PeerId[], others: readonly PeerId[]): readonly string[] {
  const names = new Set(others.map(String))
  return peers.map(String).filter((peer) => !names.has(peer))
}

/** Peers that a line of the log names. */
const maxNamed = 10
const namesOf = (peers: readonly string[]): string =>
  `${peers.slice(0, maxNamed).join(', ')}${peers.length > maxNamed ? ` and ${peers.length - maxNamed} others` : ''}`

/** Who is trusted now that was not before, and the other way round. */
function trustText (before: TrustedPeers, now: TrustedPeers): string {
  if (now === '*') return 'everybody is trusted now'
  if (before === '*') return `trusted now: only ${now.length === 0 ? 'this peer' : namesOf(now.map(String))}`
  const parts = ([['trusted now', without(now, before)], ['not trusted any more', without(before, now)]] as const)
    .filter(([, peers]) => peers.length > 0)
  return parts.length === 0
    ? 'the same peers as before'
    : parts.map(([what, peers]) => `${what}: ${namesOf(peers)}`).join('; ')
}

export class Reloader implements Startable {
  readonly #components: ReloaderComponents
  readonly #abort = new AbortController()
  /** Of the file that was read last, and of the one that was seen last. */
  #read: string
  #seen: string
  #looking = Promise.resolve()
  #turn = Promise.resolve()

  /** `version`: that of the file (`fileVersion`) when the configuration was read that the peer runs with. */
  constructor (components: ReloaderComponents, version: string) {
    this.#components = components
    this.#read = version
    this.#seen = version
  }

  async start (): Promise<void> {
    const onError = (error: unknown): void => {
      this.#components.log.warn(`${this.#components.path}:`, error)
    }
    this.#looking = every(systemClock, lookInterval, async () => {
      await this.#look()
    }, { signal: this.#abort.signal, onError })
  }

  async stop (): Promise<void> {
    this.#abort.abort()
    await this.#looking
    await this.#turn
  }

  /** Reads the configuration again. One that is wrong changes nothing. Never rejects. */
  async reload (): Promise<void> {
    this.#turn = this.#turn.then(async () => {
      if (!this.#abort.signal.aborted) await this.#reload()
    })
    await this.#turn
  }

  async #look (): Promise<void> {
    const before = this.#seen
    this.#seen = await fileVersion(this.#components.path)
    if (this.#seen === before && this.#seen !== this.#read) await this.reload()
  }

  async #reload (): Promise<void> {
    const { peer, path, load, environment, log } = this.#components
    const before = peer.config.consensus.crdt.trustedPeers
    const { signal } = this.#abort
    try {
      this.#read = await fileVersion(path)
      const { taken, waiting } = peer.reconfigure((await load({ signal })).config)
      for (const key of taken) {
        log.info(
          key === 'consensus.crdt.trusted_peers'
            ? `${key}: ${trustText(before, peer.config.consensus.crdt.trustedPeers)}`
            : `${key}: taken over`
        )
      }
      if (waiting.length > 0) log.warn(`changed, and counts from the next start on: ${waiting.join(', ')}`)
      if (taken.length + waiting.length === 0) log.info('the configuration was read again: nothing of it has changed')
      if (environment[variable] !== undefined) {
        log.info(`${variable} is set: consensus.crdt.trusted_peers in the file does not count`)
      }
    } catch (error) {
      if (!signal.aborted) {
        log.error('the configuration was read again and is wrong, everything stays as it was:', error)
      }
    }
  }
}
