/** The ready-made server, which runs a cluster peer from a configuration folder. */
import type { Helia } from '@helia/interface'
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { type Api, createLocalApi } from '../src/api/api.ts'
import { ClusterClient, localTransport } from '../src/api/client.ts'
import { type AddInput, entriesOf, warnIfOnlyAwaited } from '../src/api/client/add-input.ts'
import { type NameClient, nameClient } from '../src/api/client/name-client/name-client.ts'
import { type UploadEntries } from '../src/api/client/upload.ts'
import { type Content } from '../src/api/multipart/writer.ts'
import { nameRoutes } from '../src/api/routes/names.ts'
import { raceSignal } from '../src/base/async/signals.ts'
import { TaskGroup } from '../src/base/async/task-group.ts'
import type { AbortOptions, ComponentLogger, Logger, Startable } from '../src/base/component.ts'
import { silentLogger } from '../src/base/component.ts'
import type { Allocator } from '../src/cluster/allocator/allocator.ts'
import type { Cluster, ClusterEvents } from '../src/cluster/cluster.ts'
import type { InformerFactory } from '../src/cluster/informer/index.ts'
import type { Peer } from '../src/cluster/peer.ts'
import type { LocalOptions } from '../src/cluster/types.ts'
import type { Config, Environment } from '../src/config/config.ts'
import type { TakenOver } from '../src/config/take-over.ts'
import { reloadConfig } from '../src/config/take-over.ts'
import type { Added, AddEntry, AddOptions } from '../src/content/adder/adder.ts'
import type { ContentNode } from '../src/content/ipfs/dag/content-reader.ts'
import { keptExpiryNote } from '../src/model/pin/kept-options.ts'
import type { GlobalPinInfo } from '../src/model/pin/pin-info.ts'
import type { Pin, PinOptions } from '../src/model/pin/pin.ts'
import { defaultPinOptions } from '../src/model/pin/pin.ts'
import type { PinsFilter } from '../src/pinset/reader/pinset.ts'
import type { RunningPeer } from './compose.ts'
import { runPeer } from './compose.ts'
import type { Folder } from './folder/folder.ts'
import { defaultFolder, folderAt, loadFolder } from './folder/folder.ts'
import type { Identity } from './folder/identity.ts'
import { needsSetup, peerIdOf, setUpFolder } from './folder/setup.ts'
import { LazyHelia } from './ipfs/lazy-helia.ts'
import { ConfigFile } from './settings/config-file.ts'
import { joinThrough } from './transport/join-through.ts'
import { keepingSockets } from './transport/lasting-listener.ts'

export interface NodePeerOptions {
  /** Folder for the configuration, identity and data. Defaults to `IPFS_CLUSTER_PATH`, or else `~/.ipfs-cluster`. */
  readonly folder?: string | undefined
  /**
   * The configuration. Defaults to the folder's service.json. In a new folder, a configuration that uses the
   * embedded store is written.
   */
  readonly config?: Config | undefined
  /** Defaults to the folder's identity.json. */
  readonly identity?: Identity | undefined
  /** `CLUSTER_*` environment variables that override the folder's configuration. @default {} */
  readonly environment?: Environment | undefined
  /** Modifies the configuration after the file and environment variables are applied. The change is not saved. */
  readonly configure?: ((config: Config) => Config) | undefined
  /**
   * Whether `POST /settings` may edit the folder's service.json and apply it. Set this only if `config` equals that file
   * with `environment` applied.
   * @default true, unless `config` is given
   */
  readonly editableConfig?: boolean | undefined
  /** Serve the REST API and the other configured HTTP APIs. @default true */
  readonly restApi?: boolean | undefined
  /** Addresses of peers to join through, each ending in /p2p/<peer ID>. @default [] */
  readonly bootstrap?: readonly Multiaddr[] | undefined
  /** Trust the `bootstrap` peers until this peer stops. The payer of rewards never trusts them. @default true */
  readonly trustBootstrap?: boolean | undefined
  /**
   * If the folder contains a Go peer's state, start with an empty pinset and sync from the other peers. If this option
   * is false, `start` rejects for such a folder.
   * @default false
   */
  readonly resync?: boolean | undefined
  /**
   * Selects the peers that hold a pin. Give every peer that pins the same allocator.
   * @default the balanced allocator, as configured in `allocator.balanced`
   */
  readonly allocator?: Allocator | undefined
  /** Informers to run in addition to the configured ones. Their metrics are available to allocators. @default [] */
  readonly informers?: readonly InformerFactory[] | undefined
  /** @default silent */
  readonly logger?: ComponentLogger | undefined
}

