/** A kubo connector with its store, on a mock kubo whose blocks can be damaged. */
import { multiaddr } from '@multiformats/multiaddr'
import { onTestFinished } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { KuboConnector } from '../../../../../src/content/ipfs/kubo/kubo.ts'
import { blockKey } from '../../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../../src/model/blocks/connector.ts'
import { type Pin, pinWith } from '../../../../../src/model/pin/pin.ts'
import { each, nodeBlock, rawBlock } from '../../../../contract/ipfs-connector.ts'
import { collect, ManualClock, testPeer } from '../../../../contract/values.ts'
import { MockDiskKubo } from '../../../../kubo/mock-disk.ts'

export interface File {
  readonly pin: Pin
  /** The root comes last. */
  readonly blocks: readonly Block[]
}

export class Server {
  readonly clock = new ManualClock()
  readonly kubo = new MockDiskKubo(() => this.clock.now())
  store = new MemoryStore()
  readonly files = new Set<File>()
  readonly addedAt = new Map<File, number>()
  connector = this.#connect()

  constructor () {
    onTestFinished(async () => await this.connector.stop())
  }

  #connect (): KuboConnector {
    const { clock, store, kubo: { post }, files } = this
    const connector = new KuboConnector(
      multiaddr('/ip4/127.0.0.1/tcp/5001'),
      { logger: silentLogger, clock, store },
      { post }
    )
    connector.awaits(() => [], {
      get: async (cid) => [...files].find(({ pin }) => pin.cid.equals(cid))?.pin,
      isElsewhere: async () => false,
      needed: () => each(Array.from(files, ({ pin }) => pin))
    })
    return connector
  }

  async restart (): Promise<void> {
    await this.connector.stop()
    this.connector = this.#connect()
    await this.connector.start()
  }

  /** Restarts with what the store has at this moment. */
  async crash (): Promise<void> {
    const entries = (await collect(this.store.entries({}))).flat()
    this.store = new MemoryStore()
    await this.store.batch(entries.map(([key, value]) => ({ type: 'put', key, value })))
    await this.restart()
  }

  /** Lets time pass, with the peer's regular requests. */
  async idle (minutes: number): Promise<void> {
    for (let minute = 0; minute < minutes; minute++) {
      await this.clock.advance(60_000)
      await this.connector.id()
    }
  }

  /** Stops kubo's machine alone, and returns the keys of the emptied blocks. */
  async interruptKubo (): Promise<readonly string[]> {
    this.kubo.isRunning = false
    const lost = this.kubo.losePower()
    await this.connector.id().catch(() => {})
    this.kubo.isRunning = true
    return lost
  }

  /** Uploads blocks, and runs `meanwhile` once kubo has them. The upload then breaks off. */
  async uploadPart (blocks: readonly Block[], meanwhile?: () => Promise<unknown>): Promise<void> {
    const source = async function* (): AsyncGenerator<Block> {
      yield* blocks
      await broken.promise
    }
    const broken = Promise.withResolvers<void>()
    const stream = this.connector.blockPutStream(source(), { caller: testPeer(2) })
    for (const _ of blocks) await stream.next()
    await meanwhile?.()
    broken.reject(new Error('the upload broke off'))
    await collect(stream).catch(() => {})
  }

  /** Pins a file whose blocks kubo finds by itself. Returns true if it then counts. */
  async pin (file: File): Promise<boolean> {
    this.files.add(file)
    await this.connector.pin(file.pin).catch(() => {})
    return await this.counts(file)
  }

  corrupt ({ cid }: Block): void {
    this.kubo.files.set(blockKey(cid), { cid, bytes: Uint8Array.of(1), writtenAt: -Infinity })
  }

  /** Uploads and pins a file, as `add` does. Returns true if the command would succeed. */
  async add (file: File): Promise<boolean> {
    await collect(this.connector.blockPutStream(each(file.blocks), { caller: testPeer(2) }))
    this.addedAt.set(file, this.clock.now())
    await this.pin(file)
    return await this.connector.repairCopies([file.pin], {}).then(() => true, () => false)
  }

  async counts ({ pin }: File): Promise<boolean> {
    return await this.connector.pinStatus(pin) === 'recursive'
  }
}

/** Returns a file with one leaf, one inner node and a root. */
export async function createFile (name: string): Promise<File & { leaf: Block, node: Block, root: Block }> {
  const leaf = await rawBlock(name)
  const node = await nodeBlock([leaf])
  const root = await nodeBlock([node])
  return { pin: pinWith(root.cid), blocks: [leaf, node, root], leaf, node, root }
}
