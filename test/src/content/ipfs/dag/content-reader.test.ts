import * as dagCbor from '@ipld/dag-cbor'
import * as dagJson from '@ipld/dag-json'
import * as dagPb from '@ipld/dag-pb'
import { peerIdFromString } from '@libp2p/peer-id'
import * as fc from 'fast-check'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { expect, it } from 'vitest'
import { concat } from '../../../../../src/base/encoding/bytes.ts'
import type { AddEntry, AddOptions } from '../../../../../src/content/adder/adder.ts'
import { readContent } from '../../../../../src/content/ipfs/dag/content-reader.ts'
import { resolvePath } from '../../../../../src/content/ipfs/dag/resolve.ts'
import { unixFsNode } from '../../../../../src/content/ipfs/dag/unixfs-node.ts'
import { linksOf } from '../../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../../src/model/blocks/connector.ts'
import { defaultPinOptions } from '../../../../../src/model/pin/pin.ts'
import { each, rawBlock } from '../../../../contract/ipfs-connector.ts'
import { collect } from '../../../../contract/values.ts'
import { MemoryConnector } from '../../../../doubles/memory-connector.ts'
import { localAdder } from '../../adder/local-adder.ts'

const self = peerIdFromString('12D3KooWFykm5gndKjXgNgAF2shsNfKvoDhEunPQF2XeWSkQrX4H')

/** Adds entries to an in-memory IPFS node. Returns the root and a block getter that counts reads. */
async function added (
  entries: readonly AddEntry[],
  options: Partial<AddOptions> = {}
): Promise<
  {
    readonly root: CID,
    readonly ipfs: MemoryConnector,
    readonly get: (cid: CID) => Promise<Uint8Array>,
    readonly reads: () => number
  }
> {
  const ipfs = new MemoryConnector()
  const adder = localAdder(self, (blocks) => collect(ipfs.blockPutStream(blocks)))
  const objects = await collect(adder.add(each(entries), { pin: defaultPinOptions, ...options }))
  const root = objects.at(-1)?.cid
  if (root === undefined) throw new Error('nothing was added')
  let count = 0
  return {
    root,
    ipfs,
    reads: () => count,
    get: async (cid) => {
      count++
      return await ipfs.blockGet(cid)
    }
  }
}

const file = (path: string, bytes: Uint8Array): AddEntry => ({ kind: 'file', path, content: each([bytes]) })
const text = (path: string, content: string): AddEntry => file(path, new TextEncoder().encode(content))
const numbered = (length: number): Uint8Array =>
  Uint8Array.from({ length }, (_, index) => (index * 7 + (index >> 8)) & 0xff)

const block = async (node: dagPb.PBNode): Promise<Block> => {
  const bytes = dagPb.encode(dagPb.prepare(node))
  return { cid: CID.createV1(dagPb.code, await sha256.digest(bytes)), bytes }
}

it.each<Partial<AddOptions>>([{}, { rawLeaves: true }, { cidVersion: 1 }, { layout: 'trickle' }])(
  'reads any range of a file added with %j',
  async (options) => {
    const bytes = numbered(200_000)
    const { root, get } = await added([file('f', bytes)], { ...options, chunker: 'size-300' })
    const node = await readContent(`/ipfs/${root}`, get)
    if (node.kind !== 'file') throw new Error('not a file')
    expect(node.size).toBe(200_000n)
    expect(concat(await collect(node.content()))).toEqual(bytes)
    await fc.assert(
      fc.property(fc.nat({ max: 200_000 }), fc.nat({ max: 3000 }), async (offset, length) => {
        const read = concat(await collect(node.content({ offset: BigInt(offset), length: BigInt(length) })))
        expect(read).toEqual(bytes.subarray(offset, offset + length))
      }),
      { numRuns: 50 }
    )
  }
)

it('prefetches only a few blocks if the reader stops early', async () => {
  const { root, get, reads } = await added([file('f', numbered(1_000_000))], { chunker: 'size-1000' })
  const node = await readContent(`/ipfs/${root}`, get)
  if (node.kind !== 'file') throw new Error('not a file')
  for await (const chunk of node.content()) if (chunk.length > 0) break
  expect(reads()).toBeLessThan(30)
})

it('lists directory entries with their types, and resolves paths', async () => {
  const { root, get } = await added([
    text('d/a.txt', 'aaa'),
    text('d/sub/b.txt', 'bbb'),
    { kind: 'symlink', path: 'd/link', target: 'a.txt' },
    { kind: 'directory', path: 'd/empty' }
  ], { rawLeaves: true })
  const node = await readContent(`/ipfs/${root}`, get)
  if (node.kind !== 'directory') throw new Error('not a folder')
  expect((await collect(node.entries())).map(({ name, kind }) => [name, kind])).toEqual([
    ['a.txt', 'raw'],
    ['empty', 'directory'],
    ['link', 'symlink'],
    ['sub', 'directory']
  ])
  const below = await readContent(`/ipfs/${root}/sub/b.txt`, get)
  expect(below).toMatchObject({ kind: 'file', name: 'b.txt', size: 3n })
  expect(await readContent(`/ipfs/${root}/link`, get)).toMatchObject({ kind: 'symlink', target: 'a.txt' })
  for (const path of ['none', 'a.txt/x', 'sub/none', 'a.txt/x/y']) {
    await expect(readContent(`/ipfs/${root}/${path}`, get)).rejects.toMatchObject({ name: 'NotFoundError' })
  }
})

