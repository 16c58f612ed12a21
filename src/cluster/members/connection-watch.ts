/** Tracks whether this peer reaches its cluster. */
import type { PeerId } from '@libp2p/interface'
import { startTimer } from '../../base/async/signals.ts'
import type { Startable } from '../../base/component.ts'
import type { PeerContext } from '../components.ts'
import type { ConnectionState } from '../types.ts'

/**
 * The time in ms after which a connection counts even if the remote peer has not identified itself. A new connection
 * alone proves nothing, because a peer that refuses this one closes the connection only after the handshake.
 */
const settlingTime = 5000

export class ConnectionWatch implements Startable {
  readonly #context: Pick<PeerContext, 'transport' | 'consensus' | 'clock'>
  readonly #onChange: (state: ConnectionState) => void
  /** The IDs of the connected peers that have accepted their connection. */
  readonly #accepted = new Set<string>()
  /** Maps the ID of each peer that connected within `settlingTime` to the function that cancels its timer. */
  readonly #settling = new Map<string, () => void>()
  readonly #undo: Array<(() => void) | undefined> = []
  #state: ConnectionState = 'connecting'
  #hasDialed = false

  constructor (
    context: Pick<PeerContext, 'transport' | 'consensus' | 'clock'>,
    onChange: (state: ConnectionState) => void
  ) {
    this.#context = context
    this.#onChange = onChange
  }

  get state (): ConnectionState {
    return this.#state
  }

  async start (): Promise<void> {
    const { transport, consensus } = this.#context
    this.#undo.push(
      transport.onConnect((peer) => this.#connected(peer)),
      transport.onIdentify?.((peer) => this.#accept(peer)),
      transport.onDisconnect((peer) => {
        this.#accepted.delete(peer.toString())
        this.#endSettling(peer)
        this.#update()
      }),
      consensus.trust.policy?.onChange?.(() => this.#update())
    )
    for (const peer of transport.connectedPeers()) this.#connected(peer)
  }

  async stop (): Promise<void> {
    for (const undo of [...this.#undo.splice(0), ...this.#settling.values()]) undo?.()
  }

  /** Called when the first attempt to dial the known peers has ended. */
  dialed (): void {
    this.#hasDialed = true
    this.#update()
  }

  #connected (peer: PeerId): void {
    const { transport, clock } = this.#context
    if (transport.onIdentify === undefined) return this.#accept(peer)
    this.#endSettling(peer)
    this.#settling.set(
      peer.toString(),
      startTimer(clock, settlingTime, () => {
        this.#endSettling(peer)
        this.#accept(peer)
      })
    )
  }

  #endSettling (peer: PeerId): void {
    this.#settling.get(peer.toString())?.()
    this.#settling.delete(peer.toString())
  }

  #accept (peer: PeerId): void {
    const id = peer.toString()
    if (this.#context.transport.connectedPeers().some((other) => other.toString() === id)) this.#accepted.add(id)
    this.#update()
  }

  #update (): void {
    const state = this.#current()
    if (state !== this.#state) this.#onChange(this.#state = state)
  }

  #current (): ConnectionState {
    const isRefused = this.#context.consensus.trust.policy?.refusesSelf === true
    if (!isRefused && this.#accepted.size > 0) return 'connected'
    // At the start, wait even if the stored list refuses this peer, because a newer list may admit it again.
    if (this.#state === 'connecting' && (!this.#hasDialed || this.#settling.size > 0)) return 'connecting'
    return isRefused ? 'revoked' : 'offline'
  }
}
