import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { publicBlocks } from '../../../../src/features/sharing/public-blocks.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { TestContent } from './content.ts'

/** Shares `root` as a sharded file whose blocks are all on other peers. Returns a function that requests a block. */
function shareSharded (
  { content, clock, pins, local, remote }: TestContent,
  root: CID
): (cid: CID) => Promise<boolean> {
  for (const [key, bytes] of local) remote.set(key, bytes)
  local.clear()
  const metadata = { [shareKey]: root.toString() }
  pins.set(root.toString(), { ...pinWith(root, { metadata }), type: 'meta-pin', maxDepth: 0 })
  const connector = { blockGetLocal: async (cid: CID) => local.get(blockKey(cid)) }
  const members = { fetchNow: async (cid: CID) => remote.get(blockKey(cid)) }
  const blocks = publicBlocks({ content, connector, members, clock }, 'shared')
  return async (cid) => await blocks.get(cid) !== undefined
}

it('serves a sharded file block by block from other peers, while it is shared', async () => {
  const test = new TestContent()
  const [leaf, secret, file] = [await test.block('a'), await test.block('secret'), await test.file(['a', 'b'])]
  const root = await test.directory({ file })
  const isServed = shareSharded(test, root)
  expect(await test.content.holds(root, 'shared', {})).toBe(true)
  for (const cid of [root, file, leaf]) expect(await isServed(cid)).toBe(true)
  expect(await isServed(secret)).toBe(false)
  test.pins.clear()
  for (const cid of [root, file, leaf]) expect(await isServed(cid)).toBe(false)
})

it('does not follow the links that a block of a sharded file has under another codec', async () => {
  const test = new TestContent()
  const secret = await test.block('secret')
  const leaf = await test.block(dagCbor.encode({ secret }))
  const root = await test.directory({ leaf })
  const isServed = shareSharded(test, root)
  for (const cid of [root, CID.createV1(dagCbor.code, leaf.multihash)]) expect(await isServed(cid)).toBe(true)
  expect(await isServed(secret)).toBe(false)
})
