import { peerIdFromString } from '@libp2p/peer-id'
import * as fc from 'fast-check'
import { toHex } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import { peerIdFromBytes, peerIdToBytes } from '../../../../src/base/encoding/peer-ids.ts'
import { closestAmong, distance } from '../../../../src/model/pin/distance.ts'
import { cidKey, keyToCid } from '../../../../src/model/pin/keys.ts'
import { multihashKey } from '../../../../src/pinset/crdt/names.ts'
import vectors from '../../../vectors/wire/keys.json' with { type: 'json' }

describe('keys', () => {
  for (const { cid: text, cid_bytes_hex: bytes, ds_key: key, multihash_key: multihash } of vectors.cid_keys) {
    it(`derives the same keys for ${text} as Go`, () => {
      const cid = CID.parse(text)
      expect([toHex(cid.bytes), cidKey(cid), multihashKey(cid)]).toEqual([bytes, key, multihash])
      expect(keyToCid(key).equals(cid)).toBe(true)
    })
  }

  it('decodes an arbitrary key to a CID or throws a DecodeError', async () => {
    await fc.assert(
      fc.property(
        fc.oneof(
          fc.string(),
          fc.string().map((text) => '/' + text),
          fc.uint8Array().map((bytes) => '/' + toHex(bytes))
        ),
        (key) => {
          try {
            keyToCid(key)
          } catch (error) {
            expect(error).toMatchObject({ name: 'DecodeError' })
          }
        }
      )
    )
    expect(() => keyToCid('/' + 'A'.repeat(5000))).toThrow(expect.objectContaining({ name: 'DecodeError' }))
  })

  it('encodes and decodes peer IDs', () => {
    for (const { peer_id: text, peer_id_bytes_hex: hex } of [vectors.identity, vectors.identity_b]) {
      const peer = peerIdFromString(text)
      expect(toHex(peerIdToBytes(peer))).toBe(hex)
      expect(peerIdFromBytes(peerIdToBytes(peer)).equals(peer)).toBe(true)
      expect(peerIdFromBytes(peerIdToBytes(peer))).toBe(peerIdFromBytes(peerIdToBytes(peer)))
    }
    expect(() => peerIdFromBytes(new Uint8Array())).toThrow(expect.objectContaining({ name: 'DecodeError' }))
  })
})

describe('distance', () => {
  const [near, far] = vectors.distances.map(({ cid, peer }) => ({ cid: CID.parse(cid), peer: peerIdFromString(peer) }))
  if (near === undefined || far === undefined) throw new Error('no vectors')

  it('computes the same distances as the Go implementation', () => {
    expect(vectors.distances.map(({ cid, peer }) => toHex(distance(CID.parse(cid), peerIdFromString(peer))))).toEqual(
      vectors.distances.map(({ xor_hex: xor }) => xor)
    )
  })

  it('finds the peer closest to a CID, and treats the local peer as closest on a tie', () => {
    expect(closestAmong(near.peer, [far.peer])(near.cid)).toBe(true)
    expect(closestAmong(far.peer, [near.peer])(near.cid)).toBe(false)
    expect(closestAmong(far.peer, [])(near.cid)).toBe(true)
    expect(closestAmong(near.peer, [near.peer, far.peer])(near.cid)).toBe(true)
  })
})
