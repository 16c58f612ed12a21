/** Opens the records of damage in kubo that a released version has written. */
import { multiaddr } from '@multiformats/multiaddr'
import { describe, expect, it, onTestFinished } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { KuboConnector } from '../../../../src/content/ipfs/kubo/kubo.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { each, rawBlock } from '../../../contract/ipfs-connector.ts'
import { collect, ManualClock, testPeer } from '../../../contract/values.ts'
import { MockDiskKubo } from '../../../kubo/mock-disk.ts'
import { kuboFiles } from './manifest.ts'
import { openArchive, versions } from './open.ts'

/** Starts a connector with the stored records, and a mock kubo with the blocks and pins that the real one had. */
async function startConnector (version: string) {
  const [store, clock] = [await (await openArchive(version)).load('kubo'), new ManualClock()]
  const kubo = new MockDiskKubo(() => clock.now())
  const address = multiaddr('/ip4/127.0.0.1/tcp/5001')
  const blocks = await Promise.all(kuboFiles.map(async (name) => await rawBlock(name)))
  for (const { cid, bytes } of blocks) {
    const isCorrupt = ['supplied', 'lacking'].includes(new TextDecoder().decode(bytes))
    kubo.files.set(blockKey(cid), { cid, bytes: isCorrupt ? bytes.toReversed() : bytes, writtenAt: -Infinity })
    await kubo.pins.handle(
      'pin/add',
      new URLSearchParams({ arg: cid.toString(), recursive: 'true' }),
      new AbortController().signal
    )
  }
  // The connector gets no list of the cluster's pins, so no search can find the damaged ones again.
  const connector = new KuboConnector(address, { logger: silentLogger, clock, store }, { post: kubo.post })
  onTestFinished(async () => await connector.stop())
  await connector.start()
  const counted = async (): Promise<readonly string[]> => {
    const statuses = await Promise.all(blocks.map(async ({ cid }) => await connector.pinStatus(pinWith(cid))))
    return kuboFiles.filter((_, at) => statuses[at] === 'recursive')
  }
  return { kubo, connector, counted }
}

describe.for(versions)('a server of version %s with kubo', (version) => {
  it('counts no damaged pin, and a recent one only after it has been hashed', async () => {
    const { connector, counted } = await startConnector(version)
    expect(await counted()).toEqual(['intact'])
    await connector.pin(pinWith((await rawBlock('recent')).cid))
    expect(await counted()).toEqual(['intact', 'recent'])
  })

  it('repairs the other corrupt block with its kept replacement, once the last one is uploaded', async () => {
    const { kubo, connector } = await startConnector(version)
    const [supplied, lacking] = [await rawBlock('supplied'), await rawBlock('lacking')]
    await expect(connector.repairCopies([pinWith(supplied.cid)], {})).rejects.toThrow('1 block has no intact copy')
    await collect(connector.blockPutStream(each([lacking]), { caller: testPeer(2) }))
    await connector.repairCopies([pinWith(lacking.cid)], {})
    expect([await kubo.isIntact(supplied), await kubo.isIntact(lacking)]).toEqual([true, true])
  })
})
