/** A server's store in memory, with a manual clock and a mock peer that has all content. */
import type { CID } from 'multiformats/cid'
import { onTestFinished } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import type { AddEntry } from '../../../../../src/content/adder/adder.ts'
import { freeSpaceOf } from '../../../../../src/content/ipfs/disk-space.ts'
import { type BlockInfo, MemoryBlockStorage } from '../../../../../src/content/ipfs/embedded/block-storage.ts'
import { ServerConnector, type ServerStoreOptions } from '../../../../../src/content/ipfs/space/server-connector.ts'
import { blockKey, isPbLeaf } from '../../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../../src/model/blocks/connector.ts'
import { defaultPinOptions, type Pin, pinWith } from '../../../../../src/model/pin/pin.ts'
import { each } from '../../../../contract/ipfs-connector.ts'
import { collect, ManualClock, testPeer } from '../../../../contract/values.ts'
import { silentNetwork } from '../../../../doubles/silent-network.ts'
import { localAdder } from '../../adder/local-adder.ts'

export interface Content {
  readonly pin: Pin
  readonly blocks: readonly Block[]
  readonly size: number
}

/** The last block is the root. */
export function contentOf (blocks: readonly Block[]): Content {
  const root = blocks.at(-1)
  if (root === undefined) throw new Error('the content has no blocks')
  const distinct = [...new Map(blocks.map((block) => [blockKey(block.cid), block])).values()]
  return { pin: pinWith(root.cid), blocks: distinct, size: distinct.reduce((sum, { bytes }) => sum + bytes.length, 0) }
}

export const chunks = (name: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, index) => `${name} ${index}`)

/** Returns a folder whose files have these chunks, each padded to 1 kB in a DAG-PB leaf. */
export async function folder (files: Readonly<Record<string, readonly string[]>>): Promise<Content> {
  const blocks: Block[] = []
  const entries = Object.entries(files).map(([path, texts]): AddEntry => ({
    kind: 'file',
    path,
    content: each([new TextEncoder().encode(texts.map((text) => text.padEnd(1000)).join(''))])
  }))
  const adder = localAdder(testPeer(1), async (stream) => blocks.push(...await collect(stream)))
  await collect(adder.add(each(entries), { pin: defaultPinOptions, chunker: 'size-1000', wrapWithDirectory: true }))
  return contentOf(blocks)
}

export const file = async (name: string, kilobytes: number): Promise<Content> =>
  await folder({ [name]: chunks(name, kilobytes) })

/** A storage whose reads of chosen blocks fail. As on a disk, it keeps those blocks. */
class FragileStorage extends MemoryBlockStorage {
  readonly damaged = new Set<string>()
  /** The bytes that `get` has returned, and the number of lookups of any kind. */
  readonly counts = { bytes: 0, lookups: 0 }
  isInDoubt = (): boolean => false
  hasAtomicBlocks = (): boolean => true

  override async get (cid: CID): Promise<Uint8Array | undefined> {
    const bytes = this.damaged.has(blockKey(cid)) ? undefined : await super.get(cid)
    this.counts.bytes += bytes?.length ?? 0
    this.counts.lookups++
    return bytes
  }

  override async has (cid: CID): Promise<boolean> {
    return await this.peek(cid) !== undefined
  }

  async peek (cid: CID, isDamaged = false): Promise<BlockInfo | undefined> {
    const bytes = this.damaged.has(blockKey(cid)) === isDamaged ? await super.get(cid) : undefined
    this.counts.lookups++
    return bytes && { size: bytes.length, isLeaf: isPbLeaf(bytes) }
  }

  async peekDamaged (cid: CID): Promise<BlockInfo | undefined> {
    return await this.peek(cid, true)
  }
}

