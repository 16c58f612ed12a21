/**
 * Prompts Go peers to announce their heads. A Go peer announces its heads on each write, and without writes only every
 * 84 to 156 s. A new peer connected only to Go peers would see an empty pinset for that long, so it asks a Go peer to
 * add and remove a dummy pin. The heads announced for that write lead to the whole DAG.
 */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { within } from '../../async/signals.ts'
import { TokenBucket } from '../../async/token-bucket.ts'
import { shuffled } from '../../collections/shuffle.ts'
import type { AbortOptions, Startable } from '../../component.ts'
import { errorText, timeSince } from '../../component.ts'
import type { Pin } from '../../pin/pin.ts'
import { pinWith } from '../../pin/pin.ts'
import { responseTimeout } from '../../rpc/rpc.ts'
import { timedCall } from '../../rpc/timed-call.ts'
import { isOwnVersion } from '../../version.ts'
import type { ConsensusPeer } from '../consensus.ts'

/**
 * Minimum time in ms to wait for an announcement before prompting a Go peer. The actual wait is random, up to twice as
 * long, so that only the first of many new peers sends a request. Pinswarm peers announce their heads to a new peer
 * after one second.
 */
const minWait = 2_500
/** Number of peers that may refuse or time out before this peer gives up. */
const maxRefusals = 3
/**
 * Rate limit for prompts: a burst of three, then one every ten minutes, so that a flapping connection causes few
 * writes.
 */
const rateLimit = { burst: 3, perSecond: 1 / 600 }
/**
 * Milliseconds after which a Go peer's gossipsub has certainly added this peer to its mesh. That happens on its
 * heartbeat, every 10 s by default. Messages published earlier may not reach this peer.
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
 * Builds the dummy pin as a meta pin, which trackers ignore. Go can only remove a meta pin that references a cluster
 * DAG, so this one references itself, as a DAG without shards.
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
  readonly #tasks = new Set<Promise<void>>()
  #stopped = new AbortController()
  #unsubscribers: ReadonlyArray<() => void> = []
  #isAlone = true

  constructor (components: Components) {
    this.#components = components
    this.#bucket = new TokenBucket(rateLimit, () => components.clock.now())
  }

  async start (): Promise<void> {
    const { transport } = this.#components
    this.#stopped = new AbortController()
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
    this.#stopped.abort(new Error('stopped'))
    await Promise.all(this.#tasks)
  }

  /** Checks in the background whether a Go peer must be prompted. Called whenever a peer may have connected. */
  #listen (): void {
    const { signal } = this.#stopped
    const task = this.#onConnected({ signal }).catch((error: unknown) => {
      if (!signal.aborted) this.#components.log.error('failed to request the pinset: %s', errorText(error))
    }).finally(() => this.#tasks.delete(task))
    this.#tasks.add(task)
  }

  /**
   * Handles the first connection after a period without any: waits for an announcement of heads, and prompts a peer if
   * none arrives.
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
    // Prompt only trusted peers, because announcements from untrusted peers are ignored.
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
   * Makes a Go peer add and remove the dummy pin. Returns false for a pinswarm peer, which announces its heads on
   * connect.
   */
  async #makeWrite (peer: PeerId, isQuiet: () => boolean, options: AbortOptions): Promise<boolean> {
    const { rpc, clock, log } = this.#components
    const pin = dummyPin(clock.now())
    const isGo = await within(clock, responseTimeout, options, async (limited) => {
      if (isOwnVersion(await rpc.call(peer, 'Cluster.Version', {}, limited))) return false
      // This call returns only after the Go peer has opened its state. According to the Go source, a write before that
      // would make it panic.
      const { status } = await rpc.call(peer, 'PinTracker.Status', dummyCid, limited)
      if (status === 'cluster_error') throw new Error('the peer has not loaded its pinset yet')
      log.info('no peer has announced the pinset, requesting it from %s', peer)
      await rpc.call(peer, 'Consensus.LogPin', pin, limited)
      return true
    })
    if (!isGo) return false
    // The removal triggers a second announcement. Delay it until the first one arrives, or until the Go peer's gossip
    // is certain to reach this peer.
    const since = clock.now()
    while (isQuiet() && timeSince(clock, since) < heartbeat) await clock.sleep(pollInterval, options)
    await timedCall(this.#components, peer, 'Consensus.LogUnpin', pin, options)
    return true
  }
}
