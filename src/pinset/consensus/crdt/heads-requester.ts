/**
 * Makes a Go peer announce its CRDT heads, from which a new peer can fetch the whole pinset. Go peers announce their
 * heads after each write, but otherwise only every 84 to 156 s. To avoid seeing an empty pinset for that long, the new
 * peer triggers a write: it asks a Go peer to add and remove a dummy pin.
 */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { within } from '../../../base/async/signals.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { TokenBucket } from '../../../base/async/token-bucket.ts'
import { shuffled } from '../../../base/collections/shuffle.ts'
import type { AbortOptions, Startable } from '../../../base/component.ts'
import { errorText, timeSince } from '../../../base/component.ts'
import { isOwnVersion } from '../../../base/version.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { pinWith } from '../../../model/pin/pin.ts'
import { responseTimeout } from '../../../network/rpc/rpc.ts'
import { timedCall } from '../../../network/rpc/timed-call.ts'
import type { ConsensusPeer } from '../consensus.ts'

/**
 * Minimum time in ms to wait for another peer to announce its heads before requesting them from a Go peer. Pinswarm
 * peers announce theirs after one second. The actual wait is random and up to twice as long, so that only the first of
 * many new peers sends a request.
 */
const minWait = 2_500
/** This peer stops asking for heads after this many peers have refused or timed out. */
const maxRefusals = 3
/**
 * Limits how often this peer asks Go peers for their heads: three times at once, then once every ten minutes. Each
 * request causes pinset writes, so an unstable connection must not trigger many.
 */
const rateLimit = { burst: 3, perSecond: 1 / 600 }
/**
 * Time in ms that a newly connected Go peer may need before its pubsub messages reach this peer. Go's gossipsub adds
 * new peers to its mesh only on a heartbeat, which occurs every 10 s by default.
 */
const heartbeat = 11_000
/** Interval in ms for checking whether an announcement has arrived. */
const pollInterval = 250
/** Milliseconds until the dummy pin expires, in case this peer stops before removing it. */
const lifetime = 60_000

/**
 * An identity CID of `{"pinswarm":"hello"}`. The block is inlined in the CID, so no IPFS node fetches it, and no user
 * has pinned it.
 */
const dummyCid = CID.parse('bafyqaefbnbygs3tto5qxe3lfnbswy3dp')
/**
 * Builds the dummy pin that is added and removed to make a Go peer announce its heads. It is a `meta-pin`, so that no
 * peer tries to pin it in IPFS. A Go peer can remove a meta pin only if the pin references a list of shards. This pin
 * references its own CID, which serves as an empty list.
 */
const dummyPin = (now: number): Pin => ({
  ...pinWith(dummyCid, {
    name: 'a newcomer asks for the pinset',
    replicationFactorMin: -1,
    replicationFactorMax: -1,
    expireAt: now + lifetime
  }),
  type: 'meta-pin',
  reference: dummyCid
})

interface Components extends ConsensusPeer {
  readonly isTrusted: (peer: PeerId) => boolean
  /** Returns when any peer last announced its heads, as Unix time in ms. */
  readonly heardAt: () => number
}

export class HeadsRequester implements Startable {
  readonly #components: Components
  readonly #bucket: TokenBucket
  #tasks = new TaskGroup()
  #unsubscribers: ReadonlyArray<() => void> = []
  #isAlone = true

  constructor (components: Components) {
    this.#components = components
    this.#bucket = new TokenBucket(rateLimit, () => components.clock.now())
  }

  async start (): Promise<void> {
    const { transport } = this.#components
    this.#tasks = new TaskGroup(this.#components)
    this.#unsubscribers = [
      transport.onConnect(() => {
        this.#listen()
      }),
      transport.onDisconnect(() => {
        if (transport.connectedPeers().length === 0) this.#isAlone = true
      })
    ]
    this.#listen()
  }

  async stop (): Promise<void> {
    for (const unsubscribe of this.#unsubscribers) unsubscribe()
    await this.#tasks.stop()
  }

  /**
   * Called whenever a peer may have connected. Starts a background task that asks a Go peer for its CRDT heads if no
   * peer announces any.
   */
  #listen (): void {
    this.#tasks.spawn('requesting the pinset', async (abort) => await this.#onConnected(abort))
  }

  /**
   * If this peer had no connections until now, waits briefly for another peer to announce its CRDT heads. If none does,
   * asks a Go peer to announce them.
   */
  async #onConnected (options: AbortOptions): Promise<void> {
    const { transport, heardAt, clock, random } = this.#components
    if (!this.#isAlone || transport.connectedPeers().length === 0) return
    this.#isAlone = false
    const since = clock.now()
    await clock.sleep(minWait * (1 + random()), options)
    const isQuiet = (): boolean => heardAt() < since
    if (isQuiet() && this.#bucket.take(1)) await this.#prompt(isQuiet, options)
  }

  async #prompt (isQuiet: () => boolean, options: AbortOptions): Promise<void> {
    const { transport, isTrusted, random, log } = this.#components
    // Ask only trusted peers to announce their heads, because heads from untrusted peers are ignored.
    const candidates = shuffled(transport.connectedPeers().filter(isTrusted), random)
    let refusals = 0
    for (const peer of candidates) {
      if (refusals === maxRefusals || !isQuiet()) return
      try {
        if (await this.#makeWrite(peer, isQuiet, options)) return
      } catch (error) {
        options.signal?.throwIfAborted()
        log.debug('failed to prompt %s to announce its heads: %s', peer, errorText(error))
        refusals++
      }
    }
  }

  /**
   * Asks a Go peer to add and remove a dummy pin, which makes it announce its heads. Returns false without asking if
   * the peer runs pinswarm, because such peers announce their heads on connect.
   */
  async #makeWrite (peer: PeerId, isQuiet: () => boolean, options: AbortOptions): Promise<boolean> {
    const { rpc, clock, log } = this.#components
    const pin = dummyPin(clock.now())
    const isGo = await within(clock, responseTimeout, options, async (limited) => {
      if (isOwnVersion(await rpc.call(peer, 'Cluster.Version', {}, limited))) return false
      // This status call returns only after the Go peer has loaded its pinset. Wait for that, because the Go source
      // suggests that an earlier write would make the peer panic.
      const { status } = await rpc.call(peer, 'PinTracker.Status', dummyCid, limited)
      if (status === 'cluster_error') throw new Error('the peer has not loaded its pinset yet')
      log.info('no peer has announced the pinset, requesting it from %s', peer)
      await rpc.call(peer, 'Consensus.LogPin', pin, limited)
      return true
    })
    if (!isGo) return false
    // Wait before removing the dummy pin. The wait ends when the Go peer's heads arrive, or when its messages are sure
    // to reach this peer. If the first announcement was lost, the removal then triggers a second one that does arrive.
    const since = clock.now()
    while (isQuiet() && timeSince(clock, since) < heartbeat) await clock.sleep(pollInterval, options)
    await timedCall(this.#components, peer, 'Consensus.LogUnpin', pin, options)
    return true
  }
}
