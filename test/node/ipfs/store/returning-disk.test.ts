import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { openHelia } from '../../../../node/ipfs/helia-node.ts'
import { DiskEditor } from '../../../../node/ipfs/store/disk-editor.ts'
import { packsFolder } from '../../../../node/ipfs/store/layout.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import type { IpfsConnector } from '../../../../src/model/blocks/connector.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { numberedBlock } from '../../../contract/block-storage.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { putAll } from '../helia-blocks.ts'

const patiently = { timeout: 20_000 }

it.each(['returns', 'is added again'])('wakes a waiting pin and offers a failed one when a disk %s', async (way) => {
  const peer = await temporaryFolder()
  const store = join(peer, 'helia')
  const [packs, unmounted] = [packsFolder(store), join(peer, 'unmounted')]
  const members = { fetchNow: async () => undefined, fetch: vi.fn(async () => await Promise.reject(new Error('none'))) }
  const open = async (): Promise<IpfsConnector> => {
    const ipfs = await openHelia(store, { logger: silentLogger, members }, { peerFolder: peer, pinTimeout: 30_000 })
    onTestFinished(async () => await ipfs.stop())
    await ipfs.start()
    return ipfs
  }
  const [waiting, failed] = [await numberedBlock(1, 100), await numberedBlock(2, 100)]
  const first = await open()
  for (const block of [waiting, failed]) {
    await putAll(first, block)
    await first.pin(pinWith(block.cid))
  }
  await first.stop()
  const editor = await DiskEditor.open({ peer, store })
  await editor.add(await temporaryFolder(), false)
  await (way === 'returns' ? rename(packs, unmounted) : editor.forget(packs, true))

  const ipfs = await open()
  const offered: string[] = []
  ipfs.onSpace?.((cids) => offered.push(...cids.map(String)))
  for (const { cid } of [waiting, failed]) {
    await expect.poll(async () => await ipfs.pinStatus(pinWith(cid)), patiently).toBe('indirect')
  }
  const pinning = ipfs.pin(pinWith(waiting.cid))
  await vi.waitFor(() => expect(members.fetch).toHaveBeenCalled(), patiently)
  await (way === 'returns' ? rename(unmounted, packs) : editor.add(packs, false))
  await pinning
  expect(await ipfs.pinStatus(pinWith(waiting.cid))).toBe('recursive')
  await expect.poll(() => offered, patiently).toContain(String(failed.cid))
})
