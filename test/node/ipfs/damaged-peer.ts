/** A test fixture for damaging block files: an embedded store on a real disk, together with its pin tracker. */
import type { CID } from 'multiformats/cid'
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, vi } from 'vitest'
import { FileBlocks } from '../../../node/ipfs/files/file-blocks.ts'
import { silentLogger, systemClock } from '../../../src/base/component.ts'
import { MemoryStore } from '../../../src/base/store/memory.ts'
import { verifyPins } from '../../../src/cluster/ipfs/verify.ts'
import { statelessTracker } from '../../../src/cluster/tracker/stateless.ts'
import { HeliaConnector } from '../../../src/content/ipfs/embedded/helia.ts'
import { peerConnector } from '../../../src/content/ipfs/peer-connector.ts'
import { blockKey } from '../../../src/model/blocks/block.ts'
import type { Block } from '../../../src/model/blocks/connector.ts'
import type { Pin } from '../../../src/model/pin/pin.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { putAll } from '../../contract/ipfs-connector.ts'
import { TestPinset } from '../../contract/tracker.ts'
import { collect, testPeer } from '../../contract/values.ts'
import { silentNetwork } from '../../doubles/silent-network.ts'
import { withoutCluster } from '../../doubles/without-cluster.ts'

export const damageKinds = ['flipped bit', 'truncated', 'missing', 'I/O error'] as const
export type Damage = typeof damageKinds[number]

export interface Dag {
  readonly root: Block
  readonly blocks: readonly Block[]
}

const self = testPeer(1)
const unavailable = async (): Promise<never> => {
  throw new Error('no peer has the block')
}

export class DamagedPeer {
  readonly store = Object.assign(new MemoryStore(), { close: async () => {} })
  readonly pinset = Object.assign(new TestPinset(), { count: () => 0 })
  /** Status events of the tracker, as `<CID> <status> <error>`. */
  readonly events: string[] = []
  readonly #remoteBlocks = new Map<string, Uint8Array>()
  readonly #storageMax: bigint
  #folder = ''
  #running: { readonly connector: HeliaConnector, readonly tracker: ReturnType<typeof statelessTracker> } | undefined

  constructor (storageMax = 1_000_000n) {
    this.#storageMax = storageMax
  }

  get connector (): HeliaConnector {
    return this.#components().connector
  }

  get tracker (): ReturnType<typeof statelessTracker> {
    return this.#components().tracker
  }

  #components () {
    if (this.#running === undefined) throw new Error('the peer is not running')
    return this.#running
  }

  /** Starts or restarts the peer. As in a real daemon, the tracker recovers all pins at startup. */
  async start (): Promise<this> {
    await this.stop()
    this.#folder ||= await mkdtemp(join(tmpdir(), 'pinswarm-damage-'))
    const fetchNow = async (cid: CID) => this.#remoteBlocks.get(blockKey(cid))
    const connector = new HeliaConnector({
      storage: await FileBlocks.open(this.#folder, this.#storageMax, silentLogger.forComponent(''), {
        sync: false,
        records: this.store
      }),
      store: this.store,
      members: { fetchNow, fetch: unavailable },
      network: { ...silentNetwork, fetch: unavailable },
      logger: silentLogger
    })
    const identity = () => ({ peerName: '', ipfsAddresses: [] })
    const tracker = statelessTracker({
      ...withoutCluster,
      peerId: self,
      pinset: this.pinset,
      connector: peerConnector(connector),
      identity
    })
    tracker.onChange(({ cid, status, error }) => this.events.push(`${cid} ${status} ${error}`))
    this.#running = { connector, tracker }
    await connector.start()
    await tracker.start()
    await collect(tracker.recoverAll())
    return this
  }

  async stop (): Promise<void> {
    await this.#running?.tracker.stop()
    await this.#running?.connector.stop()
    this.#running = undefined
  }

  async remove (): Promise<void> {
    await this.stop()
    await rm(this.#folder, { recursive: true, force: true })
  }

  /** Sets the blocks that other cluster peers can supply. */
  setRemoteBlocks (blocks: readonly Block[]): void {
    this.#remoteBlocks.clear()
    for (const { cid, bytes } of blocks) this.#remoteBlocks.set(blockKey(cid), bytes)
  }

  allocate ({ root }: Dag, maxDepth = -1): Pin {
    const pin = pinWith(root.cid, { replicationFactorMin: 1, replicationFactorMax: 1 })
    return this.pinset.put({ ...pin, maxDepth, allocations: [self] })
  }

  /** Uploads the blocks and pins the root. */
  async add (dag: Dag, maxDepth = -1): Promise<void> {
    await putAll(this.connector, dag.blocks)
    await this.connector.pin(this.allocate(dag, maxDepth))
  }

  async waitForStatus ({ root }: Dag, status: string): Promise<void> {
    await vi.waitFor(async () => {
      expect((await this.tracker.status(root.cid)).status).toBe(status)
    }, { interval: 2, timeout: 10_000 })
  }

  async verify (repair: boolean) {
    const { connector, tracker, pinset } = this
    const components = {
      self,
      connector: peerConnector(connector),
      tracker,
      clock: systemClock,
      consensus: { log: { pinset } }
    }
    return await collect(verifyPins(components as unknown as Parameters<typeof verifyPins>[0], { full: true, repair }))
  }

  #file (cid: CID): string {
    const key = blockKey(cid)
    return join(this.#folder, key.slice(-3, -1), key)
  }

  async damage ({ cid, bytes }: Block, kind: Damage): Promise<void> {
    const file = this.#file(cid)
    await rm(file, { force: true })
    // Simulate an I/O error with a symbolic link to a directory. `stat` succeeds, but reading fails with EISDIR, even
    // for the root user.
    if (kind === 'I/O error') await symlink(this.#folder, file)
    else if (kind === 'truncated') await writeFile(file, bytes.subarray(1))
    else if (kind === 'flipped bit') await writeFile(file, bytes.with(0, (bytes[0] ?? 0) ^ 1))
  }

  /**
   * Returns the CIDs of the blocks that have no intact file. Reads the files directly, because reading through the
   * store would trigger its damage handling.
   */
  async damagedBlocks (blocks: readonly Block[]): Promise<string[]> {
    const files = await Promise.all(blocks.map(({ cid }) => readFile(this.#file(cid)).catch(() => undefined)))
    return blocks.filter(({ bytes }, index) => files[index]?.equals(bytes) !== true).map(({ cid }) => cid.toString())
  }
}
