/** The behavior that an application expects of `peer.helia()`, on every platform and in every tab. */
import { car } from '@helia/car'
import { dagCbor } from '@helia/dag-cbor'
import type { Helia } from '@helia/interface'
import { json } from '@helia/json'
import { unixfs } from '@helia/unixfs'
import { CarReader } from '@ipld/car'
import { Key } from 'interface-datastore'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { identity } from 'multiformats/hashes/identity'
import { describe, expect, it } from 'vitest'
import { concat } from '../../src/base/encoding/bytes.ts'
import { nodeBlock, rawBlock } from './ipfs-connector.ts'
import { collect } from './values.ts'

export const bytesOf = async (chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<Uint8Array> => {
  const parts: Uint8Array[] = []
  for await (const part of chunks) parts.push(part)
  return concat(parts)
}
export const textOf = async (chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<string> =>
  new TextDecoder().decode(await bytesOf(chunks))
export const drain = async (items: Iterable<unknown> | AsyncIterable<unknown>): Promise<void> => {
  for await (const _ of items);
}
const encode = (text: string): Uint8Array => new TextEncoder().encode(text)
const named = (name: string): unknown => expect.objectContaining({ name })

/** `open` may return the same node each time. */
export function heliaContract (name: string, open: () => Promise<Helia>): void {
  describe(`Helia: ${name}`, () => {
    it('writes and reads a directory with @helia/unixfs', async () => {
      const fs = unixfs(await open())
      const large = 'large'.repeat(300_000)
      const files = [{ path: 'a.txt', content: encode('a') }, { path: 'sub/large.txt', content: encode(large) }]
      const root = (await collect(fs.addAll(files, { wrapWithDirectory: true }))).at(-1)?.cid as CID
      expect((await collect(fs.ls(root))).map((entry) => entry.name)).toEqual(['a.txt', 'sub'])
      expect(await textOf(fs.cat(root, { path: 'sub/large.txt' })) === large).toBe(true)
    })

    it('works with @helia/json, @helia/dag-cbor and @helia/car', async () => {
      const helia = await open()
      const leaf = await json(helia).add({ hello: 'json' })
      const root = await dagCbor(helia).add({ leaf })
      expect(await dagCbor(helia).get(root)).toEqual({ leaf })
      const archive = await bytesOf(car(helia).export(root))
      await drain(helia.blockstore.deleteMany([root, leaf]))
      expect(await helia.blockstore.has(leaf)).toBe(false)
      await car(helia).import(await CarReader.fromBytes(archive))
      expect(await json(helia).get(leaf)).toEqual({ hello: 'json' })
    })

    it('rejects bytes that do not match their CID', async () => {
      const { blockstore } = await open()
      const { cid } = await rawBlock('never stored')
      await expect(blockstore.put(cid, encode('other'))).rejects.toEqual(named('BlockMismatchError'))
      await expect(bytesOf(blockstore.get(cid, { offline: true }))).rejects.toEqual(
        named('BlockNotFoundWhileOfflineError')
      )
    })

    it('reads an identity CID of more than 128 bytes, also in a session', async () => {
      const { blockstore } = await open()
      const text = 'x'.repeat(200)
      const cid = CID.createV1(raw.code, identity.digest(encode(text)))
      expect(await blockstore.has(cid)).toBe(true)
      expect(await textOf(blockstore.get(cid))).toBe(text)
      expect(await textOf(blockstore.createSession(cid).get(cid))).toBe(text)
    })

    it('lists, describes and removes pins, and refuses to delete their blocks', async () => {
      const { blockstore, pins } = await open()
      const leaf = await rawBlock('pinned leaf')
      const root = await nodeBlock([leaf])
      await drain(blockstore.putMany([leaf, root]))
      expect(await pins.isPinned(leaf.cid)).toBe(false)
      expect(await collect(pins.add(root.cid, { metadata: { n: 1 } }))).toEqual([root.cid, leaf.cid])
      await expect(drain(pins.add(root.cid))).rejects.toEqual(named('AlreadyPinnedError'))
      expect(await pins.isPinned(leaf.cid)).toBe(true)
      expect(await collect(pins.ls())).toEqual([{ cid: root.cid.toV1(), depth: Infinity, metadata: { n: 1 } }])
      await pins.setMetadata(root.cid, { n: 2 })
      expect((await pins.get(root.cid)).metadata).toEqual({ n: 2 })
      await expect(blockstore.delete(leaf.cid)).rejects.toEqual(named('BlockPinnedError'))
      await expect(blockstore.createSession(root.cid).delete(leaf.cid)).rejects.toEqual(named('BlockPinnedError'))

      expect(await collect(pins.rm(root.cid))).toEqual([root.cid, leaf.cid])
      await expect(pins.get(root.cid)).rejects.toEqual(named('NotFoundError'))
      expect(await pins.isPinned(leaf.cid)).toBe(false)
      await drain(pins.add(root.cid, { depth: 0 }))
      await blockstore.delete(leaf.cid)
      await drain(pins.rm(root.cid))
      const stored = (await collect((async function* () {
        yield* blockstore.getAll()
      })())).map(({ cid }) => cid.multihash)
      expect(stored).toContainEqual(root.cid.multihash)
      expect(stored).not.toContainEqual(leaf.cid.multihash)
    })

    it('serves local reads while a fetch is pending and a delete runs', async () => {
      const { blockstore } = await open()
      const [absent, kept, deleted] = [await rawBlock('absent'), await rawBlock('kept'), await rawBlock('deleted')]
      await drain(blockstore.putMany([kept, deleted]))
      const abort = new AbortController()
      const fetching = bytesOf(blockstore.get(absent.cid, { signal: abort.signal })).catch((error: unknown) => error)
      const deleting = blockstore.delete(deleted.cid)
      expect(await textOf(blockstore.get(kept.cid))).toBe('kept')
      await deleting
      abort.abort(new Error('no longer needed'))
      expect(await fetching).toBe(abort.signal.reason)
    })

    it('has a datastore with batches, prefix queries and keys in any script', async () => {
      const { datastore } = await open()
      await datastore.put(new Key('/other'), encode('0'))
      await datastore.put(new Key('/ключ/gone'), encode('0'))
      const batch = datastore.batch()
      batch.put(new Key('/ключ/100%'), encode('1'))
      batch.delete(new Key('/ключ/gone'))
      await batch.commit()
      const keys: string[] = []
      for await (const key of datastore.queryKeys({ prefix: '/ключ' })) keys.push(key.toString())
      expect(keys).toEqual(['/ключ/100%'])
      expect(await textOf([await datastore.get(new Key('/ключ/100%'))])).toBe('1')
      await expect(datastore.get(new Key('/ключ/gone'))).rejects.toEqual(named('NotFoundError'))
    })

    it('has no routers and no public block brokers', async () => {
      const helia = await open()
      expect(['bitswap', 'trustless-gateway', 'pinswarm'].filter((each) => helia.hasBlockBroker(each))).toEqual([
        'pinswarm'
      ])
      await expect(helia.routing.provide((await rawBlock('private')).cid)).rejects.toEqual(
        named('NoRoutersAvailableError')
      )
    })

    it('keeps the store working after the application stops the node', async () => {
      const helia = await open()
      await helia.stop()
      const cid = await json(helia).add('after stop')
      const again = await open()
      expect(again.status).toBe('started')
      expect(await json(helia).get(cid)).toBe('after stop')
    })
  })
}
