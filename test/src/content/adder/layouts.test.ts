import { UnixFS } from 'ipfs-unixfs'
import type { InProgressImportResult } from 'ipfs-unixfs-importer'
import { expect, test } from 'vitest'
import { balanced, trickle } from '../../../../src/content/adder/layouts.ts'
import { testCid } from '../../../contract/values.ts'

test.each([['balanced', balanced], ['trickle', trickle]] as const)(
  'the %s layout keeps only the sizes of leaves, not their data, until their parent node is built',
  async (_name, layout) => {
    const leaves = async function* (): AsyncGenerator<InProgressImportResult> {
      for (let number = 1; number <= 400; number++) {
        yield { cid: testCid(number), size: 120n, unixfs: new UnixFS({ type: 'file', data: new Uint8Array(100) }) }
      }
    }
    const counted: bigint[] = []
    await layout()(leaves(), async (nodes) => {
      const unixfs = new UnixFS({ type: 'file' })
      for (const node of nodes) {
        expect(node.unixfs?.data).toBeUndefined()
        unixfs.addBlockSize(node.unixfs?.fileSize() ?? 0n)
      }
      counted.push(unixfs.fileSize())
      return { cid: testCid(1000 + counted.length), size: 1n, unixfs }
    })
    expect(counted.at(-1)).toBe(40_000n)
  }
)
