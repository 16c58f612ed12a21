import * as fc from 'fast-check'
import { base16 } from 'multiformats/bases/base16'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { expect, it } from 'vitest'
import { cidMaker } from '../../../../src/content/adder/cid-maker.ts'
import { hashFunctions } from '../../../../src/model/blocks/hashes.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { frameMessage, readMessages } from '../../../../src/network/exchange/bitswap-frames.ts'
import {
  bitswapProtocols,
  decodeMessage,
  emptyMessage,
  encodeMessage,
  hashBlock,
  prefixOf
} from '../../../../src/network/exchange/bitswap-message.ts'

const block = new TextEncoder().encode('a block of the DAG')
const multihash = await sha256.digest(block)
const [v0, v1] = [CID.createV0(multihash), CID.createV1(0x70, multihash)]

async function* inPieces (bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let start = 0; start < bytes.byteLength; start += size) yield bytes.subarray(start, start + size)
}

async function messages (source: AsyncIterable<Uint8Array>, limit = 1000): Promise<Uint8Array[]> {
  const all: Uint8Array[] = []
  for await (const message of readMessages(source, limit)) all.push(message)
  return all
}

it('decodes a want sent by Go, and encodes a block response in the form that Go accepts', async () => {
  const cid = base16.encode(v1.bytes).slice(1)
  const want = decodeMessage(base16.baseDecode(`0a300a2e0a24${cid}10ffffffff072001`))
  expect(want).toEqual({
    ...emptyMessage,
    wants: [{ cid: v1, want: 'have', sendDontHave: false, priority: 0x7fffffff }]
  })
  const response = encodeMessage({ ...emptyMessage, blocks: [{ prefix: prefixOf(v1), data: block }] })
  expect(base16.baseEncode(response)).toBe(
    `0a001a1a0a0401701220${'12'}${block.byteLength.toString(16).padStart(2, '0')}${base16.baseEncode(block)}`
  )
})

it('round-trips every field of a message', () => {
  const message = {
    full: true,
    wants: [
      { cid: v1, want: 'block' as const, sendDontHave: true, priority: 1 },
      { cid: v0, want: 'have' as const, sendDontHave: false, priority: 7 },
      { cid: v1, want: 'cancel' as const, sendDontHave: false, priority: 0 }
    ],
    blocks: [{ prefix: prefixOf(v0), data: block }],
    haves: [v0],
    dontHaves: [v1]
  }
  expect(decodeMessage(encodeMessage(message))).toEqual(message)
})

it('omits the fields that older protocol versions do not support', () => {
  const message = {
    ...emptyMessage,
    wants: [{ cid: v1, want: 'block' as const }],
    blocks: [{ prefix: prefixOf(v1), data: block }],
    haves: [v1],
    dontHaves: [v0]
  }
  for (const protocol of bitswapProtocols.slice(1)) {
    const read = decodeMessage(encodeMessage(message, protocol))
    expect(read).toMatchObject({ haves: [], dontHaves: [], wants: [{ cid: v1, want: 'block' }] })
    expect(read.blocks).toEqual([{ prefix: protocol.endsWith('1.1.0') ? prefixOf(v1) : prefixOf(v0), data: block }])
  }
})

it('hashes a block according to its prefix, and rejects invalid prefixes', async () => {
  expect(await hashBlock({ prefix: prefixOf(v0), data: block })).toEqual(multihash.bytes)
  expect(await hashBlock({ prefix: prefixOf(v1), data: block })).toEqual(multihash.bytes)
  for (const prefix of [
    [],
    [1],
    [1, 0x70, 0x12],
    [1, 0x70, 0x12, 0x10],
    [1, 0x70, 0xd5, 0x10],
    [1, 0x70, 0, block.length],
    [1, 0x70, 0x12, 0xa0],
    [1, 0x70, 0x12, 0x20, 0x20],
    [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f]
  ]) {
    expect(await hashBlock({ prefix: Uint8Array.from(prefix), data: block })).toBeUndefined()
  }
})

it.each(hashFunctions)('hashes blocks with $name', async ({ name: hash, code }) => {
  const cid = await cidMaker({ pin: defaultPinOptions, hash, cidVersion: 1 })(0x55, block)
  expect(cid.multihash.code).toBe(code)
  expect(await hashBlock({ prefix: prefixOf(cid), data: block })).toEqual(cid.multihash.bytes)
})

it('decodes at most 1024 wants from a message', () => {
  const wants = Array.from({ length: 3000 }, () => ({ cid: v1, want: 'block' as const }))
  expect(decodeMessage(encodeMessage({ ...emptyMessage, wants })).wants.length).toBe(1024)
})

it('splits a stream into messages regardless of chunk boundaries', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.uint8Array({ maxLength: 400 }), { maxLength: 6 }),
      fc.integer({ min: 1, max: 50 }),
      async (sent, size) => {
        const stream = new Uint8Array(sent.flatMap((message) => [...frameMessage(message)]))
        expect(await messages(inPieces(stream, size))).toEqual(sent)
      }
    )
  )
})

it('rejects oversized and truncated messages', async () => {
  await expect(messages(inPieces(frameMessage(new Uint8Array(1001)), 10))).rejects.toMatchObject({
    name: 'DecodeError'
  })
  await expect(messages(inPieces(Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0xff, 0x01), 1), 2 ** 60)).rejects.toMatchObject(
    { name: 'DecodeError' }
  )
  await expect(messages(inPieces(frameMessage(block).subarray(0, 5), 3))).rejects.toMatchObject({ name: 'DecodeError' })
  await expect(messages(inPieces(Uint8Array.of(0x85), 3))).rejects.toMatchObject({ name: 'DecodeError' })
})
