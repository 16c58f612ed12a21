/**
 * Controls a kubo daemon over its HTTP API. It does not use kubo-rpc-client, because that package adds 25 MB and does
 * not report pin progress.
 */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { batches } from '../../../base/async/batches.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { toArray } from '../../../base/async/to-array.ts'
import type { AbortOptions, Clock, ComponentLogger, Logger } from '../../../base/component.ts'
import { systemClock } from '../../../base/component.ts'
import { InvalidConfigError } from '../../../base/errors.ts'
import { kuboSays } from '../../../base/foreign-errors.ts'
import type { Measures } from '../../../base/observations/measures.ts'
import { newMeasures } from '../../../base/observations/measures.ts'
import { MemoryStore } from '../../../base/store/memory.ts'
import type { Store } from '../../../base/store/store.ts'
import type { ClusterPins } from '../../../model/blocks/connector.ts'
import type { IpfsId, RepoGcKey, RepoStat } from '../../../model/blocks/connector.ts'
import type {
  Block,
  BlockPutOptions,
  GcOptions,
  IpfsConnector,
  IpfsPinStatus,
  PinProgressOptions
} from '../../../model/blocks/connector.ts'
import { BlockNotFoundError, UnpinDisabledError } from '../../../model/blocks/errors.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { pinWith } from '../../../model/pin/pin.ts'
import { kuboProperties, statedProperties } from '../connector-properties.ts'
import { checkDag, hashingReader } from '../dag/check-dag.ts'
import { withinDisk } from '../disk-space.ts'
import type { IncompletePinListener } from '../embedded/pins/pin-check.ts'
import { authSecretError, kuboAuthHeader } from './auth.ts'
import { KuboBlockWriter } from './block-writer.ts'
import { hasWholeDag } from './dag-check.ts'
import type { Dag } from './damage/damaged-pins.ts'
import { KuboDamage } from './damage/kubo-damage.ts'
import type { RepairOptions } from './damage/repair.ts'
import type { FreeAt } from './disk.ts'
import { kuboDiskFree, kuboSyncsBlocks } from './disk.ts'
import { IpfsError, isUnresponsive } from './errors.ts'
import { KuboGcGuard } from './gc-guard.ts'
import type { KuboCall, KuboPost, KuboPostAll } from './http.ts'
import { KuboHttp, unixProtocol } from './http.ts'
import { KuboPins } from './pins.ts'
import { hasBlock, storedBlocks } from './read.ts'
import {
  decodeGcLine,
  decodeId,
  decodePinKey,
  decodePinLine,
  decodeRepoStat,
  decodeResolved,
  decodeSwarmPeers
} from './responses.ts'
import { WriteProbe } from './write-probe.ts'

/** All durations are in milliseconds. */
export interface KuboOptions {
  /** How long pinning may go without receiving a new block before it times out. @default 2 minutes */
  readonly pinTimeout?: number | undefined
  /** @default 3 hours */
  readonly unpinTimeout?: number | undefined
  /** @default 24 hours */
  readonly repoGcTimeout?: number | undefined
  /** Timeout for all other requests. @default 5 minutes */
  readonly requestTimeout?: number | undefined
  /** Refuse to unpin. @default false */
  readonly unpinDisable?: boolean | undefined
  /** Credentials for kubo's API, in the format of `AuthSecret` in `API.Authorizations`. @default no authentication */
  readonly authorization?: string | undefined
  /** Sends a POST request. @default fetch */
  readonly post?: KuboPost | undefined
  /** Sends batches of small requests. @default a few concurrent calls to `post` */
  readonly ask?: KuboPostAll | undefined
  /**
   * Measures the free disk space of a local folder, in case kubo runs on this machine.
   * @default only the free space that kubo reports is used
   */
  readonly freeAt?: FreeAt | undefined
}

export interface KuboComponents {
  readonly logger: ComponentLogger
  readonly clock?: Clock | undefined
  /** Counters to update. @default private counters that are not reported */
  readonly measures?: Measures | undefined
  /** Persists the records of damage and of recent pins. @default they are kept only in memory */
  readonly store?: Store | undefined
}

