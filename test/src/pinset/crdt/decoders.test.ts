import * as dagPb from '@ipld/dag-pb'
import { sha256 } from '@noble/hashes/sha2.js'
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import { describe, expect, it } from 'vitest'
import { decodeBlock, decodeDelta, encodeBlock, encodeDelta } from '../../../../src/pinset/crdt/block.ts'
import { decodeBroadcast, encodeBroadcast } from '../../../../src/pinset/crdt/broadcast.ts'
import { maxBlockBytes, maxBroadcastBytes, maxDeltaEntries, maxLinks } from '../../../../src/pinset/crdt/limits.ts'
import { testCid } from '../../../contract/values.ts'
import { unhex } from './model.ts'
import { keyOf, valueOf } from './random-dag.ts'

const cidOf = (bytes: Uint8Array): CID => CID.createV1(dagPb.code, createDigest(0x12, sha256(bytes)))
const flip = (bytes: Uint8Array, flips: ReadonlyArray<readonly [number, number]>): Uint8Array => {
  const changed = bytes.slice()
  for (const [at, value] of flips) changed[at % changed.length] = value
  return changed
}

describe('block decoding', () => {
  const block = encodeBlock({
    elements: [{ key: keyOf(1), value: valueOf(1, 'one') }],
    tombstones: [{ key: keyOf(2), id: keyOf(3) }],
    priority: 7
  }, [testCid(4), testCid(3)])

  it('round-trips a block', () => {
    expect(decodeBlock(block.cid, block.bytes)).toEqual(block)
    expect(block.links.map(String)).toEqual([testCid(3), testCid(4)].map(String))
  })

  it('rejects a block that does not match its CID or is too large', () => {
    expect(() => decodeBlock(block.cid, flip(block.bytes, [[3, 1]]))).toThrow('does not match its hash')
    expect(() => decodeBlock(testCid(1), block.bytes)).toThrow('not dag-pb')
    expect(() => decodeBlock(CID.createV1(dagPb.code, createDigest(0x13, new Uint8Array(64))), block.bytes)).toThrow(
      'not dag-pb'
    )
    expect(() => decodeBlock(block.cid, new Uint8Array(maxBlockBytes + 1))).toThrow('bytes')
  })

  it('rejects a block with too many links', () => {
    const links = Array.from({ length: maxLinks + 1 }, (_, index) => ({ Hash: testCid(index), Name: '', Tsize: 0 }))
    const bytes = dagPb.encode({ Data: encodeDelta(block.delta), Links: links })
    expect(() => decodeBlock(cidOf(bytes), bytes)).toThrow('links')
  })

  it('accepts a block with no delta and with links that lack a name and size', () => {
    const bytes = dagPb.encode({ Links: [{ Hash: testCid(3) }] })
    expect(decodeBlock(cidOf(bytes), bytes)).toMatchObject({
      links: [testCid(3)],
      delta: { elements: [], tombstones: [], priority: 0 }
    })
  })
})

it('rejects a broadcast whose CID has an explicit version 0 prefix, as Go does', () => {
  const bytes = unhex(
    '0a260a240000002010eb99fd03c910aab5c53c7f64bb27d9d680d0ff50f0b985d0e92b2d72188747'
  )
  expect(() => decodeBroadcast(bytes)).toThrow('Invalid CID version')
})

describe('delta decoding', () => {
  it('rejects a delta with more entries than the limit', () => {
    const empty = Uint8Array.from({ length: 2 * (maxDeltaEntries + 1) }, (_, index) => index % 2 === 0 ? 0x0a : 0)
    expect(() => decodeDelta(empty)).toThrow('entries')
  })

  it('rejects a delta whose priority is not a safe integer', () => {
    const bytes = encodeDelta({ elements: [], tombstones: [], priority: 2 ** 63 })
    expect(() => decodeDelta(bytes)).toThrow('priority')
  })

  it('normalizes keys as Go peers do, and drops invalid keys and IDs', () => {
    const element = (key: string) => ({ key, value: Uint8Array.of(1) })
    const tombstone = (key: string, id: string) => ({ key, id })
    const bytes = encodeDelta({
      elements: [
        '/ABC',
        'ABC',
        '//ABC/',
        '/./ABC',
        '/A/../ABC',
        '/abc',
        'A//B/',
        '/ÄÖ',
        '',
        '/',
        '../ABC',
        `/${'A'.repeat(2000)}`
      ].map(element),
      tombstones: [tombstone('ABC', 'DEF'), tombstone('/ABC', '/d'), tombstone('', '/DEF')],
      priority: 3
    })
    const { elements, tombstones, priority } = decodeDelta(bytes)
    expect(elements.map(({ key }) => key)).toEqual([
      ...Array.from({ length: 5 }, () => '/ABC'),
      '/abc',
      '/A/B',
      '/ÄÖ'
    ])
    expect([tombstones, priority]).toEqual([[{ key: '/ABC', id: '/DEF' }], 3])
  })

  it('round-trips arbitrary deltas', async () => {
    const name = fc.string({ unit: fc.constantFrom('A', 'Z', '2', '7'), minLength: 1, maxLength: 60 }).map((text) =>
      `/${text}`
    )
    const delta = fc.record({
      elements: fc.array(fc.record({ key: name, value: fc.uint8Array({ maxLength: 50 }) }), { maxLength: 20 }),
      tombstones: fc.array(fc.record({ key: name, id: name }), { maxLength: 20 }),
      priority: fc.nat()
    })
    await fc.assert(fc.property(delta, (value) => {
      expect(decodeDelta(encodeDelta(value))).toEqual(value)
    }))
  })
})

describe('broadcast decoding', () => {
  it('round-trips a broadcast with several heads', () => {
    const heads = [testCid(1), testCid(2), testCid(3)]
    expect(decodeBroadcast(encodeBroadcast(heads)).map(String)).toEqual(heads.map(String))
    expect(decodeBroadcast(encodeBroadcast([]))).toEqual([])
  })

  it('accepts the bare CID that very old peers send', () => {
    const legacy = CID.createV0(testCid(1).multihash as Parameters<typeof CID.createV0>[0])
    expect(decodeBroadcast(legacy.bytes).map(String)).toEqual([legacy.toString()])
  })

  it('rejects a broadcast that is too large or contains an invalid CID', () => {
    expect(() => decodeBroadcast(new Uint8Array(maxBroadcastBytes + 1))).toThrow('bytes')
    expect(() => decodeBroadcast(encodeBroadcast(Array.from({ length: maxLinks + 1 }, () => testCid(1))))).toThrow(
      'too many'
    )
    expect(() => decodeBroadcast(Uint8Array.of(0x0a, 0x04, 0x0a, 0x02, 1, 2))).toThrow('invalid CID')
  })
})