/** Options for `add`. Omitted options use the cluster's defaults. */
export type NodeAddOptions = Omit<AddOptions, 'pin'> & { readonly pin?: Partial<PinOptions> | undefined }

/** A server running in Node.js. */
export interface NodePeer extends Startable {
  readonly peerId: PeerId
  readonly name: string
  readonly config: Config
  /**
   * Applies the settings that need no restart: trusted peers, API credentials and those of `POST /settings`. Returns
   * the changed keys in two lists: `taken` (applied now) and `waiting` (require a restart).
   */
  readonly reconfigure: (config: Config) => Pick<TakenOver, 'taken' | 'waiting'>
  /** The complete cluster API. The other methods of this interface are shortcuts to its most common operations. */
  readonly cluster: Cluster
  /** Like `ClusterClient.names`, but works without the REST API. `watch` ends when the peer stops. */
  readonly names: NameClient
  /** Returns the addresses at which other peers reach this one, each ending in /p2p/<peer ID>. */
  readonly addresses: () => readonly Multiaddr[]
  /** Returns the multiaddrs of the REST API, or an empty list if it is disabled. */
  readonly restAddresses: () => readonly string[]
  /** Returns the multiaddrs of the Pinning Service API, or an empty list if it is disabled. */
  readonly pinsvcAddresses: () => readonly string[]
  /** Returns the multiaddrs of the IPFS proxy, or an empty list if it is disabled. */
  readonly proxyAddresses: () => readonly string[]
  /**
   * Resolves once the peer's IPFS node has responded and the peer participates in the cluster. The HTTP APIs already
   * accept requests before then.
   */
  readonly ready: (options?: AbortOptions) => Promise<void>
  /**
   * With Raft, resolves with the reason when the peer is removed or cannot be a member. The peer then stops
   * automatically.
   */
  readonly ended: Promise<Error>
  readonly pin: (cid: CID, options?: Partial<PinOptions>, abort?: AbortOptions) => Promise<Pin>
  readonly unpin: (cid: CID, options?: AbortOptions) => Promise<Pin>
  /** Adds and pins files while the caller iterates over the result. The last entry yielded is the root. */
  readonly add: (
    entries: AddInput | Iterable<AddEntry> | AsyncIterable<AddEntry>,
    options?: NodeAddOptions
  ) => AsyncIterable<Added>
  /** Returns the file or directory at a CID or `CID/path` that the cluster stores. */
  readonly get: (path: CID | string, options?: AbortOptions) => Promise<ContentNode>
  /**
   * Returns the Helia node of the embedded store, for modules such as `@helia/unixfs`. Rejects if the peer uses kubo or
   * is not running.
   */
  readonly helia: () => Promise<Helia>
  readonly pins: (filter?: PinsFilter) => AsyncIterable<Pin>
  readonly status: (cid: CID, options?: LocalOptions) => Promise<GlobalPinInfo>
  readonly addEventListener: <K extends keyof ClusterEvents>(
    type: K,
    listener: (event: ClusterEvents[K]) => void
  ) => void
  readonly removeEventListener: <K extends keyof ClusterEvents>(
    type: K,
    listener: (event: ClusterEvents[K]) => void
  ) => void
  readonly [Symbol.asyncDispose]: () => Promise<void>
}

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
async function* withStreams (entries: UploadEntries): AsyncGenerator<AddEntry> {
  for await (const entry of entries) {
    yield entry.kind === 'file' ? { ...entry, content: chunksOf(entry.content) } : entry
  }
}

