/**
 * Runs Raft members in one process, with an in-memory network and storage, and a simulated clock that runs as fast as
 * possible.
 */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { onTestFinished } from 'vitest'
import { replacing } from '../../../../../src/base/collections/override-methods.ts'
import { concat } from '../../../../../src/base/encoding/bytes.ts'
import { StoreError } from '../../../../../src/base/store/errors.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import type { Store } from '../../../../../src/base/store/store.ts'
import type { PeerOptions } from '../../../../../src/cluster/components.ts'
import { informers } from '../../../../../src/cluster/informer/index.ts'
import type { Peer } from '../../../../../src/cluster/peer.ts'
import { defaultsOf } from '../../../../../src/config/schema/schema.ts'
import { raftSchema } from '../../../../../src/config/sections/raft.ts'
import { createAdder } from '../../../../../src/content/adder/unixfs.ts'
import { createPeer } from '../../../../../src/create-peer.ts'
import { pinEditor } from '../../../../../src/features/editing/pin-editor.ts'
import type { AddressBook, Transport } from '../../../../../src/network/transport/transport.ts'
import type { RaftOptions } from '../../../../../src/pinset/consensus/raft/options.ts'
import { RaftConsensus } from '../../../../../src/pinset/consensus/raft/raft-consensus.ts'
import type {
  MembershipState,
  RaftStorage,
  RaftStores,
  SnapshotFiles
} from '../../../../../src/pinset/consensus/raft/storage.ts'
import { namesOf, testPin } from '../../../../contract/consensus.ts'
import { collect, ManualClock, testPeer, testPeers } from '../../../../contract/values.ts'
import { MemoryConnector } from '../../../../doubles/memory-connector.ts'
import { createMemoryNetwork } from '../../../../doubles/memory-network.ts'
import { seededRandom } from '../../../../doubles/random.ts'
import { pieces } from '../../../../fuzz/decoder.ts'

const chunkBytes = 64 << 10

async function* fileChunks (bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes)
}

export class MemoryStorage implements RaftStorage {
  log = new MemoryStore()
  pinset = new MemoryStore()
  readonly files = new Map<number, Uint8Array>()
  backups = 0
  syncs = 0
  isFull = false
  #standing: MembershipState = 'new'

  readonly snapshots: SnapshotFiles = {
    write: async ({ index }, chunks) => void this.files.set(index, concat(await collect(chunks))),
    read: async ({ index }, use) => {
      const bytes = this.files.get(index)
      if (bytes === undefined) throw new StoreError('damaged', 'the snapshot is missing')
      return await use({ size: bytes.length, chunks: bytes.length > chunkBytes ? fileChunks(bytes) : pieces(bytes) })
    },
    removeBefore: async (before) => {
      for (const index of this.files.keys()) if (index < before) this.files.delete(index)
    }
  }

  async open (): Promise<RaftStores> {
    const onDisk = (store: Store): Store =>
      replacing(store, {
        batch: async (operations, options) => {
          if (this.isFull) throw new StoreError('full', 'no space left on the disk')
          if (options?.sync === true) this.syncs++
          await store.batch(operations)
        }
      })
    return { log: onDisk(this.log), pinset: onDisk(this.pinset), hasLostWrites: false, close: async () => {} }
  }

  async backUp (): Promise<void> {
    this.log = new MemoryStore()
    this.pinset = new MemoryStore()
    this.files.clear()
    this.backups++
  }

  async membership (): Promise<MembershipState> {
    return this.#standing
  }

  async setMembership (standing: MembershipState): Promise<void> {
    this.#standing = standing
  }
}

export interface WrappedTransport {
  readonly transport: Transport
  readonly addressBook?: Pick<AddressBook, 'remember'>
}

export class MemoryMember {
  readonly peerId: PeerId
  readonly transport: Transport
  /** The recorded pinset events, each as `pinned CID NAME` or `unpinned CID`. */
  readonly hookCalls: string[] = []
  readonly lines: string[] = []
  storage = new MemoryStorage()
  peer!: Peer
  readonly #cluster: MemoryCluster

  constructor (cluster: MemoryCluster, number: number) {
    this.#cluster = cluster
    this.peerId = testPeer(number)
    this.transport = cluster.network.join(this.peerId)
  }

  get consensus (): RaftConsensus {
    return this.peer.consensus as RaftConsensus
  }
  get addresses (): readonly Multiaddr[] {
    return this.transport.addresses()
  }

