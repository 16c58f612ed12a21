import { fromHex, toHex } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import { pinFromJson, pinToJson } from '../../../../src/model/pin/pin-json.ts'
import { decodePin, encodePin } from '../../../../src/model/pin/pin-proto.ts'
import vectors from '../../../vectors/wire/pin-proto.json' with { type: 'json' }

const someVector = vectors[0]
if (someVector === undefined) throw new Error('no vectors')

describe('pin protobuf', () => {
  for (const { name, pin, hex, decoded } of vectors) {
    it(`encodes ${name} as Go does`, () => {
      expect(toHex(encodePin(pinFromJson(pin)))).toBe(hex)
    })
    it(`decodes ${name} as Go does`, () => {
      expect(pinToJson(decodePin(fromHex(hex)))).toEqual(decoded)
    })
    it(`round-trips ${name} byte for byte`, () => {
      expect(toHex(encodePin(decodePin(fromHex(hex))))).toBe(hex)
    })
  }

  const cid = CID.parse('QmTDPv6TFivv9nGX3oiReXBiRcwtvDxkpARZUZC9Fwysre')

  it('takes the CID from the datastore key, because the CID in the stored value may be invalid', () => {
    expect(decodePin(fromHex('0a03ffffff10013200'), { cid }).cid.equals(cid)).toBe(true)
    expect(decodePin(fromHex('10013200'), { cid }).type).toBe('pin')
    expect(() => decodePin(fromHex('0a03ffffff10013200'))).toThrow(expect.objectContaining({ name: 'DecodeError' }))
  })

  it('decodes an invalid reference or pin update as unset', () => {
    const pin = decodePin(fromHex('1001' + '2a03ffffff' + '3205' + '3a03ffffff'), { cid })
    expect([pin.reference, pin.pinUpdate]).toEqual([undefined, undefined])
  })

  it('rejects an invalid peer ID, an invalid origin and out-of-range values', () => {
    for (
      const hex of ['1a03ffffff', '1a00', '32054a03ffffff', '320a20ffffffffffffffffff01', '38ffffffffffffffffff01']
    ) {
      expect(() => decodePin(fromHex(hex), { cid }), hex).toThrow(expect.objectContaining({ name: 'DecodeError' }))
    }
  })

  it('lets the sorted metadata list override the deprecated map', () => {
    const entry = (field: string, key: string, value: string): string =>
      `${field}060a01${toHex(new TextEncoder().encode(key))}1201${toHex(new TextEncoder().encode(value))}`
    const pin = decodePin(fromHex('3218' + entry('52', 'a', '2') + entry('32', 'a', '1') + entry('32', 'b', '1')), {
      cid
    })
    expect(pin.metadata).toEqual({ a: '2', b: '1' })
  })

  it('sorts metadata by UTF-8 bytes, not by UTF-16 units', () => {
    const pin = { ...decodePin(fromHex(someVector.hex)), metadata: { '\u{1f4cc}': 'pin', '\uffee': 'dot', a: '1' } }
    expect(Object.keys(decodePin(encodePin(pin)).metadata)).toEqual(['a', '\uffee', '\u{1f4cc}'])
  })
})
