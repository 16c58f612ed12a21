/** A disk dies while it stays mounted, and while all of its content is in the page cache. */
import { join } from 'node:path'
import { expect, it, type TestContext, vi } from 'vitest'
import { DiskEditor } from '../../../../node/ipfs/store/disk-editor.ts'
import { firstDisk, writeDisks } from '../../../../node/ipfs/store/disk-list.ts'
import type { StoreFormat } from '../../../../node/ipfs/store/layout.ts'
import { openStore } from '../../../../node/ipfs/store/open-store.ts'
import { Reserves } from '../../../../node/ipfs/store/reserves.ts'
import { readId, writeId } from '../../../../node/ipfs/store/store-id.ts'
import { errorText, silentLogger } from '../../../../src/base/component.ts'
import { numberedBlock } from '../../../contract/block-storage.ts'
import { mountExt4 } from '../../../small-file-system.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

const formats = ['packs', 'files'] as const
const block = await numberedBlock(1, 100_000)

async function createDisk (test: TestContext) {
  const folder = await temporaryFolder()
  const disk = mountExt4(folder, 64) ?? test.skip('needs mkfs.ext4, and permission to mount')
  test.onTestFinished(() => disk.remove())
  return { ...disk, folder }
}

async function open (test: TestContext, peer: string, format: StoreFormat, letDisksSleep?: true) {
  const store = join(peer, 'helia')
  let failure: Error | undefined
  const opened = await openStore(
    {
      folders: { peer, store },
      reserves: new Reserves(store),
      log: silentLogger.forComponent('helia'),
      lose: (cause) => failure ??= new Error(`the store is lost: ${errorText(cause)}`)
    },
    { format, storageMax: 10_000_000n, letDisksSleep }
  )
  // Closing writes to the disk, which may be dead.
  test.onTestFinished(async () => await opened.close().catch(() => {}))
  await opened.poll()
  return opened
}

/** Returns a function that sets by how many hours the monotonic clock is ahead. */
function shiftedClock (test: TestContext): (hours: number) => void {
  const now = performance.now.bind(performance)
  const spy = vi.spyOn(performance, 'now')
  test.onTestFinished(() => spy.mockRestore())
  return (hours) => void spy.mockImplementation(() => now() + hours * 3_600_000)
}

it.for(formats)('notices the death of an idle disk with %s within an hour', async (format, test) => {
  const [disk, setHours] = [await createDisk(test), shiftedClock(test)]
  const store = await open(test, disk.folder, format)
  disk.kill()
  setHours(0.95)
  await vi.waitFor(async () => await expect(store.poll()).rejects.toThrow('the store is lost: EIO'), 10_000)
})

it.for(formats)(
  'on request lets an idle disk with %s sleep, and notices its death after a day',
  async (format, test) => {
    const [disk, setHours] = [await createDisk(test), shiftedClock(test)]
    const store = await open(test, disk.folder, format, true)
    disk.kill()
    setHours(23)
    await store.blocks.check()
    setHours(24)
    await vi.waitFor(async () => await expect(store.poll()).rejects.toThrow('the store is lost: EIO'), 10_000)
    await expect(open(test, disk.folder, format)).rejects.toThrow('EIO: i/o error, read')
  }
)

it.for(formats)('notices the death of a disk with %s as soon as a write fails', async (format, test) => {
  const disk = await createDisk(test)
  const store = await open(test, disk.folder, format)
  disk.kill()
  await expect(store.blocks.put(block).then(async () => await store.blocks.sync())).rejects.toThrow()
  await vi.waitFor(async () => await expect(store.poll()).rejects.toThrow('the store is lost: EIO'), 10_000)
})

it('names an added disk that has died, and continues on the other one', async (test) => {
  const [peer, disk, setHours] = [await temporaryFolder(), await createDisk(test), shiftedClock(test)]
  await (await open(test, peer, 'packs')).close()
  await writeId(disk.folder, await readId(peer) ?? '')
  await writeDisks(join(peer, 'helia'), [firstDisk, disk.folder].map((folder) => ({ folder, emptying: false })))
  const store = await open(test, peer, 'packs')
  expect(store.problems()).toEqual([])
  disk.kill()
  const editor = await DiskEditor.open({ peer, store: join(peer, 'helia') })
  await vi.waitFor(async () => {
    expect((await editor.inspect(disk.folder))?.error).toContain(`cannot read ${disk.folder} (EIO)`)
  }, 10_000)
  setHours(24)
  await vi.waitFor(async () => {
    await store.poll()
    expect(store.problems().join()).toContain(`cannot read ${disk.folder} (EIO)`)
  }, 10_000)
  await store.blocks.put(block)
  await store.blocks.sync()
  expect(await store.blocks.has(block.cid)).toBe(true)
})
