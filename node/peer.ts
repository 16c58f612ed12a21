/** The ready-made full peer. It takes a configuration folder, and is a member of the cluster. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import type { Added, AddEntry, AddOptions } from '../src/adder/adder.ts'
import { raceSignal } from '../src/async/signals.ts'
import type { Cluster, ClusterEvents } from '../src/cluster/cluster.ts'
import type { Peer } from '../src/cluster/peer.ts'
import type { LocalOptions } from '../src/cluster/types.ts'
import type { AbortOptions, ComponentLogger, Logger, Startable } from '../src/component.ts'
import { silentLogger } from '../src/component.ts'
import type { Config, Environment } from '../src/config/config.ts'
import type { TakenOver } from '../src/config/take-over.ts'
import { takeOver } from '../src/config/take-over.ts'
import type { ContentNode } from '../src/ipfs/dag/content-reader.ts'
import type { GlobalPinInfo } from '../src/pin/pin-info.ts'
import type { Pin, PinOptions } from '../src/pin/pin.ts'
import { defaultPinOptions } from '../src/pin/pin.ts'
import type { PinsFilter } from '../src/pinset/pinset.ts'
import type { Folder } from './folder/folder.ts'
import { defaultFolder, folderAt, loadFolder } from './folder/folder.ts'
import type { Identity } from './folder/identity.ts'
import { exists, peerIdOf, setUpFolder } from './folder/setup.ts'
import type { RunningPeer } from './running-peer.ts'
import { runPeer } from './running-peer.ts'

export interface NodePeerOptions {
  /** Where configuration, identity and data are. @default IPFS_CLUSTER_PATH, else ~/.ipfs-cluster */
  readonly folder?: string | undefined
  /** @default the folder's service.json; where there is none, a new one with the embedded store is written */
  readonly config?: Config | undefined
  /** @default the folder's identity.json */
  readonly identity?: Identity | undefined
  /** `CLUSTER_*` variables, put in place of what the folder says. @default none */
  readonly environment?: Environment | undefined
  /** Changes the configuration last, after file and environment. The change is not saved. */
  readonly configure?: ((config: Config) => Config) | undefined
  /** Serve the REST API and the other APIs over HTTP that the configuration has. @default true */
  readonly restApi?: boolean | undefined
  /** Members to join through; each ends in /p2p/<peer ID>. @default none */
  readonly bootstrap?: readonly Multiaddr[] | undefined
  /** Trust the members of `bootstrap` until this peer stops. @default true */
  readonly trustBootstrap?: boolean | undefined
  /**
   * Begin with an empty pinset where the folder holds the state of a Go peer. The other members then fill it.
   * @default false: `start` rejects there
   */
  readonly resync?: boolean | undefined
  /** @default silent */
  readonly logger?: ComponentLogger | undefined
}

/** Options of `add`; what is left out has the cluster's defaults. */
export type NodeAddOptions = Omit<AddOptions, 'pin'> & { readonly pin?: Partial<PinOptions> | undefined }

