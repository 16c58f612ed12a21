/** The bin of the embedded store on real files. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { randomBytes } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { FileBlocks } from '../../../node/ipfs/files/file-blocks.ts'
import { openHelia } from '../../../node/ipfs/helia-node.ts'
import { silentLogger } from '../../../src/component.ts'
import type { Block, IpfsConnector } from '../../../src/ipfs/ipfs.ts'
import { pinWith } from '../../../src/pin/pin.ts'
import { nodeBlock, putAll } from '../../contract/ipfs-connector.ts'
import { temporaryFolder } from '../temporary-folder.ts'

async function open (folder: string): Promise<IpfsConnector> {
  const ipfs = await openHelia(folder, { logger: silentLogger }, { sync: false })
  onTestFinished(async () => await ipfs.stop())
  await ipfs.start()
  return ipfs
}

/** Pins a root with one DAG-PB leaf. */
async function add (ipfs: IpfsConnector, Data: Uint8Array): Promise<{ root: Block, leaf: Block }> {
  const bytes = dagPb.encode({ Links: [], Data })
  const leaf = { cid: CID.createV0(await sha256.digest(bytes)), bytes }
  const root = await nodeBlock([leaf])
  await putAll(ipfs, [leaf, root])
  await ipfs.pin(pinWith(root.cid))
  return { root, leaf }
}

it('measures and empties the bin without reading file content', async () => {
  const ipfs = await open(await temporaryFolder())
  const [kept, removed] = [await add(ipfs, randomBytes(100_000)), await add(ipfs, randomBytes(100_000))]
  const size = BigInt(removed.root.bytes.length + removed.leaf.bytes.length)
  const get = vi.spyOn(FileBlocks.prototype, 'get')
  onTestFinished(() => get.mockRestore())
  await ipfs.unpin(removed.root.cid, { isRemoved: true })
  await expect.poll(async () => (await ipfs.repoStat()).binSize).toBe(size)
  await ipfs.emptyBin?.()
  expect(await ipfs.repoStat()).toMatchObject({ repoSize: size, reclaimable: 0n })
  expect(new Set(get.mock.calls.map(String))).toEqual(new Set([kept.root.cid, removed.root.cid].map(String)))
})

it.each([false, true])('erases a small block from the files of the database (restarted: %s)', async (restarts) => {
  const [folder, secret] = [await temporaryFolder(), randomBytes(200)]
  const isOnDisk = async (): Promise<boolean> => {
    const names = await readdir(join(folder, 'pins'))
    const files = await Promise.all(names.map(async (name) => await readFile(join(folder, 'pins', name))))
    return files.some((bytes) => bytes.includes(secret.subarray(80, 112)))
  }
  let ipfs = await open(folder)
  const { root } = await add(ipfs, secret)
  await ipfs.unpin(root.cid, { isRemoved: true })
  if (restarts) ipfs = await ipfs.stop().then(async () => await open(folder))
  expect(await isOnDisk()).toBe(true)
  await ipfs.erase?.([pinWith(root.cid)])
  expect(await isOnDisk()).toBe(false)
})
