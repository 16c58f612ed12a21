/** The ready-made server, which runs a cluster peer from a configuration folder. */
import type { Helia } from '@helia/interface'
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { ClusterClient, localTransport } from '../src/api/client.ts'
import { type AddInput, entriesOf, warnIfOnlyAwaited } from '../src/api/client/add-input.ts'
import { invitationClient } from '../src/api/client/invitations.ts'
import { nameClient } from '../src/api/client/name-client/name-client.ts'
import type { UploadEntries } from '../src/api/client/requests/upload.ts'
import { yieldWithStreams } from '../src/api/client/streams/upload-streams.ts'
import type { Content } from '../src/api/multipart/writer.ts'
import { AddedRoots } from '../src/api/peer/added-roots.ts'
import { fileUrl } from '../src/api/peer/file-url.ts'
import { Lifecycle } from '../src/api/peer/lifecycle.ts'
import type { PutOptions, SyncedOptions } from '../src/api/peer/peer-api.ts'
import { put } from '../src/api/peer/put.ts'
import { isSyncing, synced } from '../src/api/peer/synced.ts'
import { raceSignal } from '../src/base/async/signals.ts'
import type { AbortOptions, ComponentLogger, Logger } from '../src/base/component.ts'
import { silentLogger } from '../src/base/component.ts'
import type { Cluster, ClusterEvents } from '../src/cluster/cluster.ts'
import { ClusterEmitter } from '../src/cluster/events.ts'
import type { Peer } from '../src/cluster/peer.ts'
import type { ConnectionState, LocalOptions } from '../src/cluster/types.ts'
import type { Config } from '../src/config/config.ts'
import { reloadConfig, type TakenOver } from '../src/config/take-over.ts'
import type { Added, AddEntry } from '../src/content/adder/adder.ts'
import type { ContentNode } from '../src/content/ipfs/dag/content-reader.ts'
import type { GlobalPinInfo } from '../src/model/pin/pin-info.ts'
import { defaultPinOptions, type Pin, type PinOptions } from '../src/model/pin/pin.ts'
import type { PinsFilter } from '../src/pinset/reader/pinset.ts'
import type { RunningPeer } from './compose.ts'
import { defaultFolder, type Folder, folderAt, loadFolder } from './folder/folder.ts'
import type { Identity } from './folder/identity.ts'
import { needsSetup, setUpFolder } from './folder/setup.ts'
import type { NodeAddOptions, NodePeer, NodePeerOptions } from './node-peer.ts'
import { ServerRun } from './server-run.ts'
import { ConfigFile } from './settings/config-file.ts'
import { keepingSockets } from './transport/lasting-listener.ts'

/**
 * Creates a peer from a configuration folder. `start` locks the folder and runs the peer.
 *
 * @example Add a file
 * ```ts
 * import { createNodePeer } from 'pinswarm/node'
 *
 * const peer = await createNodePeer({ folder: './peer' })
 * await peer.start()
 * await peer.ready()
 * const content = new Blob(['hello']).stream()
 * for await (const { name, cid } of peer.add([{ kind: 'file', path: 'hello.txt', content }])) {
 *   console.log(name, String(cid))
 * }
 * await peer.stop()
 * ```
 *
 * @example Allocate pins by a custom metric
 * ```ts
 * import { balancedAllocator, type InformerFactory } from 'pinswarm'
 * import { createNodePeer } from 'pinswarm/node'
 *
 * const speed: InformerFactory = () => ({
 *   name: 'speed',
 *   metricTtl: 30_000,
 *   metrics: async () => [{ name: 'speed', value: '100', weight: 100n, partitionable: false, valid: true }]
 * })
 * const allocator = balancedAllocator({ allocateBy: ['speed'] })
 * const peer = await createNodePeer({ folder: './peer', informers: [speed], allocator })
 * await peer.start()
 * await peer.ready()
 * for (const { name, value } of await peer.cluster.metrics('speed')) console.log(name, value)
 * await peer.stop()
 * ```
 */
export async function createNodePeer (options: NodePeerOptions = {}): Promise<NodePeer> {
  return await keepingSockets(async () => await loadPeer(options))
}

async function loadPeer (options: NodePeerOptions): Promise<NodePeer> {
  const { logger = silentLogger, environment = {} } = options
  const folder = folderAt(options.folder ?? defaultFolder(process.env))
  const log = logger.forComponent('config')
  if (options.config === undefined && await needsSetup(folder)) {
    await setUpFolder(folder, {
      ipfs: 'helia',
      environment,
      freePorts: true,
      warn: (message) => {
        log.warn(message)
      }
    })
  }
  const loaded = options.config !== undefined && options.identity !== undefined
    ? { config: options.config, identity: options.identity }
    : await loadFolder(folder, environment, log)
  const config = options.config ?? loaded.config
  return new ServerPeer({
    options,
    folder,
    logger,
    config: options.configure?.(config) ?? config,
    identity: options.identity ?? loaded.identity
  })
}