  async start (more: Partial<RaftOptions> = {}): Promise<this> {
    const { clock, random, options, peerOptions } = this.#cluster
    const { storage } = this
    const { transport, addressBook } = this.#cluster.wrap(this.transport)
    const write = (...words: unknown[]): void => void this.lines.push(words.join(' '))
    const logger = { forComponent: () => ({ debug: () => {}, info: write, warn: write, error: write }) }
    this.peer = this.#cluster.createPeer(
      {
        transport,
        clock,
        logger,
        connector: new MemoryConnector(),
        informers: [informers.disk(), informers.tags()],
        adder: createAdder,
        ...this.#cluster.hasEditors ? { store: new MemoryStore(), pinEditor: pinEditor() } : {},
        consensus: ({ hooks }) =>
          new RaftConsensus({ transport, addressBook, storage, clock, random, logger, hooks }, { ...options, ...more })
      },
      { peername: this.peerId.toString(), ...peerOptions }
    )
    this.peer.addEventListener('pin:added', ({ detail }) => this.hookCalls.push(`pinned ${detail.cid} ${detail.name}`))
    this.peer.addEventListener('pin:removed', ({ detail }) => this.hookCalls.push(`unpinned ${detail}`))
    await this.peer.start()
    return this
  }

  async stop (): Promise<void> {
    await this.peer.stop()
  }
}

export class MemoryCluster {
  readonly clock = new ManualClock()
  readonly random = seededRandom(1)
  readonly network = createMemoryNetwork({ clock: this.clock })
  /** Wraps the transport of each member that starts from now on. */
  wrap = (transport: Transport): WrappedTransport => ({ transport })
  /** Creates the peer of each member that starts from now on. */
  createPeer = createPeer
  /** Gives each member that starts from now on a pin editor. */
  hasEditors = false
  readonly members: MemoryMember[] = []
  readonly options: RaftOptions
  readonly peerOptions: Partial<PeerOptions>

  constructor (options: Partial<RaftOptions> = {}, peerOptions: Partial<PeerOptions> = {}) {
    this.options = {
      ...defaultsOf(raftSchema),
      peerWatchInterval: 5000,
      leaveOnShutdown: false,
      joinThrough: [],
      knownAddresses: [],
      ...options
    }
    this.peerOptions = peerOptions
    let isOver = false
    const running = (async () => {
      while (!isOver) await this.clock.advance(25)
    })()
    onTestFinished(async () => {
      await Promise.all(this.members.map(async (member) => await member.stop()))
      isOver = true
      await running
    })
  }

  async add (options: Partial<RaftOptions> = {}): Promise<MemoryMember> {
    const member = new MemoryMember(this, this.members.length + 1)
    this.members.push(member)
    return await member.start(options)
  }

  /** Founds a cluster. Resolves with its members, leader first, once all are ready. */
  async found (count: number): Promise<readonly [MemoryMember, MemoryMember, MemoryMember, ...MemoryMember[]]> {
    const initPeerset = testPeers(this.members.length + count).slice(-count)
    const members = await Promise.all(initPeerset.map(async () => await this.add({ initPeerset })))
    for (const { peer } of members) await peer.ready()
    const leads = ({ consensus }: MemoryMember): number => Number(consensus.isInCharge() === true)
    return members.sort((one, other) => leads(other) - leads(one)) as never
  }

  /** Waits for a condition. Throws after five minutes of simulated time. */
  async until (holds: () => boolean | Promise<boolean>): Promise<void> {
    for (const end = this.clock.now() + 300_000; !await holds(); await this.clock.sleep(25)) {
      if (this.clock.now() > end) throw new Error(`timed out waiting for the condition: ${holds.toString()}`)
    }
  }
}

/** Pins the test CIDs with these numbers, each named after its number. */
export const put = async ({ consensus }: MemoryMember, ...numbers: number[]): Promise<unknown> =>
  await Promise.all(numbers.map(async (number) => await consensus.log.put(testPin(number, { name: `${number}` }))))

export const votersOf = async ({ consensus }: MemoryMember): Promise<number> => (await consensus.peerset.peers()).length

/** Returns the sorted names of all acknowledged pins. */
export async function confirmedNames ({ consensus }: MemoryMember): Promise<readonly string[]> {
  await consensus.log.confirm?.()
  return (await namesOf(consensus)).sort()
}