export class TestStore {
  readonly storage: FragileStorage
  /** The blocks that the mock peer has, by key. */
  readonly remote = new Map<string, Uint8Array>()
  /** The pins that the pinset assigns to this peer. */
  readonly assigned: Pin[] = []
  /** The CIDs that the store has offered for another attempt. */
  readonly offered: string[] = []
  fetchedBytes = 0
  /** The error of the system clock, in ms. */
  skew = 0
  ipfs: ServerConnector
  readonly #clock = new ManualClock()
  readonly records = Object.assign(new MemoryStore(), { close: async () => {} })
  readonly #options: ServerStoreOptions
  #skipped = 0

  private constructor (limit: number, options: ServerStoreOptions) {
    this.storage = new FragileStorage(BigInt(limit))
    this.#options = options
    this.ipfs = this.#create()
    onTestFinished(async () => await this.ipfs.stop())
  }

  static async open (limit: number, options: ServerStoreOptions = {}): Promise<TestStore> {
    const store = new TestStore(limit, options)
    await store.ipfs.start()
    return store
  }

  #create (): ServerConnector {
    const fetch = async (cid: Block['cid']): Promise<Uint8Array> => {
      const bytes = this.remote.get(blockKey(cid))
      if (bytes === undefined) throw new Error('the source is gone')
      this.fetchedBytes += bytes.length
      return bytes
    }
    const monotonic = (): number => this.#clock.now() + this.#skipped
    const ipfs = new ServerConnector({
      storage: this.storage,
      store: this.records,
      members: { fetch, fetchNow: fetch },
      clock: { sleep: this.#clock.sleep, monotonic, now: () => monotonic() + this.skew },
      network: silentNetwork,
      logger: silentLogger
    }, this.#options)
    ipfs.awaits(() => [], {
      get: async () => undefined,
      isElsewhere: async () => false,
      needed: () => each(this.assigned)
    })
    ipfs.onSpace((cids) => this.offered.push(...cids.map(String)))
    return ipfs
  }

  async restart (): Promise<void> {
    await this.ipfs.stop()
    this.ipfs = this.#create()
    await this.ipfs.start()
  }

  setLimit (bytes: number): void {
    Object.assign(this.storage, { storageMax: BigInt(bytes) })
  }

  /** Moves the clocks forward, without running any timer. */
  skip (ms: number): void {
    this.#skipped += ms
  }

  /** Skips `ms`, and then runs the timers of 70 s. */
  async wait (ms = 0): Promise<void> {
    this.skip(ms)
    await this.#clock.advance(70_000)
  }

  /** Advances the clock until `work` has ended. */
  async run<T> (work: Promise<T>): Promise<T> {
    const state = { hasEnded: false }
    void Promise.allSettled([work]).then(() => state.hasEnded = true)
    while (!state.hasEnded) await this.#clock.advance(100)
    return await work
  }

  async upload ({ blocks }: Content): Promise<void> {
    await this.run(collect(this.ipfs.blockPutStream(each(blocks), { caller: testPeer(1) })))
  }

  async add (...contents: readonly Content[]): Promise<void> {
    for (const content of contents) {
      await this.upload(content)
      await this.run(this.ipfs.pin(content.pin))
    }
  }

  offer ({ blocks }: Pick<Content, 'blocks'>): void {
    for (const { cid, bytes } of blocks) this.remote.set(blockKey(cid), bytes)
  }

  async fetch (content: Content): Promise<void> {
    this.offer(content)
    await this.run(this.ipfs.pin(content.pin))
  }

  async remove (...contents: readonly Content[]): Promise<void> {
    for (const { pin } of contents) await this.ipfs.unpin(pin.cid, { isRemoved: true })
  }

  /** Returns for each content whether all of its blocks are stored. */
  async has (...contents: ReadonlyArray<Pick<Content, 'blocks'>>): Promise<readonly boolean[]> {
    const keys = new Set((await collect(this.storage.all())).map(blockKey))
    return contents.map(({ blocks }) => blocks.every(({ cid }) => keys.has(blockKey(cid))))
  }

  async space (): Promise<{ readonly free: number, readonly bin: number }> {
    const stat = await this.ipfs.repoStat()
    return { free: Number(freeSpaceOf(stat)), bin: Number(stat.binSize) }
  }
}
