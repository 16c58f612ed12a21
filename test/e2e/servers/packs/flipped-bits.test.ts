/** A real daemon with the only copy of its files, and one wrong bit in a block or in a pin record. */
import { CID } from 'multiformats/cid'
import { hash, randomBytes } from 'node:crypto'
import { cp, type FileHandle, open, readdir, readFile, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, type TestContext } from 'vitest'
import { checksumOf } from '../../../../node/ipfs/packs/checksum.ts'
import { decodeEntry, entryPrefix, putEntry } from '../../../../node/ipfs/packs/index-values.ts'
import { openLevelStore } from '../../../../node/store/level-store.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import { temporaryFolder } from '../../../node/temporary-folder.ts'
import { createServers, eventually, problems, request, type Server } from '../../support/servers.ts'
import { addFile, addFiles, ctl, lostFiles, packPaths, removeFile, settled, whileStopped } from './store.ts'

const timeout = 400_000

async function start (test: TestContext, format: string, limit = '20MB'): Promise<Server> {
  const { server } = await createServers(
    test,
    {},
    {
      server: {
        CLUSTER_HELIA_FORMAT: format,
        CLUSTER_HELIA_STORAGEMAX: limit,
        CLUSTER_HELIA_PINTIMEOUT: '2s',
        CLUSTER_MONITORPINGINTERVAL: '3s'
      }
    }
  )
  await server.start()
  return server
}

/**
 * Flips a bit in the stored copy of these bytes. Returns a function that flips it back through the same descriptor, so
 * that a deleted file stays deleted.
 */
async function flipBit ({ folder }: Server, bytes: Uint8Array): Promise<() => Promise<void>> {
  const blocks = join(folder, 'helia/blocks')
  for (const name of await readdir(blocks, { recursive: true })) {
    const at = (await readFile(join(blocks, name)).catch(() => undefined))?.indexOf(bytes) ?? -1
    if (at < 0) continue
    const file: FileHandle = await open(join(blocks, name), 'r+')
    onTestFinished(async () => await file.close())
    const write = async (mask: number): Promise<void> =>
      void await file.write(Buffer.of((bytes[0] ?? 0) ^ mask), 0, 1, at)
    await write(1)
    return async () => await write(0)
  }
  throw new Error('no file has these bytes')
}

const statusOf = async (server: Server, cid: string): Promise<string> =>
  await server.ctlInProcess('status', '--local', cid)

/** Adds and removes more than the store can hold, and then erases a secret. */
async function expectCollections (server: Server): Promise<void> {
  for (let round = 0; round < 4; round++) {
    // An upload that is removed before it was pinned stays protected for a minute.
    for (const file of await addFiles(server, 1, 7_000_000)) await removeFile(server, file)
    await settled(server)
  }
  const secret = await addFile(server, 1000)
  await removeFile(server, secret)
  expect(await ctl(server, 'pin', 'erase', secret.cid)).toContain('1 erased')
  await ctl(server, 'ipfs', 'gc')
}

describe.for(['packs', 'files'])('with %s', (format) => {
  it('destroys nothing while reads return a wrong bit, and recovers by itself', { timeout }, async (test) => {
    const server = await start(test, format, '1GB')
    const bytes = randomBytes(1_000_000)
    const [victim, removed] = [await addFile(server, bytes), await addFile(server, 3_000_000)]
    const restore = await flipBit(server, bytes.subarray(500_000, 500_032))
    await removeFile(server, removed)
    await settled(server)
    expect((await server.ctl('ipfs', 'verify', '--full')).code).toBe(4)
    await ctl(server, 'ipfs', 'gc')
    await eventually(async () => expect(await problems(server)).toContain('1 block in'))
    await server.stop('SIGKILL')
    await server.start()
    await ctl(server, 'ipfs', 'gc')
    expect(await statusOf(server, victim.cid)).not.toContain('PINNED')

    await restore()
    await eventually(async () => expect(await statusOf(server, victim.cid)).toContain('PINNED'))
    expect(await lostFiles(server, [victim])).toEqual([])
    await eventually(async () => expect(await problems(server)).not.toContain('1 block in'))
  })

  it('collects and erases although a leaf of an only copy is damaged', { timeout }, async (test) => {
    const server = await start(test, format)
    const bytes = randomBytes(2_000_000)
    const victim = await addFile(server, bytes)
    await settled(server)
    const restore = await flipBit(server, bytes.subarray(500_000, 500_032))
    expect((await server.ctl('ipfs', 'verify', '--full')).code).toBe(4)
    await expectCollections(server)
    await restore()
    expect(await lostFiles(server, [victim])).toEqual([])
  })
})

/** Returns a response's body, or undefined if the request fails. */
async function download ({ base }: Server, path: string): Promise<Buffer | undefined> {
  const response = await fetch(base + path)
  return response.ok ? Buffer.from(await response.bytes()) : undefined
}

/** Adds a file of one block, and returns that block. */
async function addBlock (server: Server): Promise<{ readonly cid: string, readonly bytes: Buffer }> {
  const { cid } = await addFile(server, 100_000)
  await settled(server)
  return { cid, bytes: await download(server, `/ipfs/${cid}?format=raw`) ?? expect.unreachable() }
}

it('serves no flipped bit, and reports the block', { timeout }, async (test) => {
  const server = await start(test, 'packs')
  const { cid, bytes } = await addBlock(server)
  await flipBit(server, bytes.subarray(500, 532))
  expect(await download(server, `/ipfs/${cid}?timeout=1s`)).toBeUndefined()
  await eventually(async () => expect(await problems(server)).toContain('1 block in'))
})

