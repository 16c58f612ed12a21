/**
 * A durable map that all members share. Every trusted author may change it at any time, and all members come to the
 * same map. Members announce their changes on a pubsub topic. The replica reads its values only through a view.
 */
import type { PeerId } from '@libp2p/interface'
import type { Clock, Logger, Startable } from '../component.ts'
import { errorText, every } from '../component.ts'
import { decodeBroadcast } from '../crdt/broadcast.ts'
import type { Head } from '../crdt/heads.ts'
import { sortedHeads } from '../crdt/heads.ts'
import { maxDeltaBytes } from '../crdt/limits.ts'
import { cleanKey } from '../crdt/names.ts'
import type { BlockExchange, LocalBlocks } from '../ipfs/block-exchange.ts'
import type { Measures } from '../observations/measures.ts'
import { newMeasures } from '../observations/measures.ts'
import type { Tracer } from '../observations/tracer.ts'
import type { LogProgress } from '../records/progress.ts'
import type { Records } from '../records/records.ts'
import type { Store } from '../store/store.ts'
import type { PubSub, PubSubMessage } from '../transport/transport.ts'
import { BulkSync, type BulkSyncOptions, type SyncStreams } from './bulk/bulk-sync.ts'
import type { Change } from './store/operations.ts'
import { StoredReplica, type StoredReplicaOptions } from './store/stored-replica.ts'
import { DagSync, type DagSyncOptions } from './sync/dag-sync.ts'
import { HeadBroadcaster } from './sync/head-broadcaster.ts'
import { IgnoredHeads } from './sync/ignored-heads.ts'
import { logProgress } from './sync/log.ts'
import { type BatchingOptions, createWriter, type ReplicaWriter } from './writer.ts'

export interface ReplicaComponents {
  readonly store: Store
  /** Fetches blocks of other members; must serve `blocks` to them. */
  readonly exchange: BlockExchange
  readonly pubsub: PubSub
  /** Whose announcements count. */
  readonly isTrusted: (peer: PeerId) => boolean
  readonly clock: Clock
  readonly logger: Logger
  /** Where commits are counted. @default nobody reads them */
  readonly measures?: Measures | undefined
  /** @default nothing is traced */
  readonly tracer?: Tracer | undefined
  /**
   * Calls the listener for each connected member that is subscribed to the topic. Only such a member can receive our
   * heads. Returns a function that removes the listener.
   */
  readonly onConnect?: ((listener: (peer: PeerId) => void, topic: string) => () => void) | undefined
  /**
   * Streams between members. Pinswarm members send each other many blocks in one stream.
   * @default all blocks are fetched one by one
   */
  readonly streams?: SyncStreams | undefined
  /** Numbers in [0, 1). @default Math.random */
  readonly random?: (() => number) | undefined
}

export interface ReplicaOptions<T extends object> extends Omit<StoredReplicaOptions<T>, 'onMerged'> {
  readonly topic: string
  /**
   * Each replica needs its own, because the frames do not say which replica their blocks belong to.
   * @default that of the pinset
   */
  readonly syncProtocol?: string | undefined
  readonly batching?: BatchingOptions | undefined
  /** Pause in ms between repairs of a dirty replica; 0 = only at start. @default 3_600_000 */
  readonly repairInterval?: number | undefined
  /**
   * Pause in ms, ± 30 %, between announcements of heads that nobody else announced.
   * @default 60_000
   */
  readonly rebroadcastInterval?: number | undefined
  readonly fetching?: DagSyncOptions | undefined
  readonly bulk?: BulkSyncOptions | undefined
}

export interface ReplicaStats {
  readonly heads: readonly Head[]
  /** Priority of the highest head. */
  readonly height: number
  /** Something is missing, or may be. */
  readonly dirty: boolean
  /** Blocks merged. */
  readonly merged: number
  /** Blocks known to exist and not merged. */
  readonly missing: number
}

/** The change cannot be written: it breaks the rules, or is too long. */
export class ChangeRefusedError extends Error {
  override name = 'ChangeRefusedError'
}