const minute = 60_000
const maxOrigins = 10
/** Maximum bytes of blocks per `block/put` request. */
const putBatch = 4 * 1024 * 1024
const unknownFreeSpace: FreeAt = async () => undefined

const addressKey = 'ipfs_connector.ipfshttp.node_multiaddress'

/**
 * Returns the HTTP origin for a `node_multiaddress`: either `/ip4/…`, `/ip6/…` or `/dns*` with `/tcp` and optionally
 * `/http` or `/https`, or `/unix/…`.
 */
export function originOf (address: Multiaddr): string {
  const parts = address.getComponents()
  const host = parts[0]?.value
  if (parts[0]?.name === 'unix' && host !== undefined) return `${unixProtocol}//${encodeURIComponent(host)}`
  const port = parts.find(({ name }) => name === 'tcp')?.value
  if (host === undefined || port === undefined) {
    throw new InvalidConfigError(addressKey, `${address} is neither a host with a TCP port nor a Unix socket`)
  }
  const scheme = parts.some(({ name }) => name === 'https' || name === 'tls') ? 'https' : 'http'
  return `${scheme}://${parts[0]?.name === 'ip6' ? `[${host}]` : host}:${port}`
}

function authHeaderOf (secret = ''): string | undefined {
  const refused = authSecretError(secret)
  if (refused !== undefined) throw new InvalidConfigError('ipfs_connector.ipfshttp.node_authorization', refused)
  return kuboAuthHeader(secret)
}

export class KuboConnector implements IpfsConnector {
  /** @internal */
  readonly [statedProperties] = kuboProperties
  readonly #http: KuboHttp
  readonly #options: KuboOptions
  readonly #log: Logger
  readonly #measures: Measures
  readonly #pins: KuboPins
  readonly #writer: KuboBlockWriter
  readonly #guard: KuboGcGuard
  readonly #damage: KuboDamage
  readonly #probe: WriteProbe
  readonly #isLoopback: boolean
  readonly #requestTimeout: number
  readonly #tasks: TaskGroup
  /** Number of pins in progress. */
  #pinning = 0
  #clusterPins: ClusterPins | undefined

