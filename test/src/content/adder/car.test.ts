import { CarWriter } from '@ipld/car'
import * as dagPb from '@ipld/dag-pb'
import { peerIdFromString } from '@libp2p/peer-id'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import * as json from 'multiformats/codecs/json'
import { sha256 } from 'multiformats/hashes/sha2'
import { expect, it } from 'vitest'
import type { Added, AddOptions } from '../../../../src/content/adder/adder.ts'
import { readCar } from '../../../../src/content/adder/car.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { each, rawBlock, sampleDag } from '../../../contract/ipfs-connector.ts'
import { collect } from '../../../contract/values.ts'
import { localAdder } from './local-adder.ts'

const self = peerIdFromString('12D3KooWFykm5gndKjXgNgAF2shsNfKvoDhEunPQF2XeWSkQrX4H')

/** Encodes a CAR with @ipld/car. */
async function carOf (roots: CID[], blocks: readonly Block[]): Promise<Uint8Array> {
  const { writer, out } = CarWriter.create(roots)
  const written = collect(out)
  for (const block of blocks) await writer.put(block)
  await writer.close()
  return Uint8Array.from((await written).flatMap((part) => [...part]))
}

const chunksOf = (bytes: Uint8Array, size: number): Uint8Array[] =>
  Array.from({ length: Math.ceil(bytes.length / size) }, (_, index) => bytes.subarray(index * size, (index + 1) * size))

async function add (
  chunks: readonly Uint8Array[],
  options: Partial<AddOptions> = {}
): Promise<{ readonly objects: readonly Added[], readonly blocks: readonly string[], readonly pins: readonly Pin[] }> {
  const blocks: string[] = []
  const pins: Pin[] = []
  const adder = localAdder(self, async (added) => {
    for await (const { cid } of added) blocks.push(cid.toString())
  }, (pin) => pins.push(pin))
  const objects = await collect(
    adder.add(each([{ kind: 'file', path: 'x.car', content: each(chunks) }]), {
      pin: defaultPinOptions,
      format: 'car',
      ...options
    })
  )
  return { objects, blocks, pins }
}

it('hashes each block once, and keeps it apart from the buffer of the caller', async () => {
  const { root, blocks } = await sampleDag('car')
  const [car, sent] = [await carOf([root.cid], blocks), [] as Block[]]
  const adder = localAdder(self, async (added) => sent.push(...await collect(added)))
  const entries = each([{ kind: 'file', path: 'x.car', content: each([car]) }] as const)
  await collect(adder.add(entries, { pin: defaultPinOptions, format: 'car' }))
  car.fill(0)
  expect(sent).toMatchObject(blocks.map(({ bytes }) => ({ bytes, isVerified: true })))
})

it('adds the blocks of a CAR and pins its root', async () => {
  const { root, blocks } = await sampleDag('car')
  const { objects, blocks: sent, pins } = await add(chunksOf(await carOf([root.cid], blocks), 13))
  expect(objects).toMatchObject([{
    name: 'x.car',
    bytes: blocks.reduce((sum, { bytes }) => sum + bytes.length, 0),
    allocations: [self]
  }])
  expect(objects[0]?.size).toBeUndefined()
  expect(String(objects[0]?.cid)).toBe(String(root.cid))
  expect(sent).toEqual(blocks.map(({ cid }) => cid.toString()))
  expect(String(pins[0]?.cid)).toBe(String(root.cid))
})

it('reports the file size if the root is a UnixFS file', async () => {
  const bytes = dagPb.encode({
    Data: new UnixFS({ type: 'file', data: new TextEncoder().encode('hello') }).marshal(),
    Links: []
  })
  const root = { cid: CID.createV0(await sha256.digest(bytes)), bytes }
  expect((await add([await carOf([root.cid], [root])])).objects[0]).toMatchObject({ size: 5, bytes: bytes.length })
})

it('rejects invalid CAR uploads, such as a CAR with several roots or a corrupt block', async () => {
  const one = await rawBlock('one')
  const two = await rawBlock('two')
  const bytes = json.encode({ a: 1 })
  const other = { cid: CID.createV1(json.code, await sha256.digest(bytes)), bytes }
  await expect(add([await carOf([one.cid], [one])], { wrapWithDirectory: true })).rejects.toThrow(
    'cannot wrap a CAR file upload'
  )
  await expect(add([await carOf([one.cid, two.cid], [one, two])])).rejects.toThrow(
    'only CAR files with a single root are supported'
  )
  await expect(add([await carOf([], [one])])).rejects.toThrow('only CAR files with a single root are supported')
  await expect(add([await carOf([other.cid], [other])])).rejects.toThrow(
    'unsupported codec: use dag-pb, raw or dag-cbor'
  )
  await expect(add([await carOf([one.cid], [{ cid: one.cid, bytes: two.bytes }])])).rejects.toThrow(
    'does not match CID'
  )
})

it('treats trailing zeros as padding, and rejects data after them', async () => {
  const { root, blocks } = await sampleDag('padded')
  const whole = await carOf([root.cid], blocks)
  for (const size of [7, 4096]) {
    expect((await add(chunksOf(Uint8Array.of(...whole, ...new Uint8Array(64)), size))).blocks).toEqual(
      blocks.map(({ cid }) => cid.toString())
    )
  }
  await expect(add(chunksOf(Uint8Array.of(...whole, 0, 0, ...whole.subarray(-9)), 5))).rejects.toThrow(
    'CAR: unexpected data after an empty section'
  )
})

it('rejects a CAR that is truncated inside a section', async () => {
  const { root, blocks } = await sampleDag('cut')
  const whole = await carOf([root.cid], blocks)
  let accepted = 0
  for (let length = 0; length < whole.length; length += 7) {
    try {
      await collect((await readCar(each([whole.subarray(0, length)]))).blocks)
      accepted++
    } catch (error) {
      expect((error as Error).name).toBe('DecodeError')
    }
  }
  // A truncated CAR is accepted only if it ends exactly between two sections, where truncation cannot be detected.
  expect(accepted).toBeLessThanOrEqual(blocks.length)
})

it('rejects a section larger than the maximum block size', async () => {
  const { cid } = await rawBlock('x')
  const header = await carOf([cid], [])
  const huge = Uint8Array.of(...header, 0xff, 0xff, 0xff, 0xff, 0x7f)
  await expect(collect((await readCar(each([huge]))).blocks)).rejects.toThrow('a section of')
  await expect(readCar(each([Uint8Array.of(0xff, 0xff, 0xff, 0x7f)]))).rejects.toThrow('missing or oversized header')
})
