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
import { PackBlocks } from '../../../node/ipfs/packs/pack-blocks.ts'
import type { StoreFormat } from '../../../node/ipfs/store/layout.ts'
import { silentLogger } from '../../../src/base/component.ts'
import type { Block, IpfsConnector } from '../../../src/model/blocks/connector.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { nodeBlock, putAll } from '../../contract/ipfs-connector.ts'
import { temporaryFolder } from '../temporary-folder.ts'

async function open (folder: string, format: StoreFormat): Promise<IpfsConnector> {
  const ipfs = await openHelia(folder, { logger: silentLogger }, { sync: false, format })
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

it.each(['files', 'packs'] as const)('measures and empties the bin without reading content from %s', async (format) => {
  const ipfs = await open(await temporaryFolder(), format)
  const [kept, removed] = [await add(ipfs, randomBytes(100_000)), await add(ipfs, randomBytes(100_000))]
  const size = BigInt(removed.root.bytes.length + removed.leaf.bytes.length)
  const get = vi.spyOn((format === 'files' ? FileBlocks : PackBlocks).prototype, 'get')
  onTestFinished(() => get.mockRestore())
  await ipfs.unpin(removed.root.cid, { isRemoved: true })
  await expect.poll(async () => (await ipfs.repoStat()).binSize).toBe(size)
  await ipfs.emptyBin?.()
  expect(await ipfs.repoStat()).toMatchObject({ repoSize: size, reclaimable: 0n })
  expect(new Set(get.mock.calls.map(String))).toEqual(new Set([kept.root.cid, removed.root.cid].map(String)))
})

it.each([['files', false], ['files', true], ['packs', false], ['packs', true]] as const)(
  'erases a small block from a store with %s (restarted: %s)',
  async (format, restarts) => {
    const [folder, secret] = [await temporaryFolder(), randomBytes(200)]
    const isOnDisk = async (): Promise<boolean> => {
      const entries = (await readdir(folder, { recursive: true, withFileTypes: true })).filter((entry) =>
        entry.isFile()
      )
      const files = await Promise.all(
        entries.map(async ({ parentPath, name }) => await readFile(join(parentPath, name)))
      )
      return files.some((bytes) => bytes.includes(secret.subarray(80, 112)))
    }
    let ipfs = await open(folder, format)
    const { root } = await add(ipfs, secret)
    await ipfs.unpin(root.cid, { isRemoved: true })
    if (restarts) ipfs = await ipfs.stop().then(async () => await open(folder, format))
    expect(await isOnDisk()).toBe(true)
    await ipfs.erase?.([pinWith(root.cid)])
    expect(await isOnDisk()).toBe(false)
  }
)
