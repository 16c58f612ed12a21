/**
 * Contract tests for the pin and block counters that a connector exposes as metrics. They run against a fresh IPFS
 * node.
 */
import { expect, it, onTestFinished } from 'vitest'
import type { Measures } from '../../src/base/observations/measures.ts'
import { pinWith } from '../../src/model/pin/pin.ts'
import type { ConnectorUnderTest } from './ipfs-connector.ts'
import { each, putAll, rawBlock, sampleDag } from './ipfs-connector.ts'
import { collect } from './values.ts'

export function measuredConnectorContract (
  name: string,
  open: () => Promise<ConnectorUnderTest & { readonly measures: Measures }>
): void {
  it(`${name} counts blocks, pins and their errors`, async () => {
    const { connector, measures, close } = await open()
    onTestFinished(close)
    const { root, blocks } = await sampleDag('measured')
    await connector.start()
    const before = { ...measures, ipfsPins: (await collect(connector.pins())).length }
    expect(before).toEqual({
      ...measures,
      pinRequests: 0,
      pinErrors: 0,
      blockPuts: 0,
      blockPutErrors: 0,
      blocksAdded: 0,
      bytesAdded: 0
    })

    await putAll(connector, blocks)
    expect(measures).toMatchObject({
      blocksAdded: blocks.length,
      bytesAdded: blocks.reduce((sum, { bytes }) => sum + bytes.length, 0),
      blockPutErrors: 0
    })
    expect(measures.blockPuts).toBeGreaterThan(0)

    const [leaf, absent] = [await rawBlock('measured alone'), await rawBlock('nobody has this')]
    await putAll(connector, [leaf])
    await connector.pin(pinWith(root.cid))
    await connector.pin(pinWith(leaf.cid, { mode: 'direct' }))
    expect(measures).toMatchObject({ pinRequests: 2, pinErrors: 0, ipfsPins: before.ipfsPins + 2 })
    await expect(connector.pin(pinWith(absent.cid))).rejects.toThrow()
    expect(measures).toMatchObject({ pinRequests: 3, pinErrors: 1, ipfsPins: before.ipfsPins + 2 })
    await connector.unpin(leaf.cid)
    await connector.unpin(absent.cid) // unpinning a CID that is not pinned must not change the count
    expect(measures.ipfsPins).toBe(before.ipfsPins + 1)

    measures.ipfsPins = -1
    for await (const pin of connector.pins()) if (pin.status === 'recursive') break
    expect(measures.ipfsPins).toBe(-1) // a partial listing does not update the count
    await collect(connector.pins())
    expect(measures.ipfsPins).toBe(before.ipfsPins + 1)
    measures.ipfsPins = -1
    await collect<unknown>(connector.pinnedKeys?.() ?? connector.pins())
    expect(measures.ipfsPins).toBe(before.ipfsPins + 1)

    const { blocksAdded } = measures
    await expect(collect(connector.blockPutStream(each([{ cid: root.cid, bytes: leaf.bytes }])))).rejects.toMatchObject(
      { name: 'BlockMismatchError' }
    )
    expect(measures).toMatchObject({ blockPutErrors: 1, blocksAdded })
  })
}
