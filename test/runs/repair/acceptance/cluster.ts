/** The real daemons of the acceptance run. */
import { privateKeyToProtobuf } from '@libp2p/crypto/keys'
import { base64pad } from 'multiformats/bases/base64'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createIdentity } from '../../../../node/folder/identity.ts'
import { output } from '../../../interop/members.ts'
import { createGoPeer, createKubo, type DaemonProcess, type Kubo, newSecret } from '../../../interop/programs.ts'
import { freePort } from '../../../ports.ts'
import { createPeerProcess } from '../../../processes.ts'
import { startReady } from '../../raft/processes.ts'
import { BlockFolder } from './stores.ts'

/** `embedded` and `kubo` are trusted pinswarm servers. A follower has the embedded store, and no peer trusts it. */
export type Kind = 'embedded' | 'kubo' | 'go' | 'follower'

export interface Peer {
  readonly name: string
  readonly kind: Kind
  readonly id: string
  readonly address: string
  readonly base: string
  readonly host: string
  readonly daemon: DaemonProcess
  readonly kubo: Kubo | undefined
  readonly blocks: BlockFolder
  state: 'down' | 'up' | 'gone'
}

export interface ClusterOptions {
  readonly consensus: 'crdt' | 'raft'
  /** In seconds. */
  readonly grace: number
  /** The folder for the daemons' logs. */
  readonly logs: string
}

interface Identity {
  readonly id: string
  readonly key: string
}

/** The number of identities that are trusted in advance, for the servers that join later. */
const spareIdentities = 10

async function newIdentity (): Promise<Identity> {
  const { peerId, privateKey } = await createIdentity()
  return { id: peerId.toString(), key: base64pad.baseEncode(privateKeyToProtobuf(privateKey)) }
}

export const isServer = ({ kind }: Peer): boolean => kind === 'embedded' || kind === 'kubo'

export async function request (peer: Peer, path: string, init: RequestInit = {}): Promise<string> {
  const response = await fetch(peer.base + path, { signal: AbortSignal.timeout(300_000), ...init })
  const text = await response.text()
  if (!response.ok) throw new Error(`${peer.name}: ${init.method ?? 'GET'} ${path}: ${response.status} ${text}`)
  return text
}

export const linesOf = <T>(text: string): T[] =>
  text.split('\n').flatMap((line) => line === '' ? [] : JSON.parse(line) as T)

export class Cluster {
  readonly options: ClusterOptions
  readonly peers: Peer[] = []
  readonly #secret = newSecret()
  #unused: Identity[] = []
  #trusted = ''

  constructor (options: ClusterOptions) {
    this.options = options
  }

  get running (): readonly Peer[] {
    return this.peers.filter(({ state }) => state === 'up')
  }

  /** The peers that still have a disk. */
  get present (): readonly Peer[] {
    return this.peers.filter(({ state }) => state !== 'gone')
  }

  /** The running pinswarm servers, sorted by peer ID. The first one is the active reconciler. */
  get servers (): readonly Peer[] {
    return this.running.filter(isServer).toSorted((one, other) => one.id < other.id ? -1 : 1)
  }

  /** The server that receives the operator's requests. */
  get entry (): Peer {
    const entry = this.servers.at(-1)
    if (entry === undefined) throw new Error('no server is running')
    return entry
  }

  async ctl (...args: string[]): Promise<string> {
    return await output('ipfs-cluster-ctl', ['--host', this.entry.host, ...args])
  }

  async found (kinds: readonly Kind[]): Promise<void> {
    this.#unused = await Promise.all(Array.from({ length: kinds.length + spareIdentities }, newIdentity))
    this.#trusted = this.#unused.map(({ id }) => id).join()
    await rm(this.options.logs, { recursive: true, force: true })
    await this.join(kinds)
  }

  /** Starts new peers, one after another. */
  async join (kinds: readonly Kind[]): Promise<readonly Peer[]> {
    const peers = []
    for (const kind of kinds) {
      const known = this.servers.slice(-1).map(({ address }) => address)
      const peer = await this.#create(kind)
      await this.#start(peer, known.length === 0 ? [] : ['--bootstrap', known.join(), '--no-trust'])
      peers.push(peer)
    }
    return peers
  }

  /** Kills the peer and its kubo, as a power cut does. */
  async crash (peer: Peer): Promise<void> {
    peer.state = 'down'
    await Promise.all([peer.daemon.stop('SIGKILL'), peer.kubo?.stop('SIGKILL')])
  }

  async restart (peer: Peer): Promise<void> {
    await peer.kubo?.start()
    await this.#start(peer, [])
  }

