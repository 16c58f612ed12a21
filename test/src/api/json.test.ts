import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  addedFromJson,
  addedTexts,
  addedToJson,
  bandwidthFromJson,
  bandwidthToJson,
  graphFromJson,
  graphToJson,
  repoGcFromJson
} from '../../../src/api/json/cluster.ts'
import { alertFromJson, alertToJson, metricFromJson, metricToJson } from '../../../src/api/json/metric.ts'
import { peerInfoFromJson, peerInfoToJson } from '../../../src/api/json/peer.ts'
import { globalPinInfoFromJson, globalPinInfoToJson } from '../../../src/api/json/status.ts'
import type { Json } from '../../../src/base/encoding/go/json.ts'
import { encodeJson, parseJson, stringifyGo } from '../../../src/base/encoding/go/json.ts'
import recorded from '../../vectors/rest/rest-api.json' with { type: 'json' }
import { MemoryCluster } from './memory-cluster.ts'

const linesOf = (name: string): readonly string[] =>
  recorded.find((each) => each.name === name)?.body.split('\n').filter((line) => line !== '') ?? []
/** Truncates timestamps to milliseconds, the precision that pinswarm keeps. */
const inMs = (line: string): string =>
  line.replaceAll(/(\.\d{3})\d*Z/g, (_, ms: string) => `${ms.replace(/0+$/, '').replace(/^\.$/, '')}Z`)
/**
 * Replaces null `origins` and `allocations` with empty lists. Go writes null where pinswarm writes an empty list, and
 * clients treat both alike.
 */
const nilAsEmpty = (line: string): string => line.replaceAll(/"(origins|allocations)":null/g, '"$1":[]')

/** Decodes and re-encodes one line with a codec. */
const reencode = <T>(decode: (value: Json) => T, encode: (value: T) => Json) => (line: string): string =>
  encodeJson(encode(decode(parseJson(line))))
const reencodeList = <T>(decode: (value: Json) => T, encode: (value: T) => Json) => (line: string): string =>
  encodeJson((parseJson(line) as readonly Json[]).map((item) => encode(decode(item))))

test.each([
  ['id', reencode(peerInfoFromJson, peerInfoToJson)],
  ['peers', reencode(peerInfoFromJson, peerInfoToJson)],
  ['status all', reencode(globalPinInfoFromJson, globalPinInfoToJson)],
  ['status filter error,queued', reencode(globalPinInfoFromJson, globalPinInfoToJson)],
  ['status of unknown cid', reencode(globalPinInfoFromJson, globalPinInfoToJson)],
  ['metrics ping', reencodeList(metricFromJson, metricToJson)],
  ['metrics freespace', reencodeList(metricFromJson, metricToJson)],
  ['metrics tag', reencodeList(metricFromJson, metricToJson)],
  ['graph', reencode(graphFromJson, graphToJson)],
  ['bandwidth', reencode(bandwidthFromJson, bandwidthToJson)],
  ['add cidv1 raw leaves progress', reencode(addedFromJson, addedToJson)],
  ['add wrap', reencode(addedFromJson, addedToJson)]
])('round-trips the recorded response byte for byte: %s', (name, roundTrip) => {
  expect(linesOf(name).length).toBeGreaterThan(0)
  for (const line of linesOf(name)) expect(roundTrip(line)).toBe(nilAsEmpty(inMs(line)))
})

test('addedTexts produces the same JSON as addedToJson', () => {
  const textOf = addedTexts()
  for (const line of ['add cidv1 raw leaves progress', 'add wrap', 'add directory'].flatMap(linesOf)) {
    const added = addedFromJson(parseJson(line))
    for (const { allocations } of [added, { allocations: [] }, added]) {
      expect(textOf({ ...added, allocations })).toBe(encodeJson(addedToJson({ ...added, allocations })))
    }
  }
})

test('round-trips an alert', () => {
  const alert = { ...new MemoryCluster().alert(), expire: 1795381494414991086n, triggeredAt: 1795381497123 }
  expect(encodeJson(alertToJson(alert))).toContain('"expire":1795381494414991086,')
  expect(alertFromJson(parseJson(encodeJson(alertToJson(alert))))).toEqual(alert)
})

const leaf = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.boolean(),
  fc.constant(null),
  fc.maxSafeInteger(),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 64n }).filter((value) => !Number.isSafeInteger(Number(value)))
)
const json = fc.letrec<{ value: Json }>((tie) => ({
  value: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    leaf,
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(fc.string().filter((key) => key !== '__proto__'), tie('value'), {
      maxKeys: 4,
      noNullPrototype: true
    })
  )
})).value

test("JSON encoding keeps int64 values exact, and matches JSON.stringify except for Go's escapes", async () => {
  await fc.assert(fc.property(json, (value) => {
    expect(parseJson(encodeJson(value))).toEqual(value)
  }))
  await fc.assert(fc.property(fc.jsonValue(), (value) => {
    expect(encodeJson(value as Json)).toBe(stringifyGo(value))
    expect(JSON.parse(encodeJson(value as Json, '    '))).toEqual(JSON.parse(JSON.stringify(value)))
  }))
  expect(encodeJson({ a: [], b: {}, c: [1, { d: '<&>' }] }, '    ')).toBe(
    '{\n    "a": [],\n    "b": {},\n    "c": [\n        1,\n        {\n            "d": "\\u003c\\u0026\\u003e"\n        }\n    ]\n}'
  )
})

test('names the invalid field when a value has the wrong shape', async () => {
  const decoders = [
    peerInfoFromJson,
    globalPinInfoFromJson,
    metricFromJson,
    alertFromJson,
    graphFromJson,
    bandwidthFromJson,
    repoGcFromJson,
    addedFromJson
  ]
  await fc.assert(fc.property(json, (value) => {
    for (const decode of decoders) {
      try {
        decode(value)
      } catch (error) {
        expect(error).toMatchObject({ name: 'InvalidValueError' })
      }
    }
  }))
  expect(() => globalPinInfoFromJson({ cid: 'x' })).toThrow('cid: invalid cid')
  expect(() => peerInfoFromJson({ id: '' })).toThrow('id: not a peer ID')
  expect(() => metricFromJson({ peer: linesOf('id')[0]?.slice(7, 59) ?? '', expire: 1.5 })).toThrow(
    'expire: not an integer'
  )
})
