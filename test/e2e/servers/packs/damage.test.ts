/** Real daemons whose index or packs are deleted, outdated or corrupt. */
import { randomBytes } from 'node:crypto'
import { cp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, type TestContext } from 'vitest'
import { createServers, eventually, type Server, startServers } from '../../support/servers.ts'
import {
  addFile,
  addFiles,
  ctl,
  lostFiles,
  packPaths,
  packSettings,
  removeFile,
  settled,
  type StoredFile,
  whileStopped
} from './store.ts'

const timeout = 600_000
/** Packs of 1 MB, which hold the blocks of three or four files. */
const smallPacks = { ...packSettings, CLUSTER_HELIA_STORAGEMAX: '64MB' }

async function startOne (test: TestContext): Promise<Server> {
  const { server } = await createServers(test, smallPacks, { server: {} })
  await server.start()
  return server
}

const inStore = ({ folder }: Server, name: string): string => join(folder, 'helia', name)
const deleteIndex = async (server: Server): Promise<void> => await rm(inStore(server, 'index'), { recursive: true })

/** Copies a folder of the store, and returns a function that puts the copy back. */
async function backUp (server: Server, name: string): Promise<() => Promise<void>> {
  const [path, copy] = [inStore(server, name), join(server.folder, 'copy')]
  await whileStopped(server, async () => await cp(path, copy, { recursive: true }))
  return async () => {
    await rm(path, { recursive: true })
    await cp(copy, path, { recursive: true })
  }
}

/** Removes every second file, collects garbage, and returns the other files. */
async function removeHalf (server: Server, files: readonly StoredFile[]): Promise<StoredFile[]> {
  for (const file of files.filter((_, index) => index % 2 === 1)) await removeFile(server, file)
  await settled(server)
  await ctl(server, 'ipfs', 'gc')
  return files.filter((_, index) => index % 2 === 0)
}

async function erase (server: Server, file: StoredFile): Promise<void> {
  await removeFile(server, file)
  await ctl(server, 'pin', 'erase', file.cid)
}

async function collectAndCompact (server: Server, files: readonly StoredFile[]): Promise<StoredFile[]> {
  const before = await packPaths(server)
  const kept = await removeHalf(server, files)
  // Without a root, an erasure compacts every pack that has a dead byte.
  await ctl(server, 'pin', 'erase', 'QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o')
  expect(await packPaths(server)).not.toEqual(expect.arrayContaining(before))
  return kept
}

it.for(['deleted', 'older'])('loses no pinned block if the index is %s', { timeout }, async (fault, test) => {
  const server = await startOne(test)
  const old = await addFiles(server, 16)
  const restore = await backUp(server, 'index')
  const files = [...await removeHalf(server, old), ...await addFiles(server, 8)]
  await whileStopped(server, fault === 'older' ? restore : async () => await deleteIndex(server))
  expect(await lostFiles(server, await collectAndCompact(server, files))).toEqual([])
  await ctl(server, 'ipfs', 'verify', '--full')
})

it('loses no undeleted block of packs that are older than the index', { timeout }, async (test) => {
  const server = await startOne(test)
  const old = await addFiles(server, 16)
  const restore = await backUp(server, 'blocks')
  const files = await removeHalf(server, old)
  const newer = await addFiles(server, 1)
  await whileStopped(server, restore)
  await eventually(async () => expect(server.log()).toContain(`pin ${newer[0]?.cid} is incomplete`))
  for (const file of newer) await removeFile(server, file)
  expect(await lostFiles(server, await collectAndCompact(server, files))).toEqual([])
})

/** Flips a bit at this distance from the start of `bytes` in their pack. */
async function flipBit (server: Server, bytes: Buffer, distance: number): Promise<void> {
  for (const path of await packPaths(server)) {
    const pack = await readFile(path)
    if (!pack.includes(bytes)) continue
    const at = pack.indexOf(bytes) + distance
    pack.writeUInt8(pack.readUInt8(at) ^ 0x40, at)
    return await writeFile(path, pack)
  }
  throw new Error('no pack has these bytes')
}

/** A length of 2 bytes, a CID of 34 and a UnixFS header of 8 precede a small file. */
const distances = { length: -43, CID: -20, content: 500 }

it(
  'loses one block to a flipped bit in its record, even without the index, and fetches it again',
  { timeout },
  async (test) => {
    const { a, b } = await createServers(test, { ...smallPacks, CLUSTER_PINRECOVERINTERVAL: '5s' }, { a: {}, b: {} })
    const files: StoredFile[] = []
    await a.start()
    await startServers(a, [b])
    for (const [place, distance] of Object.entries(distances)) {
      const bytes = randomBytes(1000)
      const [before, victim, after] = [await addFiles(a, 3, 1000), await addFile(a, bytes), await addFiles(a, 12, 1000)]
      files.push(...before, victim, ...after)
      await b.stop()
      await whileStopped(a, async () => await Promise.all([flipBit(a, bytes, distance), deleteIndex(a)]))
      expect(await lostFiles(a, files), `a bit in its ${place}`).toEqual([victim])

      await startServers(a, [b])
      await eventually(async () => expect(await filesWith(a, bytes)).not.toEqual([]))
      await eventually(async () => await ctl(a, 'ipfs', 'verify', '--full'))
    }
    await b.stop()
    expect(await lostFiles(a, files)).toEqual([])
  }
)

async function filesWith ({ folder }: Server, bytes: Buffer): Promise<string[]> {
  const found: string[] = []
  for (const name of await readdir(join(folder, 'helia'), { recursive: true })) {
    const content = await readFile(join(folder, 'helia', name)).catch(() => undefined)
    if (content?.includes(bytes) === true) found.push(name)
  }
  return found
}

it('leaves no byte of an erased pin in any file, although an older pack has a copy', { timeout }, async (test) => {
  const server = await startOne(test)
  const bytes = randomBytes(300_000)
  const traces = async (): Promise<string[]> => [
    ...await filesWith(server, bytes.subarray(0, 32)),
    ...await filesWith(server, bytes.subarray(-32))
  ]
  const [secret, others] = [await addFile(server, bytes), await addFiles(server, 4)]
  const [pack = ''] = await traces()
  await whileStopped(server, async () => {
    await cp(inStore(server, pack), inStore(server, 'blocks/packs/0123456789abcdef.car'))
  })
  await erase(server, secret)
  expect(await traces()).toEqual([])

  await server.stop('SIGKILL')
  await whileStopped(server, async () => await deleteIndex(server))
  expect(await traces()).toEqual([])
  expect(await lostFiles(server, [secret, ...others])).toEqual([secret])
})
