/** The records of damage, against a kubo whose blocks rot, vanish, and are emptied by power failures. */
import * as dagPb from '@ipld/dag-pb'
import { multiaddr } from '@multiformats/multiaddr'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { expect, it, onTestFinished } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { checkDag, isCorrupt } from '../../../../../src/content/ipfs/dag/check-dag.ts'
import { linksReader } from '../../../../../src/content/ipfs/kubo/damage/links-reader.ts'
import { KuboConnector } from '../../../../../src/content/ipfs/kubo/kubo.ts'
import { blockKey } from '../../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../../src/model/blocks/connector.ts'
import { type Pin, pinWith } from '../../../../../src/model/pin/pin.ts'
import { each, nodeBlock, rawBlock } from '../../../../contract/ipfs-connector.ts'
import { collect, ManualClock, testPeer } from '../../../../contract/values.ts'
import { seededRandom } from '../../../../doubles/random.ts'
import { MockDiskKubo } from '../../../../kubo/mock-disk.ts'

interface File {
  readonly pin: Pin
  /** The root comes last. */
  readonly blocks: readonly Block[]
}

class Server {
  readonly clock = new ManualClock()
  readonly kubo = new MockDiskKubo(() => this.clock.now())
  readonly store = new MemoryStore()
  readonly files = new Set<File>()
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

  /** Uploads and pins a file, as `add` does. Returns true if the command would succeed. */
  async add (file: File): Promise<boolean> {
    await collect(this.connector.blockPutStream(each(file.blocks), { caller: testPeer(2) }))
    this.files.add(file)
    await this.connector.pin(file.pin).catch(() => {})
    return await this.connector.repairCopies([file.pin], {}).then(() => true, () => false)
  }

  async counts ({ pin }: File): Promise<boolean> {
    return await this.connector.pinStatus(pin) === 'recursive'
  }
}

/** Returns files that share leaves and folders. */
async function createFiles (random: () => number): Promise<readonly File[]> {
  const leaves = await Promise.all(Array.from({ length: 12 }, async (_, index) => await rawBlock(`leaf ${index}`)))
  const folders = await Promise.all([0, 2, 4, 6, 9].map(async (start) => {
    const children = leaves.slice(start, start + 3)
    return [...children, await nodeBlock(children)]
  }))
  return await Promise.all(Array.from({ length: 5 }, async (_, index) => {
    const parts = [...folders.filter(() => random() < 0.4), [await rawBlock(`own ${index}`)]]
    const root = await nodeBlock(parts.flatMap((blocks) => blocks.slice(-1)))
    return { pin: pinWith(root.cid), blocks: [...new Set(parts.flat()), root] }
  }))
}

it.each(Array.from({ length: 60 }, (_, seed) => seed))(
  'seed %i: damage never counts, and uploads repair it',
  async (seed) => {
    const random = seededRandom(seed)
    const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)] ?? expect.unreachable()
    const [server, files] = [new Server(), await createFiles(random)]
    const { kubo, clock } = server
    /** The blocks whose damage the server must know, and of those, the ones that a read found corrupt. */
    const [met, read] = [new Set<Block>(), new Set<Block>()]
    const deleted: string[] = []
    kubo.onDeletion = async () => {
      for (const block of read) {
        const isCorruptNow = kubo.files.has(blockKey(block.cid)) && !await kubo.isIntact(block)
        if (isCorruptNow && await server.connector.replacementOf(block.cid) === undefined) deleted.push(`${block.cid}`)
      }
    }
    const losePower = (): void => {
      const lost = kubo.losePower()
      for (const block of files.flatMap(({ blocks }) => blocks)) if (lost.includes(blockKey(block.cid))) met.add(block)
    }
    const actions: ReadonlyArray<(file: File, block: Block) => unknown> = [
      async (file) => {
        if (!await server.add(file)) return
        for (const block of file.blocks) {
          expect(met.has(block) && !await kubo.isIntact(block), 'a bad block').toBe(false)
        }
      },
      async (file) => await server.add(file),
      async (file) => server.files.has(file) && await server.connector.pin(file.pin).catch(() => {}),
      (_, { cid }) => {
        const stored = kubo.files.get(blockKey(cid))
        if (stored !== undefined) kubo.files.set(blockKey(cid), { cid, bytes: Uint8Array.of(1), writtenAt: -Infinity })
      },
      async (_, block) => {
        if (isCorrupt(await server.connector.blockGetLocal(block.cid).catch((error: unknown) => error))) {
          for (const blocks of [met, read]) blocks.add(block)
        }
      },
      (_, { cid }) => kubo.files.delete(blockKey(cid)),
      async () => await server.restart(),
      async () => await clock.advance(200_000 * random()).then(async () => await server.connector.id()),
      async () => await Promise.resolve(losePower()).then(async () => await server.restart()),
      async () => {
        kubo.isRunning = false
        losePower()
        await server.connector.id().catch(() => {})
        kubo.isRunning = true
      }
    ]
    for (let step = 0; step < 60; step++) {
      const file = pick(files)
      await pick(actions)(file, pick(file.blocks))
      await server.connector.id()
      // A collection first waits for the search of the pins. This kubo then refuses it.
      await collect(server.connector.repoGc()).catch(() => {})
      for (const block of met) {
        if (await kubo.isIntact(block)) met.delete(block)
        if (!met.has(block) || !kubo.files.has(blockKey(block.cid))) read.delete(block)
      }
      for (const stored of server.files) {
        if (stored.blocks.some((block) => met.has(block))) {
          expect(await server.counts(stored), `step ${step}`).toBe(false)
        }
      }
    }
    // The first round supplies all bytes, and the second writes the blocks whose damage nobody had met.
    for (const file of [...files, ...files]) await server.add(file)
    for (const file of files) {
      expect([await server.add(file), await server.counts(file)]).toEqual([true, true])
      for (const block of file.blocks) expect(await kubo.isIntact(block)).toBe(true)
    }
    expect(deleted, 'corrupt blocks that were deleted without a replacement').toEqual([])
    expect(await collect(server.store.keys({ gte: '/replacement', lt: '/replacement0' }))).toEqual([])
  }
)

