/**
 * Detects when two machines use the same peer identity. The two machines cannot detect each other directly, because
 * they cannot connect and pubsub messages reach only one of them. Each machine therefore asks other peers whether they
 * see its identity twice.
 */
import { shuffled } from '../../base/collections/shuffle.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { PeerContext } from '../components.ts'
import { MemberVersions } from './versions.ts'

type Components = Pick<PeerContext, 'self' | 'transport' | 'monitor' | 'rpc' | 'clock' | 'random' | 'log' | 'identity'>

/** Interval between checks, in ms. */
export const duplicateCheckInterval = 60_000
/** Number of peers queried per check. */
const sampleSize = 2
const problem = 'another machine uses the same identity, because a configuration folder was copied'
const remedy = 'Stop pinswarm on one of the two machines, and run `pinswarm service identity new` there'

export class DuplicateIdentityDetector {
  readonly #components: Components
  readonly #versions: MemberVersions
  /** Peer IDs that have already been reported as duplicates and are still in use on two machines. */
  #reported: ReadonlySet<string> = new Set()

  constructor (components: Components) {
    this.#components = components
    this.#versions = new MemberVersions(components)
  }

  async check (options: AbortOptions = {}): Promise<void> {
    const { self, monitor, log } = this.#components
    const doubled = [...monitor.doubled(), ...await this.#isDuplicated(options) ? [self] : []]
    for (const peer of doubled) {
      if (this.#reported.has(peer.toString())) continue
      monitor.raise({ peer, name: 'identity', value: problem })
      log.error(`${peer.equals(self) ? 'this peer' : peer.toString()}: ${problem}. ${remedy}`)
    }
    this.#reported = new Set(doubled.map(String))
  }

  /**
   * Returns true if another peer sees a second instance with this peer's identity. Go peers do not support the query.
   */
  async #isDuplicated (options: AbortOptions): Promise<boolean> {
    const { transport, random, log, identity } = this.#components
    for (const peer of shuffled(transport.connectedPeers(), random).slice(0, sampleSize)) {
      try {
        if (
          await this.#versions.isPinswarm(peer, options)
          && await timedCall(this.#components, peer, 'PeerMonitor.IsDoubled', identity().instance ?? '', options)
        ) return true
      } catch (error) {
        options.signal?.throwIfAborted()
        this.#versions.forget(peer)
        log.debug('duplicate identity query to %s failed: %s', peer, errorText(error))
      }
    }
    return false
  }
}