interface Components {
  readonly options: NodePeerOptions
  readonly folder: Folder
  readonly logger: ComponentLogger
  readonly config: Config
  readonly identity: Identity
}

async function* chunksOf (content: Content): AsyncGenerator<Uint8Array> {
  yield* content instanceof Uint8Array ? [content] : content instanceof Blob ? content.stream() : content
}

/** Converts the content of each file to the stream that the adder needs. */
async function* addEntriesOf (entries: UploadEntries): AsyncGenerator<AddEntry> {
  for await (const entry of entries) {
    yield entry.kind === 'file' ? { ...entry, content: chunksOf(entry.content) } : entry
  }
}

class ServerPeer implements NodePeer {
  readonly #components: Omit<Components, 'config'>
  readonly #log: Logger
  #config: Config
  readonly #end = Promise.withResolvers<Error>()
  readonly ended = this.#end.promise
  /** Emits `connection:changed`, which also reports starts and stops. */
  readonly #events = new ClusterEmitter()
  /** The listeners of all other events, by type. They are added to the cluster at each start. */
  readonly #listeners = new Map<keyof ClusterEvents, Set<(event: Event) => void>>()
  readonly #lifecycle = new Lifecycle(() => this.#open(), (state) => this.#events.emit('connection:changed', state))
  readonly #client = new ClusterClient({
    url: 'http://peer.invalid',
    transport: async (request) => await localTransport((await this.#lifecycle.started(request)).api)(request)
  })
  readonly names = nameClient(this.#client, {
    isStopped: () => this.#lifecycle.isStopped,
    isSyncing: async (options) => await isSyncing(this.#client, options)
  })
  readonly json = this.#client.json
  readonly invitations = invitationClient(this.json)

  constructor ({ config, ...parts }: Components) {
    this.#config = config
    this.#components = parts
    this.#log = parts.logger.forComponent('service')
  }

  get peerId (): PeerId {
    return this.#components.identity.peerId
  }
  get name (): string {
    return this.config.cluster.peername
  }
  get config (): Config {
    return this.#config
  }
  get cluster (): Cluster {
    return this.#peer
  }

  get connection (): ConnectionState {
    return this.#lifecycle.connection
  }