it('lists a sharded directory and resolves names in it', async () => {
  const name = (index: number): string => `${'long name '.repeat(10)}${index}`
  const { root, get } = await added(Array.from({ length: 2500 }, (_, index) => text(`d/${name(index)}`, `${index}`)))
  const node = await readContent(`/ipfs/${root}`, get)
  if (node.kind !== 'directory') throw new Error('not a folder')
  expect(unixFsNode(root, await get(root)).kind).toBe('shard')
  const entries = await collect(node.entries())
  expect(new Set(entries.map((entry) => entry.name))).toEqual(
    new Set(Array.from({ length: 2500 }, (_, index) => name(index)))
  )
  const found = await readContent(`/ipfs/${root}/${encodeURI(name(77)).replaceAll('%20', ' ')}`, get)
  expect(found).toMatchObject({ kind: 'file', size: 2n })
})

it('returns a dag-cbor block as raw bytes, and follows its links', async () => {
  const { root, ipfs, get } = await added([text('hello.txt', 'hello')])
  const bytes = dagCbor.encode({ nested: { file: root }, number: 1 })
  const object = { cid: CID.createV1(dagCbor.code, await sha256.digest(bytes)), bytes }
  ipfs.addBlock(object)
  const node = await readContent(`/ipfs/${object.cid}`, get)
  if (node.kind !== 'file') throw new Error('not a file')
  expect(concat(await collect(node.content()))).toEqual(bytes)
  expect(String(await resolvePath(`/ipld/${object.cid}/nested/file`, get))).toBe(String(root))
  await expect(resolvePath(`/ipfs/${object.cid}/number`, get)).rejects.toMatchObject({ name: 'NotFoundError' })
})

it.each([dagCbor, dagJson])('follows a path through the lists and links of $name', async (codec) => {
  const { root, ipfs, get } = await added([text('hello.txt', 'hello')])
  const put = async (value: unknown): Promise<CID> => {
    const bytes = codec.encode(value)
    const cid = CID.createV1(codec.code, await sha256.digest(bytes))
    ipfs.addBlock({ cid, bytes })
    return cid
  }
  const top = await put({ list: [null, await put({ file: root })] })
  expect(String(await resolvePath(`${top}/list/1/file`, get))).toBe(String(root))
  for (const path of ['list', 'list/0/a', 'list/2', 'constructor/name']) {
    await expect(resolvePath(`${top}/${path}`, get)).rejects.toMatchObject({ name: 'NotFoundError' })
  }
})

it('rejects files whose declared sizes are wrong', async () => {
  const leaf = await rawBlock('ten bytes!')
  const unixfs = new UnixFS({ type: 'file', blockSizes: [11n] })
  const wrongSize = await block({ Data: unixfs.marshal(), Links: [{ Name: '', Tsize: 10, Hash: leaf.cid }] })
  const uneven = await block({ Data: unixfs.marshal(), Links: [] })
  const ipfs = new MemoryConnector()
  for (const stored of [leaf, wrongSize, uneven]) ipfs.addBlock(stored)
  const node = await readContent(`/ipfs/${wrongSize.cid}`, (cid) => ipfs.blockGet(cid))
  if (node.kind !== 'file') throw new Error('not a file')
  await expect(collect(node.content())).rejects.toMatchObject({ name: 'DecodeError' })
  await expect(readContent(`/ipfs/${uneven.cid}`, (cid) => ipfs.blockGet(cid))).rejects.toMatchObject({
    name: 'DecodeError'
  })
})

it('throws no error other than DecodeError when decoding arbitrary bytes as a block', async () => {
  const { cid } = await rawBlock('any')
  await fc.assert(
    fc.property(
      fc.uint8Array({ maxLength: 200 }),
      fc.constantFrom(dagPb.code, dagCbor.code, 0x0129, 0x55, 0x99),
      (bytes, code) => {
        const claimed = CID.createV1(code, cid.multihash)
        for (const decode of [unixFsNode, linksOf]) {
          try {
            decode(claimed, bytes)
          } catch (error) {
            expect((error as Error).name).toBe('DecodeError')
          }
        }
      }
    ),
    { numRuns: 1000 }
  )
})

it.each(['/ipns/example.org', 'not a path', '/ipfs/', '/ipfs/nothing'])('rejects the path %j', async (path) => {
  await expect(resolvePath(path, async () => new Uint8Array())).rejects.toMatchObject({ name: 'InvalidValueError' })
})

it('reads a range behind a node that has both data and links', async () => {
  const encode = (content: string): Uint8Array => new TextEncoder().encode(content)
  const leaf = await block({ Data: new UnixFS({ type: 'file', data: encode('defghi') }).marshal(), Links: [] })
  const root = await block({
    Data: new UnixFS({ type: 'file', data: encode('abc'), blockSizes: [6n] }).marshal(),
    Links: [{ Hash: leaf.cid }]
  })
  const node = await readContent(`/ipfs/${root.cid}`, async (cid) => (cid.equals(root.cid) ? root : leaf).bytes)
  const range = node.kind === 'file' ? await collect(node.content({ offset: 3n, length: 2n })) : []
  expect(concat(range)).toEqual(encode('de'))
})
