/**
 * Makes Go members announce their heads. They do so when they write, and otherwise only every 84 to 156 s. A newcomer
 * that finds only Go members would know nothing of the pinset for that long. So it has one of them write a pin that
 * means nothing, and remove it. The heads that this member then announces lead to all that it has.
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
import { answerTimeout } from '../../rpc/rpc.ts'
import { isOwnVersion } from '../../version.ts'
import type { ConsensusPeer } from '../consensus.ts'

/**
 * Least time in ms to wait for an announcement before a Go member is asked. The real wait is random, up to twice as
 * long, so that of many newcomers only the first one has to ask. Pinswarm members announce their heads to a newcomer
 * after one second.
 */
const patience = 2_500
/** Members that may refuse, or not answer, before this peer gives up. */
const maxRefusals = 3
/**
 * Three times at once, then once in ten minutes, so that a connection that comes and goes all day costs the cluster
 * little.
 */
const allowed = { atOnce: 3, perSecond: 1 / 600 }
/**
 * Ms after which Go's gossipsub has surely added this peer to its mesh. It does so at its heartbeat, every 10 s by
 * default. Messages that it publishes earlier may not reach this peer.
 */
const heartbeat = 11_000
/** Ms between looks whether somebody has spoken. */
const lookInterval = 250
/** Ms after which the pin expires, in case this peer stops before it has removed the pin. */
const lifetime = 60_000

/**
 * An identity CID of `{"pinswarm":"hello"}`. The block is in the CID, so no IPFS looks for it, and nobody has pinned
 * it.
 */
const meaningless = CID.parse('bafyqaefbnbygs3tto5qxe3lfnbswy3dp')
/**
 * Trackers do nothing for a meta pin. Go can only remove one that refers to a cluster DAG, so this one refers to
 * itself, as a DAG without shards.
 */
const hello = (now: number): Pin => ({
  ...pinWith(meaningless, {
    name: 'a newcomer asks for the pinset',
    replicationFactorMin: -1,
    replicationFactorMax: -1,
    expireAt: now + lifetime
  }),
  type: 'meta-pin',
  reference: meaningless
})

interface Components extends ConsensusPeer {
  readonly isTrusted: (peer: PeerId) => boolean
  /** When somebody last told of his heads, in unix ms. */
  readonly heardAt: () => number
}

export class QuietMembers implements Startable {
  readonly #components: Components
  readonly #bucket: TokenBucket
  readonly #tasks = new Set<Promise<void>>()
  #stopped = new AbortController()
  #undo: ReadonlyArray<() => void> = []
  #isAlone = true

  constructor (components: Components) {
    this.#components = components
    this.#bucket = new TokenBucket(allowed, () => components.clock.now())
  }

  async start (): Promise<void> {
    const { transport } = this.#components
    this.#stopped = new AbortController()
    this.#undo = [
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
    for (const undo of this.#undo) undo()
    this.#stopped.abort(new Error('stopped'))
    await Promise.all(this.#tasks)
  }

  /** Somebody may have connected. */
  #listen (): void {
    const { signal } = this.#stopped
    const task = this.#met({ signal }).catch((error: unknown) => {
      if (!signal.aborted) this.#components.log.error('asking for the pinset: %s', errorText(error))
    }).finally(() => this.#tasks.delete(task))
    this.#tasks.add(task)
  }

  /** After a time alone, this listens first, and asks only if nobody announces anything. */
  async #met (options: AbortOptions): Promise<void> {
    const { transport, heardAt, clock, random } = this.#components
    if (!this.#isAlone || transport.connectedPeers().length === 0) return
    this.#isAlone = false
    const since = clock.now()
    await clock.sleep(patience * (1 + random()), options)
    const isQuiet = (): boolean => heardAt() < since
    if (isQuiet() && this.#bucket.take(1)) await this.#ask(isQuiet, options)
  }

  async #ask (isQuiet: () => boolean, options: AbortOptions): Promise<void> {
    const { transport, isTrusted, random, log } = this.#components
    // Announcements of untrusted members would be ignored.
    const near = shuffled(transport.connectedPeers().filter(isTrusted), random)
    let refusals = 0
    for (const peer of near) {
      if (refusals === maxRefusals || !isQuiet()) return
      try {
        if (await this.#makeWrite(peer, isQuiet, options)) return
      } catch (error) {
        options.signal?.throwIfAborted()
        log.debug('%s does not tell its heads: %s', peer, errorText(error))
        refusals++
      }
    }
  }

  /** False if the member is ours: it greets us with what it knows. */
  async #makeWrite (peer: PeerId, isQuiet: () => boolean, options: AbortOptions): Promise<boolean> {
    const { rpc, clock, log } = this.#components
    const pin = hello(clock.now())
    const isGo = await within(clock, answerTimeout, options, async (limited) => {
      if (isOwnVersion(await rpc.call(peer, 'Cluster.Version', {}, limited))) return false
      // By its source, a Go peer panics when it must write before its state is open. This call is answered once it is.
      const { status } = await rpc.call(peer, 'PinTracker.Status', meaningless, limited)
      if (status === 'cluster_error') throw new Error('its state is not open')
      log.info('nobody tells of the pinset: asking %s', peer)
      await rpc.call(peer, 'Consensus.LogPin', pin, limited)
      return true
    })
    if (!isGo) return false
    // The removal is announced, too. So it waits until we have heard somebody, or until Go's gossip surely reaches us.
    const since = clock.now()
    while (isQuiet() && timeSince(clock, since) < heartbeat) await clock.sleep(lookInterval, options)
    await within(
      clock,
      answerTimeout,
      options,
      async (limited) => await rpc.call(peer, 'Consensus.LogUnpin', pin, limited)
    )
    return true
  }
}