  constructor (node: Multiaddr, components: KuboComponents, options: KuboOptions = {}) {
    const clock = components.clock ?? systemClock
    const origin = originOf(node)
    if (options.post === undefined && origin.startsWith(unixProtocol)) {
      throw new InvalidConfigError(
        addressKey,
        '`fetch` does not support Unix sockets: pass a custom `post` to the connector'
      )
    }
    this.#http = new KuboHttp(origin, {
      post: options.post,
      ask: options.ask,
      authorization: authHeaderOf(options.authorization),
      clock
    })
    this.#options = options
    this.#log = components.logger.forComponent('ipfshttp')
    this.#measures = components.measures ?? newMeasures()
    this.#requestTimeout = options.requestTimeout ?? 5 * minute
    this.#tasks = new TaskGroup({ clock, log: this.#log }, 'warn')
    const shared = {
      http: this.#http,
      call: (abort?: AbortOptions) => this.#call(abort),
      clock,
      log: this.#log,
      tasks: this.#tasks
    }
    this.#probe = new WriteProbe(shared)
    this.#damage = new KuboDamage({
      ...shared,
      store: components.store ?? new MemoryStore(),
      write: async (block, abort) => void await toArray(this.#writer.write([block], abort)),
      isPinned: async (pin, abort) => await this.#pins.status(pin, abort) !== 'unpinned',
      syncsBlocks: async (abort) => await this.syncsBlocks(abort),
      clusterPins: () => this.#clusterPins
    })
    this.#pins = new KuboPins(
      {
        http: this.#http,
        clock,
        log: this.#log,
        measures: this.#measures,
        onMissing: (pin) => {
          this.#connectOrigins(pin.origins)
        },
        storing: async (roots, abort, request) => await this.#damage.storing(roots, abort, request)
      },
      {
        pinTimeout: options.pinTimeout ?? 2 * minute,
        unpinTimeout: options.unpinTimeout ?? 180 * minute,
        requestTimeout: this.#requestTimeout
      }
    )
    this.#writer = new KuboBlockWriter({ ...shared, measures: this.#measures, isPinning: () => this.#pinning > 0 })
    this.#isLoopback = /^http\+unix:|\/\/(127\.[\d.]+|\[::1\]|localhost):/.test(origin)
    this.#guard = new KuboGcGuard({
      clock,
      stored: async (cids, abort) => await storedBlocks(this.#http, cids, this.#call(abort)),
      isPinned: async (cid, abort) => await this.#pins.status(pinWith(cid), abort) !== 'unpinned',
      isWhole: async (cid, abort) =>
        await this.isWhole(await this.#clusterPins?.get(cid, abort) ?? pinWith(cid), { ...abort, onBytes: () => {} }),
      onUploaded: async (roots, abort) => await this.#damage.recent.during(roots, abort)
    })
  }

  async start (): Promise<void> {
    await this.#damage.load()
  }

  async stop (): Promise<void> {
    this.#tasks.abort(new Error('the IPFS connector has stopped'))
    await this.#tasks.idle()
    await this.#damage.stop()
  }

  #call ({ signal }: AbortOptions = {}, timeout = this.#requestTimeout): KuboCall {
    return { signal, timeout }
  }

  async id (options?: AbortOptions): Promise<IpfsId> {
    return decodeId(await this.#damage.watch(this.#http.value('id', this.#call(options))))
  }

  async checkStorage (): Promise<void> {
    await this.#probe.update()
    this.#probe.requireWritable()
  }

  /** Returns true only if kubo's configuration says that it syncs each block. @internal */
  async syncsBlocks (options?: AbortOptions): Promise<boolean> {
    return await kuboSyncsBlocks(async (path) => await this.#http.value(path, this.#call(options)))
  }

  async pin (pin: Pin, options: PinProgressOptions = {}): Promise<void> {
    await this.#damage.beforePin(pin.cid)
    this.#pinning++
    try {
      await this.#pins.pin(pin, options)
    } catch (error) {
      await this.#probe.writeFailed(error)
      throw await this.#damage.causeOf(error, pin, options)
    } finally {
      this.#pinning--
    }
    this.#guard.pinned(pin.cid)
    // An upload of the same content may end during the check.
    await this.#damage.requireIntact(pin, options).finally(() => this.#guard.pinned(pin.cid))
  }

  async pinLocal (cids: readonly CID[], options: AbortOptions = {}): Promise<void> {
    if (this.#damage.mayAffect(cids)) throw new Error('pins that may be damaged cannot be pinned in a batch')
    await this.#pins.pinLocal(cids, options)
    for (const cid of cids) this.#guard.pinned(cid)
  }

  awaits (roots: () => Iterable<CID>, pins?: ClusterPins): void {
    this.#clusterPins = pins
    this.#guard.awaits(roots)
  }

  expectNoPin (root: CID): void {
    this.#guard.expectNoPin(root)
  }

  markDamaged (root: CID, block: CID | undefined): void {
    this.#damage.report(root, block)
  }

  /** @internal */
  onIncomplete (listener: IncompletePinListener): void {
    this.#damage.onIncomplete = listener
  }

  /** The number of pins with a known corrupt or missing block. @internal */
  damagedPins (): number {
    return this.#damage.pins.count
  }

  /** Returns the bytes that an upload has supplied for a corrupt block. @internal */
  async replacementOf (cid: CID): Promise<Uint8Array | undefined> {
    return this.#damage.blocks.has(cid) ? await this.#damage.blocks.replacementOf(cid) : undefined
  }

  /** @internal */
  async repairCopies (dags: readonly Dag[], options: RepairOptions): Promise<readonly CID[]> {
    const marked = this.#damage.pins.roots()
    const hadDamage = await this.#damage.repair.repair(dags, options)
    // The scan of a repair can mark further pins.
    return hadDamage ? [...marked, ...this.#damage.pins.roots(), ...dags.map(({ cid }) => cid)] : []
  }

  /** @internal */
  async replaceWithoutLoss (blocks: readonly Block[], options: RepairOptions = {}): Promise<void> {
    await this.#damage.repair.replaceWithoutLoss(blocks, options)
  }

  /** @internal */
  async checkUnpinned (options: AbortOptions): Promise<void> {
    await this.#damage.scanIfInDoubt(options)
  }

  /** @internal */
  async beginDirectRequest (isUpload: boolean): Promise<() => void> {
    const { writes } = this.#damage
    const end = await (isUpload ? writes.begin() : writes.beginRead())
    return () => end(isUpload)
  }

  #connectOrigins (origins: readonly Multiaddr[]): void {
    for (const origin of origins.slice(0, maxOrigins)) {
      const connecting = this.swarmConnect([origin], this.#tasks)
        .catch((error: unknown) => {
          this.#log.debug('failed to connect to origin %s: %s', origin, error)
        })
      void this.#tasks.track(connecting)
    }
  }

  async unpin (cid: CID, options: AbortOptions = {}): Promise<void> {
    if (this.#options.unpinDisable === true) throw new UnpinDisabledError()
    await this.#pins.unpin(cid, options)
    this.#damage.pins.mark(cid, undefined)
  }

  async isWhole (
    { cid, maxDepth }: Pin,
    { onBytes, ...options }: AbortOptions & { readonly onBytes: (bytes: number) => void }
  ): Promise<boolean> {
    if (await this.#damage.pins.knownDamage({ cid, maxDepth }, options) !== undefined) return false
    // kubo takes an empty block for a valid one.
    const isDoubted = this.#damage.writes.isInDoubt && await this.pinStatus(pinWith(cid), options) !== 'recursive'
    if (maxDepth < 0 && !isDoubted) return await hasWholeDag(this.#http, cid, this.#call(options), onBytes)
    const onBlock = (_: number, { length }: Uint8Array): void => onBytes(length)
    return await checkDag({ cid, maxDepth }, hashingReader(this), { ...options, onBlock }) === undefined
  }

  async pinStatus (pin: Pin, options: AbortOptions = {}): Promise<IpfsPinStatus> {
    return this.#damage.pins.statusOf(pin.cid, await this.#pins.status(pin, options))
  }

  async *pins (options?: AbortOptions): AsyncGenerator<{ readonly cid: CID, readonly status: IpfsPinStatus }> {
    for await (const { lines, status } of this.#pinLines(options)) {
      for (const line of lines) {
        const { cid } = decodePinLine(line)
        yield { cid, status: this.#damage.pins.statusOf(cid, status) }
      }
    }
  }

  async *pinnedKeys (
    options?: AbortOptions
  ): AsyncGenerator<ReadonlyArray<readonly [key: string, status: IpfsPinStatus]>> {
    for await (const { lines, status } of this.#pinLines(options)) {
      yield lines.map(decodePinKey).map((key) => [key, this.#damage.pins.statusOf(key, status)])
    }
  }

  /**
   * Lists all pins with `pin/ls`, and yields the response lines in batches. Updates the pin count when the listing
   * ends.
   */
  async *#pinLines (
    options?: AbortOptions
  ): AsyncGenerator<{ readonly lines: readonly unknown[], readonly status: IpfsPinStatus }> {
    let total = 0
    for (const status of ['recursive', 'direct'] as const) {
      for await (const lines of this.#http.valueChunks(`pin/ls?stream=true&type=${status}`, this.#call(options))) {
        total += lines.length
        yield { lines, status }
      }
    }
    this.#measures.ipfsPins = total
  }

  async repoStat (options?: AbortOptions): Promise<RepoStat> {
    this.#probe.requireWritable()
    const getJson = async (path: string): Promise<unknown> => await this.#http.value(path, this.#call(options))
    const [stat, free] = await Promise.all([
      getJson('repo/stat?size-only=true'),
      kuboDiskFree(getJson, this.#options.freeAt ?? unknownFreeSpace, {
        signal: options?.signal,
        isLoopback: this.#isLoopback
      })
    ])
    return withinDisk(decodeRepoStat(stat), this.#probe.isFull ? 0n : free)
  }

  async *repoGc (options: GcOptions = {}): AsyncGenerator<RepoGcKey> {
    if (options.force !== true) await this.#damage.requireLinks(options)
    yield* this.#guard.collect(() => this.#collect(options), options)
    await this.#damage.pins.forgetAbsent(options)
  }

  async *#collect (options: AbortOptions): AsyncGenerator<RepoGcKey> {
    const endDoubt = this.#damage.writes.beginClearing()
    let isComplete = true
    try {
      for await (const line of this.#http.values(
        'repo/gc?stream-errors=true',
        this.#call(options, this.#options.repoGcTimeout ?? 24 * 60 * minute)
      )) {
        const result = decodeGcLine(line)
        isComplete &&= result.error === ''
        yield result
      }
      if (isComplete) await endDoubt()
    } catch (error) {
      // Ignore kubo's final summary error, because the individual errors have already been yielded.
      if (!(error instanceof IpfsError && kuboSays('gcSummary', error.reason))) throw error
    }
  }

  async swarmConnect (addresses: readonly Multiaddr[], options?: AbortOptions): Promise<void> {
    await Promise.all(
      addresses.map((address) =>
        this.#http.value(`swarm/connect?arg=${encodeURIComponent(address.toString())}`, this.#call(options))
      )
    )
  }

  async swarmDisconnect (node: PeerId, options?: AbortOptions): Promise<void> {
    await this.#http.value(`swarm/disconnect?arg=/p2p/${node.toString()}`, this.#call(options))
  }

  async swarmPeers (options?: AbortOptions): Promise<readonly PeerId[]> {
    return decodeSwarmPeers(await this.#http.value('swarm/peers', this.#call(options)))
  }

  async resolve (path: string, options?: AbortOptions): Promise<CID> {
    const end = await this.#damage.writes.beginRead()
    const request = this.#http.value(`resolve?arg=${encodeURIComponent(path)}`, this.#call(options))
    return decodeResolved(await request.finally(end))
  }

  async *blockPutStream (blocks: AsyncIterable<Block>, options: BlockPutOptions = {}): AsyncGenerator<CID> {
    const source = batches(blocks, ({ bytes }) => bytes.length, putBatch)
    const write = this.#batchWriter(options)
    const end = await this.#damage.beginStream(options)
    let hasUnknownRoot = options.caller !== undefined
    try {
      // If the blocks were fetched for a pin, write them without waiting for garbage collection to finish. Waiting
      // would deadlock, because kubo's garbage collection waits for that pin.
      if (options.caller === undefined) { for await (const batch of source) yield* write(batch) }
      else yield* this.#guard.upload(source, write, options)
      hasUnknownRoot = false
    } catch (error) {
      // The source of the blocks has its own timeouts.
      if (isUnresponsive(error)) this.#damage.noteFailure(error)
      throw error
    } finally {
      end(hasUnknownRoot)
    }
  }

  /** Returns the function that writes the batches of one stream. */
  #batchWriter (options: BlockPutOptions): (batch: readonly Block[]) => AsyncGenerator<CID> {
    const [writer, probe, { blocks, repair, writes }] = [this.#writer, this.#probe, this.#damage]
    const isStored = async (block: Block | undefined): Promise<boolean> =>
      block !== undefined && options.caller !== undefined && await hasBlock(this.#http, block.cid, this.#call(options))
    let hasDamage = false
    return async function* (batch) {
      const isRepeated = await isStored(batch[0])
      try {
        yield* writer.write(batch, options)
      } catch (error) {
        await probe.writeFailed(error)
        throw error
      }
      // kubo keeps a corrupt block, so read back content that it had before. While damage is known or likely, read
      // back everything, because a bad block with links hides the damage below it.
      hasDamage ||= blocks.size > 0 || writes.isInDoubt
      if (hasDamage || isRepeated) await repair.readBack(batch, options)
    }
  }

  async replaceBlocks (blocks: readonly Block[], options: AbortOptions = {}): Promise<void> {
    await this.#damage.repair.replace(blocks, options)
  }

  async blockGetLocal (cid: CID, options?: AbortOptions): Promise<Uint8Array | undefined> {
    return await this.#damage.read(cid, 'local', options)
  }

  async blockGet (cid: CID, options?: AbortOptions): Promise<Uint8Array> {
    const bytes = await this.#damage.read(cid, 'network', options)
    if (bytes === undefined) throw new BlockNotFoundError(cid)
    return bytes
  }
}
