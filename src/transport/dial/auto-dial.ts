/** Connects to members that publish something. So tabs on one relay find each other, and go on without the relay. */
import type { PeerId } from '@libp2p/interface'
import { Backoff } from '../../async/backoff.ts'
import type { AbortOptions, Clock, Logger } from '../../component.ts'
import { errorText } from '../../component.ts'

export interface SeekerComponents {
  readonly self: PeerId
  readonly connectedPeers: () => readonly PeerId[]
  readonly connect: (peer: PeerId, options: AbortOptions) => Promise<unknown>
  readonly clock: Clock
  readonly log: Logger
}

/** Of two peers that hear of each other one dials first, and the other one after this time, in ms. */
const courtesy = 3_000
/** Pause before somebody is tried again, doubled each time. In ms. */
const firstPause = 15_000
const longestPause = 600_000
/** Peers that are dialled at once. */
const maxAtOnce = 2

export class Seeker {
  readonly #components: SeekerComponents
  readonly #enough: number
  readonly #abort = new AbortController()
  readonly #backoff: Backoff
  readonly #seeking = new Map<string, Promise<void>>()

  /** `enough`: connections with which nobody more is sought. */
  constructor (components: SeekerComponents, enough: number) {
    this.#components = components
    this.#enough = enough
    this.#backoff = new Backoff(components.clock, firstPause, longestPause)
  }

  /** The peer is a member: it published something. */
  heard (peer: PeerId): void {
    const name = peer.toString()
    const { self, connectedPeers } = this.#components
    if (
      this.#abort.signal.aborted || this.#seeking.has(name) || this.#seeking.size >= maxAtOnce || peer.equals(self)
      || this.#backoff.isWaiting(name)
    ) return
    const near = connectedPeers()
    if (near.length >= this.#enough || near.some((other) => other.equals(peer))) return
    this.#seeking.set(
      name,
      this.#seek(peer, name).finally(() => {
        this.#seeking.delete(name)
      })
    )
  }

  /** The network is another one: everybody may be tried at once. */
  forgetPauses (): void {
    this.#backoff.clear()
  }

  async stop (): Promise<void> {
    this.#abort.abort(new Error('the transport stops'))
    await Promise.all(this.#seeking.values())
  }

  async #seek (peer: PeerId, name: string): Promise<void> {
    const { self, connectedPeers, connect, clock, log } = this.#components
    const { signal } = this.#abort
    try {
      if (self.toString() > name) await clock.sleep(courtesy, { signal })
      if (connectedPeers().some((other) => other.equals(peer))) return
      await connect(peer, { signal })
      this.#backoff.succeeded(name)
    } catch (error) {
      this.#backoff.failed(name)
      log.debug('could not reach %s, who is a member: %s', peer, errorText(error))
    }
  }
}
