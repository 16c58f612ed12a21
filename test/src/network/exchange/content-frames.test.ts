import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import * as digest from 'multiformats/hashes/digest'
import { expect, it } from 'vitest'
import { framesOf } from '../../../../src/base/encoding/frames.ts'
import type { ContentResponse, Want } from '../../../../src/network/exchange/content-frames.ts'
import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  maxCids,
  maxRequestLength,
  maxResponseLength,
  responseParts
} from '../../../../src/network/exchange/content-frames.ts'
import { each, rawBlock } from '../../../contract/ipfs-connector.ts'
import { collect } from '../../../contract/values.ts'

const aCid = fc.uint8Array({ minLength: 32, maxLength: 32 }).map((bytes) =>
  CID.createV1(0x55, digest.create(0x12, bytes))
)
const aWant = fc.constantFrom<Want>('block', 'have')
const aResponse: fc.Arbitrary<ContentResponse> = fc.oneof(
  fc.constant({ here: false } as const),
  fc.constant({ here: true } as const),
  fc.uint8Array({ maxLength: 300 }).map((bytes) => ({ here: true, bytes } as const))
)

/** Splits the bytes into chunks of the given sizes. */
function cut (bytes: Uint8Array, sizes: readonly number[]): Uint8Array[] {
  const chunks: Uint8Array[] = []
  let offset = 0
  for (let index = 0; offset < bytes.length; index++) {
    const size = Math.max(1, sizes[index % Math.max(1, sizes.length)] ?? 7)
    chunks.push(bytes.subarray(offset, offset + size))
    offset += size
  }
  return chunks
}

const join = (parts: readonly Uint8Array[]): Uint8Array => Uint8Array.from(parts.flatMap((part) => [...part]))

it('round-trips requests regardless of chunk boundaries', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.record({ want: aWant, cids: fc.array(aCid, { maxLength: 10 }) }), { maxLength: 5 }),
      fc.array(fc.nat({ max: 50 })),
      async (requests, sizes) => {
        const bodies = await collect(framesOf(each(cut(join(requests.map(encodeRequest)), sizes)), maxRequestLength))
        expect(bodies.map(decodeRequest).map(({ want, cids }) => ({ want, cids: cids.map(String) }))).toEqual(
          requests.map(({ want, cids }) => ({ want, cids: cids.map(String) }))
        )
      }
    ),
    { numRuns: 100 }
  )
})

it('round-trips responses regardless of chunk boundaries', async () => {
  await fc.assert(
    fc.property(fc.array(aResponse, { maxLength: 8 }), fc.array(fc.nat({ max: 50 })), async (responses, sizes) => {
      const bodies = await collect(
        framesOf(each(cut(join(responses.flatMap(responseParts)), sizes)), maxResponseLength)
      )
      expect(bodies.map(decodeResponse)).toEqual(responses)
    }),
    { numRuns: 100 }
  )
})

it('rejects too many CIDs, oversized frames and truncated frames', async () => {
  const { cid } = await rawBlock('x')
  const most = encodeRequest({ want: 'block', cids: Array.from({ length: maxCids }, () => cid) })
  expect(decodeRequest(most.subarray(4)).cids).toHaveLength(maxCids)
  const over = encodeRequest({ want: 'block', cids: Array.from({ length: maxCids + 1 }, () => cid) })
  expect(() => decodeRequest(over.subarray(4))).toThrow('invalid length')
  await expect(collect(framesOf(each([Uint8Array.of(0, 0, 1, 0)]), 255))).rejects.toThrow('invalid frame length 256')
  await expect(collect(framesOf(each([Uint8Array.of(0, 0, 0, 9, 1)]), 255))).rejects.toThrow('ended inside a frame')
})