class ServerPeer implements NodePeer {
  readonly #components: Omit<Components, 'config'>
  readonly #log: Logger
  #config: Config
  readonly #tasks = new TaskGroup()
  readonly #end = Promise.withResolvers<Error>()
  readonly ended = this.#end.promise
  readonly #helia = new LazyHelia()
  #running: RunningPeer | undefined
  #stopping: Promise<void> | undefined
  /** The in-process API behind `names`. It is created on first use. */
  #localApi: Api | undefined
  readonly names = nameClient(
    new ClusterClient({
      url: 'http://peer.invalid',
      transport: async (request) => {
        if (this.#stopping !== undefined) throw new Error('the peer has stopped')
        return await localTransport(this.#localApi ??= createLocalApi(this.#peer, { routes: nameRoutes }))(request)
      }
    }),
    { isStopped: () => this.#stopping !== undefined }
  )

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

  async start (abort?: AbortOptions): Promise<void> {
    await this.#tasks.singleFlight('start', async () => await keepingSockets(async () => await this.#start(abort)))
  }

  async #start (abort?: AbortOptions): Promise<void> {
    if (this.#running !== undefined) return
    const { folder, identity, logger, options } = this.#components
    const { allocator, informers, bootstrap = [], resync = false, restApi = true } = options
    const { environment = {}, editableConfig = options.config === undefined } = options
    this.#running = await runPeer({
      folder,
      identity,
      logger,
      config: () => this.#config,
      file: new ConfigFile({
        folder,
        environment: editableConfig ? environment : undefined,
        apply: (config) => void this.reconfigure(config),
        waiting: (config) => this.#reloaded(config).waiting
      }),
      hasApis: restApi,
      joinThrough: bootstrap,
      resync,
      allocator,
      informers
    }, abort)
    const { consensus } = this.#peer
    // Join the bootstrap peers here only if the consensus is CRDT. The Raft component joins them itself, because it
    // must first decide what to do with its existing log.
    if (consensus.name === 'crdt') void this.#tasks.track(this.#join())
    consensus.ended?.then(async (reason) => {
      this.#log.warn('stopping the peer:', reason.message)
      this.#end.resolve(reason)
      await this.stop()
    }).catch((error: unknown) => this.#log.error('the peer did not stop cleanly', error))
  }

  async #join (): Promise<void> {
    const { bootstrap = [], trustBootstrap = true } = this.#components.options
    // A restored payer starts from an owner's address. If it trusted that owner, the owner could pin to pay itself.
    const isPayer = this.config.rewards?.payer === this.peerId.toString()
    await Promise.all(bootstrap.map(async (address) => {
      const id = peerIdOf(address)
      if (trustBootstrap && !isPayer && id !== undefined) this.#peer.consensus.trust.trust(id)
      await joinThrough(this.#peer, address, this.#log, this.#tasks.signal)
    }))
  }

  async stop (): Promise<void> {
    await (this.#stopping ??= keepingSockets(async () => await this.#stop()))
  }

  async #stop (): Promise<void> {
    this.#tasks.abort()
    this.#localApi?.close()
    // Ignore a startup error, because the caller of `start` has already received it.
    await this.#tasks.idle()
    try {
      await this.#helia.stop()
    } finally {
      await this.#running?.stop()
    }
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

  async ready ({ signal }: AbortOptions = {}): Promise<void> {
    await raceSignal(this.#peer.ready(), signal)
  }

  async pin (cid: CID, options?: Partial<PinOptions>, abort?: AbortOptions): Promise<Pin> {
    return await this.#peer.pin(cid, options, abort)
  }
  async unpin (cid: CID, options?: AbortOptions): Promise<Pin> {
    return await this.#peer.unpin(cid, options)
  }
  add (entries: AddInput, options: NodeAddOptions = {}): AsyncIterable<Added> {
    const pin = { ...defaultPinOptions, ...options.pin }
    const onExisting = options.onExisting ?? (({ cid, keptExpiry }) => {
      if (keptExpiry === true) process.emitWarning(keptExpiryNote(cid))
    })
    const results = this.#peer.add(withStreams(entriesOf(entries)), { ...options, pin, onExisting })
    return warnIfOnlyAwaited(results, (message) => process.emitWarning(message))
  }
  async get (path: CID | string, options?: AbortOptions): Promise<ContentNode> {
    const text = path.toString()
    return await this.#peer.content(text.startsWith('/') ? text : `/ipfs/${text}`, options)
  }

  async helia (): Promise<Helia> {
    if (this.#running === undefined || this.#stopping !== undefined) {
      throw new Error('the peer is not running. Call start() first')
    }
    return await this.#helia.get(this.#running.embedded)
  }

  pins (filter?: PinsFilter): AsyncIterable<Pin> {
    return this.#peer.pins(filter)
  }
  async status (cid: CID, options?: LocalOptions): Promise<GlobalPinInfo> {
    return await this.#peer.status(cid, options)
  }
  addEventListener<K extends keyof ClusterEvents> (type: K, listener: (event: ClusterEvents[K]) => void): void {
    this.#peer.addEventListener(type, listener)
  }
  removeEventListener<K extends keyof ClusterEvents> (type: K, listener: (event: ClusterEvents[K]) => void): void {
    this.#peer.removeEventListener(type, listener)
  }
}
