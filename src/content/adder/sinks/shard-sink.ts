/**
 * Receives the blocks of a sharded add operation. Each shard is allocated and pinned separately. A node called the
 * cluster DAG links all shards. The root of the content gets a pin of type `meta-pin`, which refers to the cluster DAG.
 */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import type { Logger } from '../../../base/component.ts'
import { CodedError } from '../../../base/error-codes.ts'
import { DecodeError } from '../../../base/errors.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import { cidKey } from '../../../model/pin/keys.ts'
import type { Pin, PinOptions } from '../../../model/pin/pin.ts'
import type { Added, AddOptions, Delivery } from '../adder.ts'
import type { AdderComponents } from '../components.ts'
import { linkNodes, maxLinks } from './shard-dag.ts'
import type { BlockSink, OpenStream } from './sink.ts'
import { keepOf, openStream, reportExisting, streamTo } from './sink.ts'

/** Shard size in bytes if the request specifies none. */
const defaultShardSize = 100 * 1024 * 1024

/** A block is larger than the shard size. */
class ShardSizeError extends Error {
  override name = 'ShardSizeError'
  constructor () {
    super("block doesn't fit in empty shard: shard size too small?")
  }
}

interface Shard extends OpenStream {
  readonly links: CID[]
  size: number
}

/**
 * A pin that was created by an add operation that has not finished yet. The pinned CID is a shard, the node that links
 * the shards, or the root of the content.
 */
interface PendingPart {
  /** Number of running add operations that have pinned this CID. */
  adds: number
  /** The most recently committed pin. */
  pin?: Pin | undefined
}

/**
 * The pins created by this peer's running add operations, by CID. Several operations may pin the same shard, for
 * example when a client retries while its first connection still appears open. A CID is therefore unpinned only after
 * all operations that pinned it have aborted.
 */
export type PendingParts = Map<string, PendingPart>

export class ShardSink implements BlockSink {
  readonly #components: AdderComponents
  readonly #options: AddOptions
  readonly #pin: PinOptions
  readonly #signal: AbortSignal
  readonly #emit: (added: Added) => Promise<void>
  readonly #log: Logger
  readonly #added = new Set<string>()
  readonly #shards: CID[] = []
  readonly #pending: PendingParts
  /** The shards and other parts that this add operation has pinned. */
  readonly #ownParts: PendingParts = new Map()
  #current: Shard | undefined
  #totalSize = 0
  /** True once this add operation has found that a shard, the cluster DAG or the root was already pinned. */
  #isRepeated = false
  #copiesError: Error | undefined

