/**
 * Reports identities that two machines use. The two cannot connect to each other, and gossip reaches only one of them.
 * So each asks the other members.
 */
import { within } from '../../async/signals.ts'
import { shuffled } from '../../collections/shuffle.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText } from '../../component.ts'
import { answerTimeout } from '../../rpc/rpc.ts'
import type { PeerContext } from '../components.ts'
import { MemberVersions } from './versions.ts'

type Components = Pick<PeerContext, 'self' | 'transport' | 'monitor' | 'rpc' | 'clock' | 'random' | 'log' | 'identity'>

/** Ms between two looks. */
export const doublesInterval = 60_000
/** Members that are asked each time. */
const asked = 2
const trouble = 'another machine uses the same identity: one configuration folder is a copy of the other'
const wayOut = 'Stop the peer on one of the two machines, and run `ipfs-cluster-service identity new` there'

export class Doubles {
  readonly #components: Components
  readonly #versions: MemberVersions
  /** Said already, and still so. */
  #told: ReadonlySet<string> = new Set()

  constructor (components: Components) {
    this.#components = components
    this.#versions = new MemberVersions(components)
  }

  async look (options: AbortOptions = {}): Promise<void> {
    const { self, monitor, log } = this.#components
    const doubled = [...monitor.doubled(), ...await this.#isDouble(options) ? [self] : []]
    for (const peer of doubled) {
      if (this.#told.has(peer.toString())) continue
      monitor.raise({ peer, name: 'identity', value: trouble })
      log.error(`${peer.equals(self) ? 'this peer' : peer.toString()}: ${trouble}. ${wayOut}`)
    }
    this.#told = new Set(doubled.map(String))
  }

  /** Whether a member hears a second peer with our identity. Go members do not tell. */
  async #isDouble (options: AbortOptions): Promise<boolean> {
    const { transport, rpc, clock, random, log, identity } = this.#components
    for (const peer of shuffled(transport.connectedPeers(), random).slice(0, asked)) {
      try {
        if (
          await this.#versions.isOurs(peer, options)
          && await within(
            clock,
            answerTimeout,
            options,
            async (limited) => await rpc.call(peer, 'PeerMonitor.IsDoubled', identity().instance ?? '', limited)
          )
        ) return true
      } catch (error) {
        options.signal?.throwIfAborted()
        this.#versions.forget(peer)
        log.debug('%s does not tell whether somebody else has our identity: %s', peer, errorText(error))
      }
    }
    return false
  }
}