it(
  'checks only the checksum for a download, and the hash for a backup and a verification',
  { timeout },
  async (test) => {
    const server = await start(test, 'packs')
    const [backedUp, verified] = [await addBlock(server), await addBlock(server)]
    // Only a wrong block with a matching checksum shows which check a reader makes.
    await whileStopped(server, async () => {
      const index = await openLevelStore(join(server.folder, 'helia/index'))
      for (const { cid, bytes } of [backedUp, verified]) {
        await flipBit(server, bytes.subarray(500, 532))
        bytes.writeUInt8(bytes.readUInt8(500) ^ 1, 500)
        const key = entryPrefix + blockKey(CID.parse(cid))
        const entry = decodeEntry(key, await index.get(key)) ?? expect.unreachable()
        expect(entry.checksum).toBeDefined()
        await index.batch([putEntry(key, { ...entry, checksum: checksumOf(bytes, 0) })])
      }
      await index.close()
    })
    for (const { cid, bytes } of [backedUp, verified]) {
      expect((await download(server, `/ipfs/${cid}?format=raw`))?.equals(bytes)).toBe(true)
      expect((await download(server, `/ipfs/${cid}`))?.includes(bytes.subarray(500, 532))).toBe(true)
    }

    expect(await download(server, `/pinset/blocks/${backedUp.cid}?root=${backedUp.cid}&timeout=1000`)).toBeUndefined()
    await eventually(async () => expect(await problems(server)).toContain('1 block in'))
    expect((await server.ctl('ipfs', 'verify', '--full')).code).toBe(4)
    await eventually(async () => expect(await problems(server)).toContain('2 blocks in'))
    for (const { cid } of [backedUp, verified]) {
      expect(await download(server, `/ipfs/${cid}?timeout=1s`)).toBeUndefined()
    }
  }
)

it('names the path below a lost block, and keeps the rest once that loss is accepted', { timeout }, async (test) => {
  const server = await start(test, 'packs')
  const [body, kept] = [new FormData(), randomBytes(600_000)]
  body.append('file', new Blob([kept]), 'kept.bin')
  body.append('file', new Blob([randomBytes(600_000)]), 'lost.bin')
  const added = await request<{ cid: string, name: string }>(
    server,
    '/add?stream-channels=false&wrap-with-directory=true',
    {
      method: 'POST',
      body
    }
  )
  const [root = '', lost = ''] = ['', 'lost.bin'].map((name) => added.find((each) => each.name === name)?.cid)
  await settled(server)
  await flipBit(server, await (await fetch(`${server.base}/ipfs/${lost}?format=raw`)).bytes())
  // The first collection finds the damage. The second one meets a pin that is being fetched again.
  for (let attempt = 0; attempt < 2; attempt++) {
    const refused = await server.ctl('ipfs', 'gc')
    expect([refused.code, String(refused.stdout)])
      .toEqual([1, expect.stringMatching(`affects /lost.bin;.*"pinswarm pin accept-loss ${root}"`)])
  }

  expect(await ctl(server, 'pin', 'accept-loss', root)).toContain('server | lost | /lost.bin\n')
  await expectCollections(server)
  expect(await lostFiles(server, [{ cid: `${root}/kept.bin`, digest: hash('sha256', kept) }])).toEqual([])
  expect(await statusOf(server, root)).not.toContain('PINNED')
  expect(await problems(server)).not.toContain('cannot be read')
})

it('makes no pin of a record with a flipped bit', { timeout }, async (test) => {
  const server = await start(test, 'packs')
  const files = await addFiles(server, 2, 1_000_000)
  await whileStopped(server, async () => {
    const records = await openLevelStore(join(server.folder, 'helia/records'))
    for (const [number, { cid }] of files.entries()) {
      const key = `pin/${cid}`
      const value = await records.get(key) ?? expect.unreachable()
      const other = `${key.slice(0, -1)}${key.endsWith('b') ? 'c' : 'b'}`
      await records.batch([
        { type: 'del', key },
        number === 0 ? { type: 'put', key: other, value } : { type: 'put', key, value: value.with(1, 0x30) }
      ])
    }
    await records.close()
  })
  await expectCollections(server)
  expect(await ctl(server, 'ipfs', 'verify', '--full')).not.toMatch(/orphan/i)
  expect(await lostFiles(server, files)).toEqual([])
})

it('repairs with a pack that was put back while it runs, and erases in one pack only', { timeout }, async (test) => {
  const server = await start(test, 'packs', '64MB')
  const [files, aside] = [await addFiles(server, 12), await temporaryFolder()]
  await server.stop()
  const [pack = '', ...others] = await packPaths(server)
  await cp(pack, join(aside, 'pack'))
  await rm(pack)
  await server.start()
  await eventually(async () => expect((await server.ctl('ipfs', 'verify')).code).toBe(4))
  await server.ctl('ipfs', 'gc')
  await cp(join(aside, 'pack'), `${pack}.part`)
  await rename(`${pack}.part`, pack)
  await ctl(server, 'ipfs', 'verify', '--repair')
  expect(await lostFiles(server, files)).toEqual([])

  await ctl(server, 'ipfs', 'gc')
  const before = await packPaths(server)
  const secret = await addFile(server, 1000)
  await removeFile(server, secret)
  await ctl(server, 'pin', 'erase', secret.cid)
  expect([others.length > 1, await packPaths(server)]).toEqual([true, expect.arrayContaining(before)])
})