  /** Kills the peer and deletes its disk. */
  async destroy (peer: Peer): Promise<void> {
    try {
      await this.crash(peer)
    } finally {
      peer.state = 'gone'
      await Promise.all([peer.daemon.remove(), peer.kubo?.remove()])
    }
  }

  async close (): Promise<void> {
    try {
      await all(this.present.map(async (peer) => await this.destroy(peer)))
    } finally {
      await this.saveLogs()
    }
  }

  async saveLogs (): Promise<void> {
    await mkdir(this.options.logs, { recursive: true })
    for (const { name, id, daemon, kubo } of this.peers) {
      await writeFile(join(this.options.logs, `${name}.log`), `${id}\n${daemon.log()}${kubo?.log() ?? ''}`)
    }
  }

  async #start (peer: Peer, args: readonly string[]): Promise<void> {
    await startReady(peer.daemon, args)
    peer.state = 'up'
  }

  async #create (kind: Kind): Promise<Peer> {
    const { consensus, grace } = this.options
    const identity = kind === 'follower' ? await newIdentity() : this.#unused.pop()
    if (identity === undefined) throw new Error('no trusted identity is left')
    const { id, key } = identity
    const name = `${kind}-${id.slice(-4)}`
    const listen = `/ip4/127.0.0.1/tcp/${await freePort()}`
    const env = {
      CLUSTER_ID: id,
      CLUSTER_PRIVATEKEY: key,
      CLUSTER_LISTENMULTIADDRESS: listen,
      CLUSTER_PEERADDRESSES: this.running.map(({ address }) => address).join(),
      CLUSTER_MONITORPINGINTERVAL: `${grace / 4}s`,
      CLUSTER_DISK_METRICTTL: `${2 * grace}s`,
      CLUSTER_TAGS_METRICTTL: `${2 * grace}s`,
      CLUSTER_IPFSHTTP_CONNECTSWARMSDELAY: '1s',
      // The replicas are counted on the disks, where a pack would still show a deleted block.
      CLUSTER_HELIA_FORMAT: 'files',
      CLUSTER_DISABLEREPINNING: 'true',
      CLUSTER_FOLLOWERMODE: String(kind === 'follower'),
      CLUSTER_DIALPEERTIMEOUT: `${grace}s`,
      CLUSTER_CRDT_TRUSTEDPEERS: this.#trusted,
      CLUSTER_CRDT_REBROADCASTINTERVAL: `${grace / 2}s`,
      CLUSTER_RAFT_HEARTBEATTIMEOUT: `${grace / 10}s`,
      CLUSTER_RAFT_ELECTIONTIMEOUT: `${grace / 10}s`,
      CLUSTER_RAFT_LEADERLEASETIMEOUT: `${grace / 10}s`,
      CLUSTER_RAFT_WAITFORLEADERTIMEOUT: `${2 * grace}s`,
      CLUSTER_REPLICATION_REPAIR: 'true',
      CLUSTER_REPLICATION_REBALANCE: 'true',
      CLUSTER_REPLICATION_GRACEPERIOD: `${grace}s`,
      CLUSTER_REPLICATION_SCRUBINTERVAL: `${2 * grace}s`
    }
    const kubo = kind === 'go' || kind === 'kubo' ? await createKubo() : undefined
    const settings = { name, secret: this.#secret, consensus, env }
    try {
      await kubo?.start()
      const repository = kubo && (JSON.parse(await kubo.call('repo/stat')) as { RepoPath: string }).RepoPath
      const daemon = kind === 'go'
        ? await createGoPeer({ ...settings, kuboApiPort: kubo?.apiPort ?? 0 })
        : await createPeerProcess({ ...settings, ipfs: kubo?.apiPort ?? 'helia' })
      const blocks = repository === undefined
        ? new BlockFolder(join(daemon.folder, 'helia/blocks'), 'embedded')
        : new BlockFolder(join(repository, 'blocks'), 'kubo')
      const { base, host } = daemon
      const peer: Peer = {
        name,
        kind,
        id,
        address: `${listen}/p2p/${id}`,
        base,
        host,
        daemon,
        kubo,
        blocks,
        state: 'down'
      }
      this.peers.push(peer)
      return peer
    } catch (error) {
      await kubo?.stop('SIGKILL')
      await kubo?.remove()
      throw error
    }
  }
}

/** Like `Promise.all`, but waits for every promise, so that no daemon starts after the cleanup. */
export async function all<T> (promises: ReadonlyArray<Promise<T>>): Promise<T[]> {
  await Promise.allSettled(promises)
  return await Promise.all(promises)
}
