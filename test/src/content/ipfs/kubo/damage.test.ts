/** The records of damage, against a kubo whose blocks rot, vanish, and are emptied by power failures. */
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { describe, expect, it } from 'vitest'
import { checkDag, isCorrupt } from '../../../../../src/content/ipfs/dag/check-dag.ts'
import { linksReader } from '../../../../../src/content/ipfs/kubo/damage/links-reader.ts'
import { blockKey } from '../../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../../src/model/blocks/connector.ts'
import { pinWith } from '../../../../../src/model/pin/pin.ts'
import { nodeBlock, rawBlock } from '../../../../contract/ipfs-connector.ts'
import { collect } from '../../../../contract/values.ts'
import { seededRandom } from '../../../../doubles/random.ts'
import { createFile, type File, Server } from './disk-server.ts'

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
    /** The blocks whose damage the server must know. */
    const met = new Set<Block>()
    const deleted: string[] = []
    kubo.onDeletion = async () => {
      for (const block of files.flatMap(({ blocks }) => blocks)) {
        if (!kubo.files.has(blockKey(block.cid)) || await kubo.isIntact(block)) continue
        met.add(block)
        const isNeeded = [...server.files].some(({ blocks }) => blocks.includes(block))
        if (isNeeded && await server.connector.replacementOf(block.cid) === undefined) deleted.push(`${block.cid}`)
      }
    }
    const noteLost = (lost: readonly string[]): void => {
      // If an upload has rewritten the block of an older pin, only a read finds its loss, as with rot.
      const older = [...server.files].filter((file) => clock.now() - (server.addedAt.get(file) ?? 0) >= 30_000)
      for (const block of files.flatMap(({ blocks }) => blocks)) {
        if (lost.includes(blockKey(block.cid)) && !older.some(({ blocks }) => blocks.includes(block))) met.add(block)
      }
    }
    const losePower = (): void => noteLost(kubo.losePower())
    const crash = async (): Promise<void> => await Promise.resolve(losePower()).then(async () => await server.crash())
    const actions: ReadonlyArray<(file: File, block: Block) => unknown> = [
      async (file) => {
        if (!await server.add(file)) return
        for (const block of file.blocks) {
          expect(met.has(block) && !await kubo.isIntact(block), 'a bad block').toBe(false)
        }
      },
      async (file) => await server.add(file),
      async (file) => server.files.has(file) && await server.connector.pin(file.pin).catch(() => {}),
      (_, block) => kubo.files.has(blockKey(block.cid)) && server.corrupt(block),
      async (_, block) => {
        if (isCorrupt(await server.connector.blockGetLocal(block.cid).catch((error: unknown) => error))) met.add(block)
      },
      (_, { cid }) => kubo.files.delete(blockKey(cid)),
      async () => await server.restart(),
      async () => await clock.advance(200_000 * random()).then(async () => await server.connector.id()),
      async () => await Promise.resolve(losePower()).then(async () => await server.restart()),
      async () => noteLost(await server.interruptKubo()),
      crash,
      async ({ blocks }) => await server.uploadPart(blocks),
      async ({ blocks }) => await server.uploadPart(blocks, crash),
      async () => await server.idle(7),
      async () => await server.connector.checkUnpinned({}),
      async (file) => file.blocks.every(({ cid }) => kubo.files.has(blockKey(cid))) && await server.pin(file)
    ]
    for (let step = 0; step < 60; step++) {
      const file = pick(files)
      await pick(actions)(file, pick(file.blocks))
      await server.connector.id()
      // A collection first waits for the search of the pins. This kubo then refuses it.
      await collect(server.connector.repoGc()).catch(() => {})
      for (const block of met) if (await kubo.isIntact(block)) met.delete(block)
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
  await server.idle(7)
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

describe('a repair whose scan meets further corrupt blocks', () => {
  /** Returns a server with two old files. A read has found a corrupt block in the first. */
  async function damaged () {
    const [server, one, two] = [new Server(), await createFile('one'), await createFile('two')]
    for (const file of [one, two]) await server.add(file)
    await server.idle(7)
    server.corrupt(one.leaf)
    await expect(server.connector.blockGetLocal(one.leaf.cid)).rejects.toThrow('is corrupt')
    const has = ({ cid }: Block): boolean => server.kubo.files.has(blockKey(cid))
    return { server, one, two, has }
  }
  const from = (...blocks: readonly Block[]) => async (cid: CID) =>
    blocks.find((block) => blockKey(block.cid) === blockKey(cid))?.bytes

  it('deletes nothing, and stops counting their file, until that is uploaded too', async () => {
    const { server, one, two, has } = await damaged()
    server.corrupt(two.leaf)
    expect(await server.add(one)).toBe(false)
    await server.crash()
    expect([has(two.leaf), await server.counts(two)]).toEqual([true, false])
    expect([await server.add(two), await server.pin(one), await server.pin(two)]).toEqual([true, true, true])
  })

  it('fetches them from another server, also below a corrupt node', async () => {
    const { server, one, two, has } = await damaged()
    for (const block of [two.node, two.leaf]) server.corrupt(block)
    await expect(server.connector.repairCopies([one.pin], { fetch: from(one.leaf, two.node) }))
      .rejects.toThrow('1 block has no intact copy')
    expect(has(two.leaf)).toBe(true)
    const roots = await server.connector.repairCopies([one.pin], { fetch: from(one.leaf, two.node, two.leaf) })
    expect(roots.map(String)).toContain(two.pin.cid.toString())
    expect(await server.pin(two)).toBe(true)
  })

  it('is not blocked by those that no pin needs, whether a read has met them or not', async () => {
    const { server, one, has } = await damaged()
    const garbage = await createFile('garbage')
    for (const block of garbage.blocks) server.corrupt(block)
    await expect(server.connector.blockGetLocal(garbage.leaf.cid)).rejects.toThrow('is corrupt')
    expect([await server.add(one), await server.counts(one), garbage.blocks.some(has)]).toEqual([true, true, false])
  })

  it.for(['a pin of kubo alone', 'the MFS', 'a pin that kubo lacks', 'a pin with a missing node'])(
    'keeps a block of %s',
    async (owner) => {
      const { server, one, two, has } = await damaged()
      if (owner === 'a pin of kubo alone' || owner === 'the MFS') server.files.delete(two)
      if (owner === 'a pin that kubo lacks' || owner === 'the MFS') await server.connector.unpin(two.pin.cid)
      if (owner === 'the MFS') server.kubo.mfs = two.pin.cid
      if (owner === 'a pin with a missing node') server.kubo.files.delete(blockKey(two.node.cid))
      server.corrupt(two.leaf)
      expect([await server.add(one), has(two.leaf)]).toEqual([false, true])
    }
  )

  it('deletes them only if it is told to, and then does not count their file', async () => {
    const { server, one, two, has } = await damaged()
    server.corrupt(two.leaf)
    await expect(server.connector.replaceWithoutLoss([one.leaf], {})).rejects.toThrow('verify --full --repair')
    server.corrupt(two.node)
    await server.connector.replaceBlocks([one.leaf])
    await server.crash()
    expect([has(two.leaf), await server.pin(one), await server.pin(two)]).toEqual([false, true, false])
  })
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
