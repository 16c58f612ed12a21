/**
 * The IPFS connector of a tab. Adds and reads content through the tab's Helia node. Tracks locally added content, which
 * has priority over replicas of other peers' pins.
 */
import type { Helia } from '@helia/interface'
import { CID } from 'multiformats/cid'
import { ApiError } from '../../src/api/errors.ts'
import { abortWith } from '../../src/base/async/signals.ts'
import { toArray } from '../../src/base/async/to-array.ts'
import { LruMap } from '../../src/base/collections/bounded-map.ts'
import type { AbortOptions } from '../../src/base/component.ts'
import { prefixRange, type Store } from '../../src/base/store/store.ts'
import type { ClusterPeer } from '../../src/cluster/peer.ts'
import type { ConnectionState } from '../../src/cluster/types.ts'
import type { FetchBlockOptions, PutOptions } from '../../src/content/ipfs/embedded/backend.ts'
import type { HeliaComponents } from '../../src/content/ipfs/embedded/helia.ts'
import { HeliaConnector } from '../../src/content/ipfs/embedded/helia.ts'
import { joined } from '../../src/content/ipfs/helia/local-blockstore.ts'
import { blockKey } from '../../src/model/blocks/block.ts'
import type { Block, PinProgressOptions, ResolveOptions } from '../../src/model/blocks/connector.ts'
import type { Pin } from '../../src/model/pin/pin.ts'

/** Key prefix for pins whose content was added in this browser. */
const ownPrefix = 'web/own/'
/** Key prefix for those of these pins of which no server is known to have had a copy. */
const unconfirmedPrefix = 'web/unconfirmed/'
/**
 * Number of recently added blocks to remember, so that `pin` can tell whether content was added in this browser. Recent
 * blocks are enough, because the root block is added last and is pinned soon afterwards.
 */
const maxRecent = 10_000

const keysOf = (cid: CID): readonly string[] => [ownPrefix, unconfirmedPrefix].map((prefix) => prefix + cid.toString())

type Connectivity = Pick<ClusterPeer, 'connection' | 'addEventListener' | 'removeEventListener'>

/** The errors for the connection states in which a missing block cannot arrive. */
const causes: Partial<Record<ConnectionState, () => ApiError>> = {
  offline: () =>
    new ApiError(503, 'this browser is offline, and does not store this content. Try again when it is connected', {
      errorCode: 'peer_unreachable'
    }),
  revoked: () =>
    new ApiError(409, 'this browser has lost its access to the cluster, and does not store this content', {
      errorCode: 'untrusted_peer'
    })
}

export class TabConnector extends HeliaConnector {
  readonly #store: Store
  readonly #helia: Helia
  readonly #peer: () => Connectivity
  readonly #recent = new LruMap<string, true>(maxRecent)
  /** Number of uploads and writes in progress. */
  #adding = 0

  /** `helia` is the node that uses this connector's `backend`. */
  constructor (components: HeliaComponents, helia: Helia, peer: () => Connectivity) {
    super(components)
    this.#helia = helia
    this.#peer = peer
    this.#store = components.store
  }

  override async *blockPutStream (blocks: AsyncIterable<Block>, options?: AbortOptions): AsyncGenerator<CID> {
    this.#adding++
    try {
      yield* super.blockPutStream(blocks, options)
    } finally {
      this.#adding--
    }
  }

  protected override async uploadBlocks (blocks: readonly Block[]): Promise<void> {
    // Helia's types do not declare this option, which the node passes on to the store.
    const options: object = { isUpload: true } satisfies PutOptions
    for await (const _ of this.#helia.blockstore.putMany(blocks, options));
  }

  protected override async storeBlocks (blocks: readonly Block[]): Promise<void> {
    this.#adding++
    try {
      await super.storeBlocks(blocks)
      for (const { cid } of blocks) this.#recent.set(blockKey(cid), true)
    } finally {
      this.#adding--
    }
  }

  override async blockGet (cid: CID, { signal, from, failsOffline }: ResolveOptions = {}): Promise<Uint8Array> {
    const reading = new AbortController()
    const peer = this.#peer()
    const checkConnection = (): void => {
      const cause = causes[peer.connection()]
      if (cause === undefined || failsOffline?.() !== true || this.#hasOtherBrokers()) return
      // Ignore a failure of the store, which the read reports itself.
      void this.backend.has(cid, {}).then((isStored) => {
        if (!isStored) reading.abort(cause())
      }, () => {})
    }
    const unlink = abortWith(reading, signal)
    peer.addEventListener('connection:changed', checkConnection)
    checkConnection()
    try {
      // Helia's types do not declare `from`, which the node passes on to the store.
      const options: object = { signal: reading.signal, from } satisfies FetchBlockOptions
      return await joined(this.#helia.blockstore.get(cid, options))
    } catch (error) {
      reading.signal.throwIfAborted()
      // Helia lists the error of each block broker. The first broker is the cluster.
      throw error instanceof AggregateError ? error.errors[0] : error
    } finally {
      peer.removeEventListener('connection:changed', checkConnection)
      unlink()
    }
  }

  /** Returns true if the application has added a source of blocks. Helia's interface does not declare the list. */
  #hasOtherBrokers (): boolean {
    return (this.#helia as Helia & { readonly blockBrokers: readonly unknown[] }).blockBrokers.length > 1
  }

  override async pin (pin: Pin, options?: PinProgressOptions): Promise<void> {
    if (this.#recent.has(blockKey(pin.cid))) {
      await this.#store.batch(keysOf(pin.cid).map((key) => ({ type: 'put', key, value: new Uint8Array(0) })))
    }
    await super.pin(pin, options)
  }

  override async unpin (cid: CID): Promise<void> {
    await super.unpin(cid)
    if (await this.isOwn(cid)) await this.#store.batch(keysOf(cid).map((key) => ({ type: 'del', key })))
  }

  /** Returns the pins whose content was added in this browser, until `confirm` is called for them. */
  async unconfirmed (): Promise<readonly CID[]> {
    const keys = await toArray(this.#store.keys(prefixRange(unconfirmedPrefix)))
    return keys.flat().map((key) => CID.parse(key.slice(unconfirmedPrefix.length)))
  }

  /** Records that a server has the content of a pin. */
  async confirm (cid: CID): Promise<void> {
    const key = unconfirmedPrefix + cid.toString()
    if (await this.#store.has(key)) await this.#store.batch([{ type: 'del', key }])
  }

  /** True while content is being added in this browser. */
  get isAdding (): boolean {
    return this.#adding > 0
  }

  /** Returns true if the pin's content was added in this browser. */
  async isOwn (cid: CID): Promise<boolean> {
    return await this.#store.has(ownPrefix + cid.toString())
  }
}
