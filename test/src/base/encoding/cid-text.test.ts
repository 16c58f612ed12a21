import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { create } from 'multiformats/hashes/digest'
import { identity } from 'multiformats/hashes/identity'
import { sha256 } from 'multiformats/hashes/sha2'
import { expect, it } from 'vitest'
import { formatCid } from '../../../../src/base/encoding/cid-text.ts'

it('formats CIDs of both versions as multiformats does', async () => {
  const digests = fc.uint8Array({ minLength: 32, maxLength: 32 })
  await fc.assert(fc.property(digests, fc.nat(0xffff), fc.uint8Array(), (digest, codec, inline) => {
    const hash = create(sha256.code, digest)
    for (const cid of [CID.createV0(hash), CID.createV1(codec, hash), CID.createV1(codec, identity.digest(inline))]) {
      expect(formatCid(cid)).toBe(cid.toString())
    }
  }))
})
