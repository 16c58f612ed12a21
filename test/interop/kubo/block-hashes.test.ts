/**
 * Imports a CAR file through a peer that uses either a real kubo or the embedded store. The file has blocks of every
 * hash function and codec.
 */
import { CarWriter } from '@ipld/car'
import * as dagCbor from '@ipld/dag-cbor'
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { create } from 'multiformats/hashes/digest'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { blockPutPath, multipartOf } from '../../../src/content/ipfs/kubo/blocks.ts'
import type { Block } from '../../../src/model/blocks/connector.ts'
import { hashFunctions } from '../../../src/model/blocks/hashes.ts'
import { collect } from '../../contract/values.ts'
import { has, needs } from '../../prerequisites.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess } from '../../processes.ts'
import type { Kubo } from '../programs.ts'
import { createKubo, newSecret } from '../programs.ts'

const leafOf = (text: string): Uint8Array => new TextEncoder().encode(text)

/** One block per hash function, plus one with a truncated digest. */
const leaves = await Promise.all(
  [
    ...hashFunctions.map((hash) => ({ hash, length: hash.length })),
    ...hashFunctions.slice(0, 1).map((hash) => ({ hash, length: 20 }))
  ].map(async ({ hash, length }): Promise<Block> => {
    const bytes = leafOf(`hashed by ${hash.name}, ${length}`)
    return {
      cid: CID.createV1(raw.code, create(hash.code, (await hash.digest(bytes, length)).subarray(0, length))),
      bytes
    }
  })
)
const inline = CID.createV1(raw.code, create(0, leafOf('in the CID itself')))

async function rootOf (links: readonly CID[], code: number, index: number): Promise<Block> {
  const bytes = code === dagPb.code
    ? dagPb.encode(dagPb.prepare({ Links: links.map((Hash) => ({ Hash, Name: '', Tsize: 1 })) }))
    : dagCbor.encode({ links })
  const hash = hashFunctions.at(index)
  if (hash === undefined) throw new Error('hash function index out of range')
  return { cid: CID.createV1(code, create(hash.code, await hash.digest(bytes, hash.length))), bytes }
}

async function carOf (root: CID, blocks: readonly Block[]): Promise<Blob> {
  const { writer, out } = CarWriter.create([root])
  const written = collect(out)
  for (const block of blocks) await writer.put(block)
  await writer.close()
  return new Blob(await written as BlobPart[])
}

for (const store of ['kubo', 'helia'] as const) {
  const missing = store === 'kubo' ? needs('kubo') : ''
  describe.runIf(missing === '')(`CAR import into ${store}${missing}`, () => {
    let kubo: Kubo | undefined
    let peer: PeerProcess
    beforeAll(async () => {
      if (store === 'kubo') kubo = await createKubo()
      await kubo?.start()
      peer = await createPeerProcess({ name: store, secret: newSecret(), ipfs: kubo?.apiPort ?? 'helia' })
      await peer.start()
    }, 120_000)
    afterAll(async () => {
      await peer.stop()
      await kubo?.stop()
      await peer.remove()
      await kubo?.remove()
    })

    test.each([['dag-pb', dagPb.code], ['dag-cbor', dagCbor.code]])(
      'pins blocks of all hash functions under a %s root',
      async (_, code) => {
        const root = await rootOf([...leaves.map(({ cid }) => cid), inline], code, code === dagPb.code ? 2 : -1)
        const body = new FormData()
        body.append('file', await carOf(root.cid, [...leaves, { cid: inline, bytes: inline.multihash.digest }, root]))
        const response = await fetch(`${peer.base}/add?format=car&stream-channels=false`, { method: 'POST', body })
        expect([response.status, await response.text()]).toEqual([200, expect.stringContaining(root.cid.toString())])
        await vi.waitFor(async () => {
          const { code: ended, stdout } = await peer.ctl('status', root.cid.toString())
          expect([ended, stdout.toString()]).toEqual([0, expect.stringContaining(': PINNED')])
        })
        if (kubo !== undefined) expect(await kubo.call(`pin/ls?arg=${root.cid.toString()}`)).toContain('recursive')
      }
    )
  })
}

describe.runIf(has('kubo'))(
  `block/put of a real kubo${needs('kubo')}`,
  () => {
    let kubo: Kubo
    beforeAll(async () => {
      kubo = await createKubo()
      await kubo.start()
    }, 60_000)
    afterAll(async () => {
      await kubo.stop()
      await kubo.remove()
    })

    const put = async (block: Block): Promise<string> => {
      const { body, contentType } = multipartOf([block])
      const response = await fetch(`http://127.0.0.1:${kubo.apiPort}/api/v0/${blockPutPath(block)}`, {
        method: 'POST',
        headers: { 'content-type': contentType },
        body: new Uint8Array(Buffer.concat(body))
      })
      return await response.text()
    }

    test('returns the requested CID for every hash function and codec', async () => {
      const [leaf] = leaves
      if (leaf === undefined) throw new Error('no leaf')
      const codecs = [0x51, 0x55, 0x70, 0x71, 0x72, 0x78, 0x85, 0x90, 0x0129, 0x0200].map((code) => ({
        cid: CID.createV1(code, leaf.cid.multihash),
        bytes: leaf.bytes
      }))
      for (const block of [...leaves, ...codecs, {
        cid: CID.createV0(leaf.cid.multihash as Parameters<typeof CID.createV0>[0]),
        bytes: leaf.bytes
      }]) {
        expect(await put(block), blockPutPath(block)).toContain(`"Key":"${block.cid.toString()}"`)
      }
    })
  }
)