/** A full peer in Node. */
export interface NodePeer extends Startable {
  readonly peerId: PeerId
  readonly name: string
  readonly config: Config
  /**
   * Applies the settings that need no restart: whom this peer trusts, and who may log in. Returns which keys those are,
   * and which wait for the next start.
   */
  readonly reconfigure: (config: Config) => Pick<TakenOver, 'taken' | 'waiting'>
  /** Everything a peer can do; the methods beside it are its most used ones. */
  readonly cluster: Cluster
  /** Where members reach this peer; each ends in /p2p/<peer ID>. */
  readonly addresses: () => readonly Multiaddr[]
  /** Multiaddresses of the REST API; none when it is off. */
  readonly restAddresses: () => readonly string[]
  /** Multiaddresses of the Pinning Service API; none when it is off. */
  readonly pinsvcAddresses: () => readonly string[]
  /** Multiaddresses of the IPFS proxy; none when it is off. */
  readonly proxyAddresses: () => readonly string[]
  /** Resolves once the IPFS behind the peer has answered and it takes part; the API works before. */
  readonly ready: (options?: AbortOptions) => Promise<void>
  /** With Raft: resolves with the reason when the peer is removed, or cannot be a member. It then stops by itself. */
  readonly ended: Promise<Error>
  readonly pin: (cid: CID, options?: Partial<PinOptions>, abort?: AbortOptions) => Promise<Pin>
  readonly unpin: (cid: CID, options?: AbortOptions) => Promise<Pin>
  /** Adds files and pins them; the last entry that comes back is the root. */
  readonly add: (
    entries: Iterable<AddEntry> | AsyncIterable<AddEntry>,
    options?: NodeAddOptions
  ) => AsyncIterable<Added>
  /** What is below a CID, or `CID/path`, that the cluster keeps. */
  readonly get: (path: CID | string, options?: AbortOptions) => Promise<ContentNode>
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
 * A peer of a configuration folder; `start` takes the folder's lock and runs it.
 *
 * @example
 * const peer = await createNodePeer({ folder: './peer' })
 * await peer.start()
 * await peer.ready()
 * for await (const { name, cid } of peer.add([{ kind: 'file', path: 'hello.txt', content: blob.stream() }])) {
 *   console.log(name, cid)
 * }
 * await peer.stop()
 */
export async function createNodePeer (options: NodePeerOptions = {}): Promise<NodePeer> {
  const { logger = silentLogger, environment = {} } = options
  const folder = folderAt(options.folder ?? defaultFolder(process.env))
  const log = logger.forComponent('config')
  if (options.config === undefined && !await exists(folder.config)) {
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
  return new FullPeer({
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

async function* iterate<T> (items: Iterable<T> | AsyncIterable<T>): AsyncGenerator<T> {
  yield* items
}

class FullPeer implements NodePeer {
  readonly #components: Omit<Components, 'config'>
  readonly #log: Logger
  #config: Config
  readonly #abort = new AbortController()
  readonly #end = Promise.withResolvers<Error>()
  readonly ended = this.#end.promise
  #running: RunningPeer | undefined
  #starting: Promise<void> | undefined
  #joining: Promise<void> = Promise.resolve()
  #stopping: Promise<void> | undefined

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
    if (this.#running === undefined) throw new Error('the peer is not running: call start first')
    return this.#running.peer
  }

  reconfigure (next: Config): Pick<TakenOver, 'taken' | 'waiting'> {
    const { config, ...keys } = takeOver(this.config, this.#components.options.configure?.(next) ?? next)
    this.#config = config
    this.#running?.peer.consensus.trust.configure(config.consensus.crdt.trustedPeers)
    return keys
  }

  async start (abort?: AbortOptions): Promise<void> {
    this.#starting ??= this.#start(abort).finally(() => {
      this.#starting = undefined
    })
    await this.#starting
  }

  async #start (abort?: AbortOptions): Promise<void> {
    if (this.#running !== undefined) return
    const { folder, identity, logger, options: { bootstrap = [], resync = false, restApi = true } } = this.#components
    this.#running = await runPeer({
      folder,
      identity,
      logger,
      config: () => this.#config,
      hasApis: restApi,
      joinThrough: bootstrap,
      resync
    }, abort)
    const { consensus } = this.#peer
    // Raft joins by itself, since it has to decide about its log first.
    if (consensus.name === 'crdt') this.#joining = this.#join()
    consensus.ended?.then(async (reason) => {
      this.#log.warn('this peer stops:', reason.message)
      this.#end.resolve(reason)
      await this.stop()
    }).catch((error: unknown) => this.#log.error('the peer did not stop cleanly', error))
  }

  async #join (): Promise<void> {
    const { bootstrap = [], trustBootstrap = true } = this.#components.options
    for (const address of bootstrap) {
      const id = peerIdOf(address)
      if (trustBootstrap && id !== undefined) this.#peer.consensus.trust.trust(id)
      try {
        await this.#peer.join(address, { signal: this.#abort.signal })
      } catch (error) {
        if (this.#abort.signal.aborted) return
        this.#log.error(`bootstrap to ${address.toString()} failed:`, error)
      }
    }
  }

  async stop (): Promise<void> {
    await (this.#stopping ??= this.#stop())
  }

  async #stop (): Promise<void> {
    this.#abort.abort(new Error('the peer stops'))
    // A start that fails has told who asked for it.
    await this.#starting?.catch(() => {})
    await this.#joining
    await this.#running?.stop()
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
  add (entries: Iterable<AddEntry> | AsyncIterable<AddEntry>, options: NodeAddOptions = {}): AsyncIterable<Added> {
    return this.#peer.add(iterate(entries), { ...options, pin: { ...defaultPinOptions, ...options.pin } })
  }
  async get (path: CID | string, options?: AbortOptions): Promise<ContentNode> {
    const text = path.toString()
    return await this.#peer.content(text.startsWith('/') ? text : `/ipfs/${text}`, options)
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