  get #running (): RunningPeer | undefined {
    return this.#lifecycle.run?.running
  }

  get #peer (): Peer {
    if (this.#running === undefined) throw new Error('the peer is not running. Call start() first')
    return this.#running.peer
  }

  reconfigure (next: Config): Pick<TakenOver, 'taken' | 'waiting'> {
    const { config, ...keys } = this.#reloaded(next)
    this.#config = config
    this.#running?.peer.consensus.trust.configure(config.consensus.crdt.trustedPeers)
    this.#running?.live.apply(config)
    return keys
  }

  #reloaded (next: Config): TakenOver {
    // Compare with the member list key that is in use, because `peers manage` replaces the key of a running peer. That
    // change must not be reported as needing a restart.
    const memberListKey = this.#running?.signer.list.key ?? this.config.cluster.memberListKey
    const running = { ...this.config, cluster: { ...this.config.cluster, memberListKey } }
    return reloadConfig(running, this.#components.options.configure?.(next) ?? next)
  }

  async start (options?: AbortOptions): Promise<void> {
    await this.#lifecycle.start(options)
  }

  async stop (): Promise<void> {
    await this.#lifecycle.stop()
  }

  #open (): ServerRun {
    const { folder, identity, logger, options } = this.#components
    const { allocator, informers, bootstrap = [], trustBootstrap = true, resync = false, restApi = true } = options
    const { environment = {}, editableConfig = options.config === undefined } = options
    const run: ServerRun = new ServerRun({
      folder,
      identity,
      logger,
      log: this.#log,
      config: () => this.#config,
      file: new ConfigFile({
        folder,
        environment: editableConfig ? environment : undefined,
        apply: (config) => void this.reconfigure(config),
        waiting: (config) => this.#reloaded(config).waiting
      }),
      hasApis: restApi,
      joinThrough: bootstrap,
      trustBootstrap,
      resync,
      allocator,
      informers,
      onStarted: (peer) => this.#attach(run, peer)
    })
    return run
  }

  #attach (run: ServerRun, peer: Peer): void {
    for (const [type, listeners] of this.#listeners) {
      for (const listener of listeners) peer.addEventListener(type, listener)
    }
    const update = (): void => this.#lifecycle.setConnection(run, peer.connection?.() ?? 'connecting')
    peer.addEventListener('connection:changed', update)
    update()
    peer.consensus.ended?.then(async (reason) => {
      this.#log.warn('stopping the peer:', reason.message)
      this.#end.resolve(reason)
      await this.#lifecycle.fail(run, reason)
    }).catch((error: unknown) => this.#log.error('the peer did not stop cleanly', error))
  }

  /** Resolves with the cluster API. If the peer is starting, waits for that first. */
  async #started (options?: AbortOptions): Promise<Peer> {
    await this.#lifecycle.started(options)
    if (this.#lifecycle.isStopped) throw new Error('the peer is stopped. Call start() first')
    return this.#peer
  }

  async [Symbol.asyncDispose] (): Promise<void> {
    await this.stop()
  }

  addresses (): readonly Multiaddr[] {
    return this.#running?.transport.addresses() ?? []
  }
  restAddresses (): readonly string[] {
    return this.#running?.rest?.addresses() ?? []
  }
  pinsvcAddresses (): readonly string[] {
    return this.#running?.pinsvc?.addresses() ?? []
  }
  proxyAddresses (): readonly string[] {
    return this.#running?.proxy?.addresses() ?? []
  }

  async ready (options: AbortOptions = {}): Promise<void> {
    await raceSignal((await this.#started(options)).ready(), options.signal)
  }
  async connected (options?: AbortOptions): Promise<void> {
    await this.#lifecycle.connected(options)
  }

  async synced (options: SyncedOptions = {}): Promise<void> {
    await synced(this.#client, options)
  }

  async pin (cid: CID, options?: Partial<PinOptions>, abort?: AbortOptions): Promise<Pin> {
    return await (await this.#started(abort)).pin(cid, options, abort)
  }
  async unpin (cid: CID, options?: AbortOptions): Promise<Pin> {
    return await (await this.#started(options)).unpin(cid, options)
  }
  async *pins (filter?: PinsFilter): AsyncGenerator<Pin> {
    yield* (await this.#started(filter)).pins(filter)
  }
  async status (cid: CID, options?: LocalOptions): Promise<GlobalPinInfo> {
    return await (await this.#started(options)).status(cid, options)
  }

  add (input: AddInput, options: NodeAddOptions = {}): AsyncIterable<Added> {
    return warnIfOnlyAwaited(
      yieldWithStreams(entriesOf(input), options, (entries) => this.#add(addEntriesOf(entries), options)),
      (message) => process.emitWarning(message)
    )
  }

  async *#add (
    entries: AsyncIterable<AddEntry>,
    { durable, onAdded, ...options }: NodeAddOptions
  ): AsyncGenerator<Added> {
    const roots = new AddedRoots(options, (message) => process.emitWarning(message))
    const pin = { ...defaultPinOptions, ...options.pin }
    const results = (await this.#started(options)).add(entries, {
      ...options,
      pin,
      onExisting: roots.onExisting,
      onAdded: onAdded && ((added) => {
        roots.record(added)
        return onAdded(added)
      })
    })
    for await (const added of results) {
      roots.record(added)
      yield added
    }
    if (durable === true) await roots.untilStored(this.#client, options)
  }

  async put (input: AddInput, options?: PutOptions): Promise<CID> {
    return await put(this, this.#client, input, options)
  }
  async get (path: CID | string, options?: AbortOptions): Promise<ContentNode> {
    const text = path.toString()
    return await (await this.#started(options)).content(text.startsWith('/') ? text : `/ipfs/${text}`, options)
  }
  async url (path: CID | string, options?: AbortOptions): Promise<string> {
    return await fileUrl(this.#client, String(path), options)
  }
  async helia (): Promise<Helia> {
    return await (await this.#lifecycle.started()).helia()
  }

  addEventListener<K extends keyof ClusterEvents> (type: K, listener: (event: ClusterEvents[K]) => void): void {
    if (type === 'connection:changed') return this.#events.addEventListener(type, listener)
    this.#listeners.getOrInsert(type, new Set()).add(listener as (event: Event) => void)
    this.#running?.peer.addEventListener(type, listener)
  }
  removeEventListener<K extends keyof ClusterEvents> (type: K, listener: (event: ClusterEvents[K]) => void): void {
    this.#listeners.get(type)?.delete(listener as (event: Event) => void)
    for (const emitter of [this.#events, this.#running?.peer]) emitter?.removeEventListener(type, listener)
  }
}
