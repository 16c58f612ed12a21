/**
 * Finds out whether the cluster accepts this peer's changes to the pinset. Other peers ignore the changes of an
 * untrusted peer. If they trust that peer later, its earlier changes take effect too, including its removals.
 */
import { CID } from 'multiformats/cid'
import { within } from '../../base/async/signals.ts'
import { type AbortOptions, monotonicTime } from '../../base/component.ts'
import { PinRefusedError } from '../../base/errors.ts'
import type { Store } from '../../base/store/store.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'
import { onlinePeers } from './peer-profile.ts'

type Components = Pick<PeerContext, 'self' | 'transport' | 'consensus' | 'monitor' | 'rpc' | 'clock' | 'log'> & {
  readonly store?: Store | undefined
}

/** Whether the trusted peers accept this peer's changes. `unknown` means that none of them has responded. */
type Verdict = 'accepted' | 'refused' | 'unknown'

/** The CID of the empty block, used in test requests because any peer can report its status cheaply. */
const emptyCid = CID.parse('bafkqaaa')
const timeout = 5000
/** How long a verdict is cached, in ms. A refusal is not cached, so that a peer can write as soon as it is trusted. */
const lifetime = 60_000
/** A marker key in the store. It exists while this peer has made changes that are not known to be accepted. */
const key = '/unconfirmed-changes'
const remedy = (self: string): string => `Add ${self} to consensus.crdt.trusted_peers on the servers`

export class Acceptance {
  readonly #components: Components
  #last: { readonly verdict: Promise<Verdict>, readonly at: number, readonly asked: string } | undefined
  #hasUnconfirmed: boolean | undefined
  /** The verdict of the last check to which a trusted peer responded. */
  known: Verdict = 'unknown'
  /** The alert message. It is set while no trusted peer accepts the changes that this peer made while offline. */
  problem: string | undefined

  constructor (components: Components) {
    this.#components = components
  }

  /**
   * Checks whether the cluster accepts this peer's changes.
   *
   * A peer can be missing from its own list of trusted peers and still be trusted by the others, because `init --peers`
   * and `join` put only other peers on that list. If this peer is missing, it finds out by sending a test request to
   * the peers on the list. The verdict is `refused` only if every peer that responds denies the request.
   */
  async check (): Promise<Verdict> {
    const { self, transport, monitor, consensus: { trust }, rpc, clock } = this.#components
    if (trust.includesSelf?.() !== false) return 'accepted'
    if (trust.policy?.isMember(self) === false) return 'refused'
    const reachable = [...transport.connectedPeers(), ...onlinePeers(monitor)]
    const listed = new Map(
      reachable.filter((peer) => !peer.equals(self) && trust.isTrusted(peer)).map((peer) => [peer.toString(), peer])
    )
    const [at, asked] = [monotonicTime(clock), [...listed.keys()].sort().join()]
    if (this.#last?.asked !== asked || at - this.#last.at >= lifetime) {
      const requests = Array.from(
        listed.values(),
        async (peer) =>
          await within(clock, timeout, {}, async (abort) => await rpc.call(peer, 'PinTracker.Status', emptyCid, abort))
      )
      const verdict = Promise.any(requests).then(
        (): Verdict => 'accepted',
        (error: unknown) => (error as AggregateError).errors.some(isAuthorizationError) ? 'refused' : 'unknown'
      )
      this.#last = { verdict, at, asked }
    }
    const verdict = await this.#last.verdict
    if (verdict === 'refused') this.#last = undefined
    if (verdict !== 'unknown') this.known = verdict
    return verdict
  }

  /** Must be called before each change of the pinset. Rejects if nobody trusts this peer. */
  async require ({ signal }: AbortOptions = {}): Promise<void> {
    const { self, store, consensus } = this.#components
    consensus.trust.policy?.requireMember()
    const verdict = await this.check()
    if (verdict === 'refused') {
      throw new PinRefusedError(
        `no trusted machine accepts changes from this one. Make the change on a trusted machine. Or: ${
          remedy(self.toString())
        }`,
        { errorCode: 'untrusted_peer' }
      )
    }
    if (verdict === 'accepted' || this.#hasUnconfirmed === true) return
    await store?.batch([{ type: 'put', key, value: new Uint8Array(0) }], { signal })
    this.#hasUnconfirmed = true
  }

  /** Raises an alert if the changes that this peer made offline turn out to be ignored. Must be called periodically. */
  async review (): Promise<void> {
    const { self, store, monitor, consensus, log } = this.#components
    // Do not raise this alert if the member list makes this peer read-only, because adding the peer to `trusted_peers`
    // would not help. Such a peer gets the alert `diverged` instead.
    if (consensus.trust.policy?.isMember(self) === false) return void (this.problem = undefined)
    const isStored = this.#hasUnconfirmed === undefined && await store?.has(key) === true
    if (!(this.#hasUnconfirmed ??= isStored)) return
    const verdict = await this.check()
    if (verdict === 'accepted') {
      await store?.batch([{ type: 'del', key }])
      this.#hasUnconfirmed = false
      this.problem = undefined
    } else if (verdict === 'refused' && this.problem === undefined) {
      const value = this.problem = `No trusted machine takes the changes that this one made while it was offline. ${
        remedy(self.toString())
      } to apply them, including any removals`
      log.warn(value)
      monitor.raise({ peer: self, name: 'untrusted', value })
    }
  }
}