/** Bytes of one value at most: a delta must have room for it. */
export const maxValueBytes = maxDeltaBytes - 4096

export class Replica<T extends object> implements Startable {
  readonly topic: string
  /** The blocks that this peer serves. */
  readonly blocks: LocalBlocks
  /** What readers build on (records/read.ts). */
  readonly records: Records
  readonly #components: ReplicaComponents
  readonly #options: ReplicaOptions<T>
  readonly #stored: StoredReplica<T>
  readonly #sync: DagSync
  readonly #broadcaster: HeadBroadcaster
  readonly #ignored = new IgnoredHeads()
  readonly #listeners = new Set<() => void>()
  #running: Running<T> | undefined
  #heardAt = -Infinity

  constructor (components: ReplicaComponents, options: ReplicaOptions<T>) {
    const { exchange, pubsub, isTrusted, clock, logger, streams, random = Math.random } = components
    this.#components = components
    this.#options = options
    this.topic = options.topic
    const stored = new StoredReplica<T>(components, {
      ...options,
      onMerged: () => {
        for (const listener of this.#listeners) listener()
      }
    })
    this.#stored = stored
    this.records = stored.records
    this.blocks = { get: async (cid) => await stored.block(cid) }
    this.#broadcaster = new HeadBroadcaster(
      { pubsub, clock, logger, random, heads: () => sortedHeads(stored.heads) },
      this.topic
    )
    const bulk = streams
      && new BulkSync(
        { replica: stored, protocol: options.syncProtocol, streams, isTrusted, clock, logger },
        options.bulk
      )
    this.#sync = new DagSync({ replica: stored, exchange, bulk, clock, logger }, options.fetching)
  }

