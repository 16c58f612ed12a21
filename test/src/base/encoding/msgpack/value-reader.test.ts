import * as fc from 'fast-check'
import { fromHex, toHex } from 'multiformats/bytes'
import { describe, expect, it } from 'vitest'
import * as m from '../../../../../src/base/encoding/msgpack/msgpack.ts'
import { ValueReader } from '../../../../../src/base/encoding/msgpack/value-reader.ts'
import { metricSchema } from '../../../../../src/network/monitor/metric-codec.ts'
import { inPieces } from '../../../../contract/values.ts'
import tolerance from '../../../../vectors/wire/decode-tolerance.json' with { type: 'json' }
import vectors from '../../../../vectors/wire/msgpack.json' with { type: 'json' }

const golden = [...vectors.map(({ hex }) => hex), ...tolerance.map(({ Hex }) => Hex)]
const limit = 1 << 20

async function valuesOf (reader: ValueReader, max = limit): Promise<string[]> {
  const values: string[] = []
  for (let value = await reader.next(max); value !== undefined; value = await reader.next(max)) {
    values.push(toHex(value))
  }
  return values
}

describe('value reader', () => {
  it('splits values correctly for any chunk size', async () => {
    const bytes = fromHex(golden.join(''))
    for (const sizes of [[1], [2], [7, 1, 30], [bytes.length], [0, 3]]) {
      expect(await valuesOf(new ValueReader(inPieces(bytes, sizes)))).toEqual(golden)
    }
  })

  it('returns only fully buffered values from ready()', async () => {
    const bytes = fromHex(golden.join(''))
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 400 }), { minLength: 1, maxLength: 8 }), async (sizes) => {
        const reader = new ValueReader(inPieces(bytes, sizes))
        const values: string[] = []
        for (
          let value = await reader.next(limit);
          value !== undefined;
          value = reader.ready(limit) ?? await reader.next(limit)
        ) values.push(toHex(value))
        expect(values).toEqual(golden)
        expect(reader.ready(limit)).toBeUndefined()
      })
    )
    const two = new ValueReader(inPieces(fromHex('c0db00000002616162'), [100]))
    expect(await two.next(limit)).toEqual(fromHex('c0'))
    expect(() => two.ready(6)).toThrow('exceeds 6 bytes')
  })

  it('recognizes every msgpack type', async () => {
    const kinds = [
      'cac0000000',
      'cbc000000000000000',
      'cc01',
      'cd0001',
      'ce00000001',
      'cf0000000000000001',
      'd001',
      'd10001',
      'd200000001',
      'd30000000000000001',
      'd4ff01',
      'd5ff0102',
      'd6ff01020304',
      'd7ff0102030405060708',
      'd8ff' + '00'.repeat(16),
      'c403010203',
      'c50001ff',
      'c600000001ff',
      'c702ff0102',
      'c80001ff01',
      'c900000001ff01',
      'd90161',
      'da000161',
      'db0000000161',
      'dc0002c2c3',
      'dd00000001c0',
      'de000101c0',
      'df0000000101c0',
      '81a16192c0c0',
      'a0',
      '80',
      '90',
      'e0'
    ]
    expect(await valuesOf(new ValueReader(inPieces(fromHex(kinds.join('')), [3])))).toEqual(kinds)
  })

  it('distinguishes a clean end of stream from a truncated value', async () => {
    for (const hex of golden.filter((text) => text.length > 2)) {
      const cut = new ValueReader(inPieces(fromHex('c0' + hex.slice(0, -2)), [5]))
      expect(await cut.next(limit)).toEqual(fromHex('c0'))
      await expect(cut.next(limit), hex).rejects.toMatchObject({
        name: 'DecodeError',
        message: expect.stringContaining('ended in the middle') as string
      })
    }
  })

  it('rejects an oversized value as soon as its length is known', async () => {
    let taken = 0
    async function* endless (): AsyncIterable<Uint8Array> {
      yield fromHex('db10000000')
      for (;;) {
        taken++
        yield new Uint8Array(1024)
      }
    }
    await expect(new ValueReader(endless()).next(65_536)).rejects.toMatchObject({ name: 'DecodeError' })
    expect(taken).toBe(0)
    for (const hex of ['ddffffffff', 'dfffffffff', 'c6ffffffff', 'c9ffffffff', '92db00001000']) {
      await expect(new ValueReader(inPieces(fromHex(hex + 'c0c0'), [1])).next(1000), hex).rejects.toMatchObject({
        name: 'DecodeError',
        message: expect.stringContaining('exceeds 1000') as string
      })
    }
  })

  it('rejects unbounded nesting', async () => {
    async function* nested (): AsyncIterable<Uint8Array> {
      for (;;) yield new Uint8Array(1000).fill(0x91)
    }
    await expect(new ValueReader(nested()).next(100_000)).rejects.toMatchObject({ name: 'DecodeError' })
  })

  it('reads a block of several MiB from small chunks in linear time', async () => {
    const block = m.encode(m.bytes, new Uint8Array(4 << 20).fill(0x91))
    const value = await new ValueReader(inPieces(block, [100])).next(8 << 20)
    expect(value?.length).toBe(block.length)
  })

  it('encodes a value that overflows the write buffer, wherever in the buffer it starts', () => {
    const metric = m.decode(metricSchema, fromHex(vectors.find(({ name }) => name === 'metric-freespace')?.hex ?? ''))
    for (let size = 65_400; size < 65_560; size++) {
      const value = { ...metric, value: 'x'.repeat(size) }
      expect(m.decode(metricSchema, m.encode(metricSchema, value))).toEqual(value)
    }
  })

  it('discards the remaining values when drained', async () => {
    const reader = new ValueReader(inPieces(fromHex(golden.join('')), [10]))
    await reader.next(limit)
    await reader.drain()
    expect(await reader.next(limit)).toBeUndefined()
  })
})
