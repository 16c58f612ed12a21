/** Opens peer folders with the embedded store that released versions have written (`make.ts`). */
import { Key } from 'interface-datastore'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { runService } from '../../../node/commands/service/program.ts'
import { matchesChecksum } from '../../../node/ipfs/packs/checksum.ts'
import { decodeEntry, entryPrefix } from '../../../node/ipfs/packs/index-values.ts'
import { formatOf, indexFolder, packsFolder, recordsFolder } from '../../../node/ipfs/store/layout.ts'
import type { NodePeer } from '../../../node/node-peer.ts'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { prefixRange } from '../../../src/base/store/store.ts'
import { PinRecords } from '../../../src/content/ipfs/embedded/pins/pin-records.ts'
import { textOf } from '../../contract/helia.ts'
import { collect } from '../../contract/values.ts'
import { runInProcess } from '../commands/run-in-process.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { unpack } from './archives.ts'
import { unpinnedText } from './content.ts'
import { expectContent, pinNames, start } from './peers.ts'

async function expectComplete (peer: NodePeer): Promise<void> {
  expect(peer.name).toBe('red')
  expect(await pinNames(peer)).toEqual(['directory', 'large'])
  await expectContent(peer)
  expect(await collect(peer.cluster.recovery?.unclaimed({}) ?? expect.unreachable())).toEqual([])
}

it.for(['0.1.0', '0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0'])(
  'keeps the pins and content of version %s through gc, a restart and both conversions',
  async (version) => {
    const folder = await unpack(version, await temporaryFolder())
    // Read the pin records first, because a running peer would write lost ones again.
    const stored = join(folder, 'helia')
    const store = await openLevelStore(recordsFolder(stored, await formatOf(stored) ?? 'files'))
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
      expect([converted.code, await formatOf(stored)]).toEqual([0, format])
      const again = await start(folder)
      await expectComplete(again)
      expect([...await (await again.helia()).datastore.get(key)]).toEqual([7])
      await again.stop()
    }
  }
)

it.for([['0.3.0', 'packs'], ['0.4.0', 'files'], ['0.5.0', 'files'], ['0.6.0', 'files']] as const)(
  'makes no garbage of version %s unclaimed if the first command converts it to %s',
  async ([version, format]) => {
    const folder = await unpack(version, await temporaryFolder())
    const env = { IPFS_CLUSTER_PATH: folder }
    expect(await runInProcess(runService, ['store', 'convert', format], { env })).toMatchObject({ code: 0 })
    await expectComplete(await start(folder))
  }
)

it.for(['0.6.0'])('checks the large blocks of version %s with the checksums in its index', async (version) => {
  const stored = join(await unpack(version, await temporaryFolder()), 'helia')
  const index = await openLevelStore(indexFolder(stored))
  const rows = (await collect(index.entries(prefixRange(entryPrefix)))).flat()
  await index.close()
  const entries = rows.map(([key, value]) => decodeEntry(key, value) ?? expect.unreachable())
  const large = entries.filter(({ size }) => size >= 4096)
  expect(large).toHaveLength(3)
  for (const { pack, offset, length, size, checksum } of large) {
    const block = (await readFile(join(packsFolder(stored), `${pack}.car`))).subarray(offset, offset + length).subarray(
      -size
    )
    expect([block, block.with(size - 1, 0xff)].map((bytes) => matchesChecksum(bytes, checksum))).toEqual([true, false])
  }
})