  async start (): Promise<void> {
    if (this.#running !== undefined) return
    await this.#stored.open()
    const { clock, logger, pubsub, onConnect, measures = newMeasures(), tracer } = this.#components
    const abort = new AbortController()
    let greeting = Promise.resolve()
    const writer = createWriter<T>({
      replica: this.#stored,
      measures,
      tracer,
      clock,
      logger,
      // Members that have asked for this block get it at once. All others learn of it from the broadcast.
      announce: async ({ cid }) => {
        this.#components.exchange.offer?.(cid)
        await this.#broadcaster.announce(cid, abort.signal)
      }
    }, this.#options.batching)
    await this.#sync.start()
    const stopGreeting = onConnect?.((peer) => {
      greeting = this.#broadcaster.greet(abort.signal)
      this.#sync.memberCame(peer)
    }, this.topic)
    this.#running = {
      abort,
      writer,
      unsubscribe: pubsub.subscribe(this.topic, (message) => {
        this.#receive(message)
      }, (message) => this.#accepts(message)),
      stopGreeting: async () => {
        stopGreeting?.()
        await greeting
      },
      loops: Promise.all([
        this.#broadcaster.run(this.#options.rebroadcastInterval ?? 60_000, abort.signal),
        this.#broadcaster.repeatAfterBursts(abort.signal),
        this.#repairLoop(abort.signal),
        logProgress({ clock, logger, progress: () => this.progress() }, abort.signal)
      ])
    }
  }

  async stop (): Promise<void> {
    const running = this.#running
    if (running === undefined) return
    this.#running = undefined
    running.unsubscribe()
    running.abort.abort(new Error('stopped'))
    await running.stopGreeting()
    await running.writer.stop()
    await this.#broadcaster.settled()
    await this.#sync.stop()
    await running.loops
    await this.#stored.settled()
  }

  /**
   * Resolves when the change is durable here and announced; with batching, when it is queued. Throws
   * ChangeRefusedError.
   */
  async write (change: Change<T>): Promise<void> {
    const { key, value } = change
    if (value !== undefined && value.length > maxValueBytes) {
      throw new ChangeRefusedError(`the value takes ${value.length} bytes, more than fits into one change`)
    }
    // Members clean the keys of each block that they read. So the author of an unclean key would store the value under
    // another key than everybody else.
    if (cleanKey(key) !== key) {
      throw new ChangeRefusedError(`${key} is no key: its clean form is ${cleanKey(key) ?? 'none'}`)
    }
    const { writer } = this.#started()
    const answer = this.#options.rules?.refusal(key, value)
    const refusal = answer instanceof Promise ? await answer : answer
    if (refusal !== undefined) throw new ChangeRefusedError(refusal)
    await writer.write(change)
  }

  /** Resolves when all changes whose `write` has resolved are durable. */
  async settled (): Promise<void> {
    await this.#running?.writer.settled()
  }

  stats (): ReplicaStats {
    const heads = sortedHeads(this.#stored.heads)
    return {
      heads,
      height: heads.reduce((most, { height }) => Math.max(most, height), 0),
      dirty: this.#stored.dirty,
      merged: this.#stored.blocks,
      missing: this.#sync.pending
    }
  }

  progress (): LogProgress {
    const { heads, height, merged, missing, dirty } = this.stats()
    // Below each head there is at least one block of each lower priority. So the height is a lower bound for the number
    // of blocks, long before they arrive.
    const known = missing === 0 ? merged : Math.max(merged + missing, height)
    return {
      heads: heads.length,
      height,
      synced: merged,
      known,
      queue: this.#sync.queued,
      wanted: this.#stored.wanted.size,
      dirty
    }
  }

  /** Calls the listener whenever there is progress. Returns the function that stops it. */
  onProgress (listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => {
      this.#listeners.delete(listener)
    }
  }

  /** When another member last told of its heads, in unix ms; -Infinity before. */
  heardAt (): number {
    return this.#heardAt
  }

  /** To be called when more peers may be trusted than before. Fetches the heads that they have already announced. */
  hearIgnored (): void {
    if (this.#running === undefined) return
    for (const { heads, from } of this.#ignored.take(this.#components.isTrusted)) this.#sync.announce(heads, from)
  }

  /** Fetches what is missing now, instead of at the next interval. */
  async repair (): Promise<void> {
    this.#started()
    await this.#sync.repair()
  }

  /** Sets whether the next repair looks through the whole DAG. */
  async setDirty (dirty: boolean): Promise<void> {
    await this.#stored.setDirty(dirty)
  }

  /** Removes everything; only while stopped. */
  async clear (): Promise<void> {
    if (this.#running !== undefined) throw new Error('the state can only be cleaned while the consensus is stopped')
    await this.#stored.clear()
  }

  #started (): Running<T> {
    if (this.#running === undefined) throw new Error('the consensus is not started')
    return this.#running
  }

  /** Whether a message is delivered here and forwarded to other peers. */
  #accepts ({ from, data }: PubSubMessage): boolean {
    const { isTrusted, logger, streams } = this.#components
    if (!isTrusted(from)) {
      this.#ignored.note(from, data)
      return false
    }
    try {
      decodeBroadcast(data)
      return true
    } catch (error) {
      logger.debug('ignored a broadcast', from, errorText(error))
      streams?.penalize(from, 'broadcasts that do not decode', 5)
      return false
    }
  }

  #receive ({ from, data }: PubSubMessage): void {
    const heads = decodeBroadcast(data)
    this.#heardAt = this.#components.clock.now()
    for (const cid of heads) this.#broadcaster.saw(cid)
    this.#sync.announce(heads, from)
  }

  /** Once at the start, then at each interval. */
  async #repairLoop (signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#components
    const interval = this.#options.repairInterval ?? 3_600_000
    const onError = (error: unknown): void => {
      if (!signal.aborted) logger.error('repair', errorText(error))
    }
    const repair = async (): Promise<void> => {
      if (this.#stored.dirty) await this.#sync.repair()
    }
    await repair().catch(onError)
    if (interval > 0) await every(clock, interval, repair, { signal, onError })
  }
}

interface Running<T> {
  readonly abort: AbortController
  readonly writer: ReplicaWriter<T>
  readonly unsubscribe: () => void
  readonly stopGreeting: () => Promise<void>
  readonly loops: Promise<unknown>
}
