/** Opens peer folders with the embedded store that released versions have written (`make.ts`). */
import { unixfs } from '@helia/unixfs'
import { Key } from 'interface-datastore'
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished, vi } from 'vitest'
import { runService } from '../../../node/commands/service/program.ts'
import { formatOf } from '../../../node/ipfs/store/layout.ts'
import { createNodePeer, type NodePeer } from '../../../node/peer.ts'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { PinRecords } from '../../../src/ipfs/embedded/pin-records.ts'
import { textOf } from '../../contract/helia.ts'
import { collect } from '../../contract/values.ts'
import { runInProcess } from '../commands/run-in-process.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { largeText, metadata, optionsFor, smallFiles, unpinnedText } from './content.ts'

async function start (folder: string): Promise<NodePeer> {
  const peer = await createNodePeer(optionsFor(folder))
  onTestFinished(() => peer.stop())
  await peer.start()
  await peer.ready()
  return peer
}

async function expectComplete (peer: NodePeer): Promise<void> {
  expect(peer.name).toBe('red')
  const pins = (await collect(peer.pins())).sort((a, b) => a.name.localeCompare(b.name))
  expect(pins).toMatchObject([{ name: 'directory', metadata }, { name: 'large', metadata }])
  const [directory, large] = pins
  if (directory === undefined || large === undefined) throw new Error('a pin is missing')
  const fs = unixfs(await peer.helia())
  for (const { path, text } of smallFiles) {
    expect(await textOf(fs.cat(directory.cid, { path, offline: true }))).toBe(text)
  }
  expect(await textOf(fs.cat(large.cid, { offline: true })) === largeText).toBe(true)
  await vi.waitFor(async () => {
    for (const { cid } of pins) {
      expect((await peer.status(cid)).peerMap.get(peer.peerId.toString())?.status).toBe('pinned')
    }
  }, { timeout: 45_000, interval: 100 })
}

it.for(['0.1.0', '0.2.0', '0.3.0'])(
  'keeps the pins and content of version %s through gc, a restart and both conversions',
  async (version) => {
    const folder = await temporaryFolder()
    await promisify(execFile)('tar', ['-xzf', join(import.meta.dirname, `${version}.tar.gz`), '-C', folder])
    // Read the pin records first, because a running peer would write lost ones again.
    const store = await openLevelStore(join(folder, 'helia/pins'))
    const records = await collect(new PinRecords(store).all())
    await store.close()
    expect(records).toMatchObject([{ maxDepth: -1, isIncomplete: false }, { maxDepth: -1, isIncomplete: false }])

    const peer = await start(folder)
    await expectComplete(peer)

    const helia = await peer.helia()
    const storedTexts = async (): Promise<string[]> => {
      const texts = []
      for await (const { bytes } of helia.blockstore.getAll()) texts.push(await textOf(bytes))
      return texts
    }
    const before = await storedTexts()
    await helia.gc()
    const after = await storedTexts()
    expect(before.filter((text) => !after.includes(text))).toEqual([expect.stringContaining(unpinnedText)])
    const key = new Key('/note')
    await helia.datastore.put(key, Uint8Array.of(7))
    await peer.stop()

    for (const format of ['files', 'packs', 'files']) {
      const converted = await runInProcess(runService, ['store', 'convert', format], {
        env: { IPFS_CLUSTER_PATH: folder }
      })
      expect([converted.code, await formatOf(join(folder, 'helia'))]).toEqual([0, format])
      const again = await start(folder)
      await expectComplete(again)
      expect([...await (await again.helia()).datastore.get(key)]).toEqual([7])
      await again.stop()
    }
  }
)
