import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import type { RangeSummary, SyncResponse } from '../../../../../src/pinset/crdt-map/bulk/frames.ts'
import {
  decodeSyncRequest,
  decodeSyncResponse,
  encodeSyncRequest,
  encodeSyncResponse,
  maxRanges,
  maxSyncRequest,
  maxSyncResponse
} from '../../../../../src/pinset/crdt-map/bulk/frames.ts'
import { maxBlockBytes } from '../../../../../src/pinset/crdt/limits.ts'

const ranges: fc.Arbitrary<RangeSummary[]> = fc.uniqueArray(
  fc.record({
    upTo: fc.maxSafeNat(),
    blocks: fc.nat({ max: 0xffff_ffff }),
    hash: fc.uint8Array({ minLength: 32, maxLength: 32 })
  }),
  { selector: ({ upTo }) => upTo, maxLength: 20 }
).map((list) => list.toSorted((one, other) => one.upTo - other.upTo))
const blocks = fc.array(fc.uint8Array({ minLength: 1, maxLength: 100 }), { minLength: 1, maxLength: 10 })
const responses: fc.Arbitrary<SyncResponse> = fc.oneof(
  fc.record({ kind: fc.constant('plan' as const), blocks: fc.nat({ max: 0xffff_ffff }) }),
  fc.record({ kind: fc.constantFrom('heads' as const, 'blocks' as const), blocks }),
  fc.record({ kind: fc.constantFrom('end' as const, 'refusal' as const) })
)
const bodyOf = (frame: Uint8Array): Uint8Array => frame.subarray(4)

it('round-trips sync requests and responses', async () => {
  await fc.assert(fc.property(ranges, (list) => {
    expect(decodeSyncRequest(bodyOf(encodeSyncRequest(list)))).toEqual(list)
  }))
  await fc.assert(fc.property(responses, (response) => {
    expect(decodeSyncResponse(bodyOf(encodeSyncResponse(response)))).toEqual(response)
  }))
})

it('accepts the largest valid frames, and rejects oversized or malformed ones', () => {
  const most = Array.from({ length: maxRanges }, (_, upTo) => ({ upTo, blocks: 1, hash: new Uint8Array(32) }))
  expect(bodyOf(encodeSyncRequest(most))).toHaveLength(maxSyncRequest)
  expect(() =>
    decodeSyncRequest(bodyOf(encodeSyncRequest([...most, { upTo: maxRanges, blocks: 1, hash: new Uint8Array(32) }])))
  ).toThrow('invalid version or length')
  expect(() => decodeSyncRequest(bodyOf(encodeSyncRequest(most.toReversed())))).toThrow('out of order')
  const largest = bodyOf(encodeSyncResponse({ kind: 'blocks', blocks: [new Uint8Array(maxBlockBytes)] }))
  expect(largest.length).toBeLessThanOrEqual(maxSyncResponse)
  expect(decodeSyncResponse(largest)).toMatchObject({ kind: 'blocks' })
  expect(() =>
    decodeSyncResponse(bodyOf(encodeSyncResponse({ kind: 'blocks', blocks: [new Uint8Array(maxBlockBytes + 1)] })))
  ).toThrow('invalid block length')
  expect(() => decodeSyncResponse(bodyOf(encodeSyncResponse({ kind: 'blocks', blocks: [] })))).toThrow('no blocks')
})