it('trusts a pin again after a restart only once it is hashed, unless it is older than six minutes', async () => {
  const server = new Server()
  const [older = expect.unreachable(), newer = expect.unreachable()] = await createFiles(seededRandom(1))
  await server.add(older)
  for (let minute = 0; minute < 7; minute++) {
    await server.clock.advance(60_000)
    await server.connector.id()
  }
  await server.add(newer)
  await server.restart()
  expect([await server.counts(older), await server.counts(newer)]).toEqual([true, false])
  await server.connector.pin(newer.pin)
  expect(await server.counts(newer)).toBe(true)
})

it('repairs an old pin with the bytes of another server, and then treats it as a recent one', async () => {
  const server = new Server()
  const [file = expect.unreachable()] = await createFiles(seededRandom(1))
  const [{ cid, bytes } = expect.unreachable()] = file.blocks
  await server.add(file)
  for (let period = 0; period < 3; period++) {
    await server.clock.advance(180_000)
    await server.connector.id()
  }
  server.kubo.files.set(blockKey(cid), { cid, bytes: Uint8Array.of(1), writtenAt: -Infinity })
  await expect(server.connector.blockGetLocal(cid)).rejects.toThrow('is corrupt')
  await server.connector.repairCopies([file.pin], { fetch: async () => bytes })
  expect(await server.counts(file)).toBe(true)
  await server.restart()
  expect(await server.counts(file)).toBe(false)
})

it('reports a kubo that cannot write as failed, and one with a full disk as full', async () => {
  const { connector, kubo, clock } = new Server()
  await connector.checkStorage()
  await clock.advance(3_600_000)
  kubo.writeError = 'read-only file system'
  await expect.poll(async () => await connector.checkStorage().catch(String)).toContain('kubo cannot write: read-only')
  await expect(connector.repoStat()).rejects.toThrow('kubo cannot write')
  kubo.writeError = 'no space left on device'
  await connector.checkStorage()
  expect(await connector.repoStat()).toEqual({ repoSize: 1n, storageMax: 1n })
  kubo.writeError = undefined
  await connector.checkStorage()
  expect(await connector.repoStat()).toMatchObject({ storageMax: 1_000_000_000n })
})

it('searches a file for bad blocks without reading its other leaves', async () => {
  const encode = async (data: UnixFS, children: readonly Block[] = []): Promise<Block> => {
    const Links = children.map(({ cid, bytes }) => ({ Hash: cid, Tsize: bytes.length }))
    const bytes = dagPb.encode({ Data: data.marshal(), Links })
    return { cid: CID.createV1(dagPb.code, await sha256.digest(bytes)), bytes }
  }
  const leaves = await Promise.all(
    [1, 2, 3].map(async (fill) => await encode(new UnixFS({ type: 'file', data: new Uint8Array(1000).fill(fill) })))
  )
  const root = await encode(new UnixFS({ type: 'file', blockSizes: [1000n, 1000n, 1000n] }), leaves)
  const [bad = root] = leaves
  const reads: string[] = []
  const get = async (cid: CID) => reads.push(cid.toString()) > 0 && cid.equals(root.cid) ? root.bytes : undefined
  const reader = linksReader({ get }, -1, (cid) => cid.equals(bad.cid))
  expect(await checkDag(pinWith(root.cid), reader, { onDamage: () => true })).toMatchObject({ missing: 1 })
  expect(reads).toEqual([root.cid.toString(), bad.cid.toString()])
})