  constructor (
    components: AdderComponents,
    options: AddOptions,
    pending: PendingParts,
    signal: AbortSignal,
    emit: (added: Added) => Promise<void>
  ) {
    this.#components = components
    this.#options = options
    this.#pin = {
      ...options.pin,
      pinUpdate: undefined,
      shardSize: options.pin.shardSize === 0 ? defaultShardSize : options.pin.shardSize
    }
    this.#pending = pending
    this.#signal = signal
    this.#emit = emit
    this.#log = components.logger.forComponent('shardingdags')
  }

  get allocations (): readonly PeerId[] {
    return this.#current?.allocations ?? []
  }

  /** Adds a block to the current shard. Duplicate blocks are skipped. */
  async put (block: Block): Promise<void> {
    this.#signal.throwIfAborted()
    const key = cidKey(block.cid)
    if (this.#added.has(key)) return
    this.#added.add(key)
    const size = block.bytes.length
    const fits = (shard: Shard): boolean => shard.size + size < this.#pin.shardSize
    if (this.#current !== undefined && !fits(this.#current) && this.#current.size > 0) await this.#flush(this.#current)
    const shard = this.#current ??= await this.#open()
    if (!fits(shard)) throw new ShardSizeError()
    shard.links.push(block.cid)
    shard.size += size
    await shard.streamer.put(block)
  }

  async #open (): Promise<Shard> {
    if (this.#shards.length === maxLinks) {
      throw new CodedError(`the upload exceeds the limit of ${maxLinks} shards. Increase shard-size`, {
        errorCode: 'invalid_request'
      })
    }
    const left = (this.#options.size ?? 0) - this.#totalSize
    const size = Math.min(this.#pin.shardSize, left > 0 ? left : Infinity)
    return { ...await openStream(this.#components, { ...this.#options, size }, this.#signal), links: [], size: 0 }
  }

  async #flush ({ allocations, streamer, links, size }: Shard): Promise<void> {
    const index = this.#shards.length
    const nodes = await linkNodes(links)
    for (const node of nodes) await streamer.put(node)
    await streamer.finish()
    const { cid } = nodes[0]
    await this.#commit({
      ...this.#pin,
      cid,
      type: 'shard-pin',
      mode: 'recursive',
      name: `${this.#pin.name}-shard-${index}`,
      allocations,
      shardSize: size,
      reference: this.#shards.at(-1),
      maxDepth: nodes.length > 1 ? 2 : 1
    }, this.#options.local === true ? undefined : streamer.delivery)
    this.#shards.push(cid)
    this.#totalSize += size
    this.#current = undefined
    this.#log.info(`shard ${index} (${cid.toString()}) is complete: ${size} bytes, ${links.length} blocks`)
    await this.#emit({ name: `shard-${index}`, cid, size, allocations })
  }

  /**
   * Pins the last shard, then the node that links all shards, and finally the content root. Only one root is supported,
   * because each root would need its own linking node.
   */
  async finish ([root]: readonly CID[]): Promise<void> {
    if (root === undefined) return
    if (this.#current !== undefined) await this.#flush(this.#current)
    if (this.#shards.length === 0) throw new DecodeError('a CAR without blocks cannot be sharded')
    const { self } = this.#components
    const [clusterDag] = await linkNodes(this.#shards)
    const streamer = streamTo([self], this.#components, this.#signal)
    try {
      await streamer.put(clusterDag)
      await streamer.finish()
    } catch (error) {
      await streamer.abort(error)
      throw error
    }
    const { cid } = clusterDag
    const everywhere = { ...this.#pin, mode: 'direct', maxDepth: 0, allocations: [] } as const
    const name = `${this.#pin.name}-clusterDAG`
    await this.#commit({
      ...everywhere,
      cid,
      type: 'clusterdag-pin',
      name,
      replicationFactorMin: -1,
      replicationFactorMax: -1,
      reference: root
    })
    const replaced = await this.#commit({ ...everywhere, cid: root, type: 'meta-pin', reference: cid })
    for (const key of this.#ownParts.keys()) this.#pending.delete(key)
    this.#ownParts.clear()
    reportExisting(this.#options, replaced)
    await this.#emit({ name, cid, size: this.#totalSize, allocations: [] })
    if (this.#copiesError !== undefined) throw this.#copiesError
  }

  /**
   * Commits a pin. If too few peers have received a shard, the resulting error is not thrown until all other pins have
   * been committed. Returns the pin that was replaced.
   */
  async #commit (pin: Pin, delivery?: Delivery): Promise<Pin | undefined> {
    this.#signal.throwIfAborted()
    this.#options.beforePins?.([pin.cid])
    const { isPinned, pin: commit } = this.#components
    const key = pin.cid.toString()
    const wasPinned = await isPinned(pin.cid, { signal: this.#signal })
    const part: PendingPart | undefined = this.#pending.get(key) ?? (wasPinned ? undefined : { adds: 0 })
    if (part !== undefined) {
      part.adds++
      this.#pending.set(key, part)
      this.#ownParts.set(key, part)
    }
    this.#isRepeated ||= wasPinned
    const keep = this.#isRepeated ? keepOf(this.#options) : undefined
    let replaced: Pin | undefined
    const onCommitted = (committed: Pin, before?: Pin): void => {
      replaced = before
      if (part !== undefined) part.pin = committed
    }
    try {
      await commit(pin, {
        signal: this.#signal,
        delivery,
        keep,
        checkReplaced: this.#options.checkReplaced,
        isProtected: this.#options.isProtected,
        onCommitted
      })
    } catch (error) {
      if (!(error instanceof Error && error.name === 'FewerCopiesError')) throw error
      this.#copiesError ??= error
    }
    // Record the pin if `onCommitted` has not done so. A custom `pin` function might never call that callback.
    if (part !== undefined) part.pin ??= pin
    return replaced
  }

  async abort (reason: unknown): Promise<void> {
    await this.#current?.streamer.abort(reason)
    const ownParts = [...this.#ownParts].toReversed()
    this.#ownParts.clear()
    for (const [key, part] of ownParts) {
      if (--part.adds > 0 || this.#pending.get(key) !== part) continue
      this.#pending.delete(key)
      if (part.pin === undefined) continue
      await this.#components.unpinPart(Object.assign(CID.decode(part.pin.cid.bytes), part.pin)).catch(
        (error: unknown) => {
          this.#log.error(`failed to unpin shard ${key} after a failed add:`, error)
        }
      )
    }
  }
}
