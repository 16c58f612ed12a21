/**
 * Tests the gateway with clients that stop reading. test/node/features/sharing/gateway-memory.test.ts measures a real
 * daemon.
 */
import { sha256 } from 'multiformats/hashes/sha2'
import { expect, it, onTestFinished, vi } from 'vitest'
import { blockBudget } from '../../../../src/api/gateway/block-budget.ts'
import { isStream } from '../../../../src/api/http/response.ts'
import { concat } from '../../../../src/base/encoding/bytes.ts'
import { collect } from '../../../contract/values.ts'
import { TestContent } from './content.ts'

const blockSize = 1 << 20

/** Starts a download, and leaves its first chunk waiting. */
async function stall (peer: TestContent, path: string, remoteAddress: string, headers = {}) {
  const [abort, disconnect] = [new AbortController(), vi.fn()]
  onTestFinished(() => abort.abort())
  const request = { method: 'GET', url: `http://localhost${path}`, headers: new Headers(headers), body: null }
  const { status, body } = await peer.gateway.fetch({ ...request, remoteAddress, disconnect, signal: abort.signal })
  if (!isStream(body)) throw new Error(`status ${status}`)
  const iterator = body[Symbol.asyncIterator]()
  const chunks: Uint8Array[] = []
  const next = async (): Promise<void> => void chunks.push((await iterator.next()).value as Uint8Array)
  await next()
  const finish = async () => concat([...chunks, ...await collect({ [Symbol.asyncIterator]: () => iterator })])
  return { next, finish, disconnect }
}

async function sharedFile (peer: TestContent, blocks: number, size: number): Promise<string> {
  const parts = Array.from({ length: blocks }, (_, at) => String(at).padEnd(size, 'abcdefg'))
  return `/ipfs/${await peer.share(await peer.file(parts))}`
}

it('reads ahead only for a client that reads, and reads each block once', async () => {
  const peer = new TestContent()
  const path = await sharedFile(peer, 30, 16_384)
  peer.reads = 0
  const download = await stall(peer, `${path}?filename=a.mp4`, 'a')
  await peer.clock.advance(100)
  expect(peer.reads).toBe(2)
  await download.next()
  await peer.clock.advance(100)
  expect(peer.reads).toBe(10)
  await download.finish()
  expect(peer.reads).toBe(31)
})

it.each([
  ['a file', '', {}],
  ['a range', '', { range: 'bytes=1000-1500000' }],
  ['a CAR file', '?format=car', {}],
  ['a TAR file', '?format=tar', {}]
])('drops the block of %s that is paused, and continues with the right bytes', async (_, query, headers) => {
  const peer = new TestContent()
  const path = await sharedFile(peer, 2, blockSize) + query
  const expected = await (await peer.get(path, { headers })).bytes()
  const paused = await stall(peer, path, 'paused', headers)
  for (let count = 0; count < blockBudget / blockSize; count++) {
    await peer.clock.advance(2000)
    await stall(peer, path, String(count), headers)
  }
  await peer.clock.advance(2000)
  peer.reads = 0
  expect(await sha256.digest(await paused.finish())).toEqual(await sha256.digest(expected))
  expect(peer.reads).toBe(2)
})

it('completes more concurrent downloads than fit in the budget, without reading a block twice', async () => {
  const peer = new TestContent()
  const path = `/ipfs/${await peer.share(await peer.block(new Uint8Array(blockSize)))}`
  peer.reads = 0
  const lengths = Array.from({ length: 24 }, async () => (await (await peer.get(path)).bytes()).length)
  expect(new Set(await Promise.all(lengths))).toEqual(new Set([blockSize]))
  expect(peer.reads).toBe(24)
})

it('serves local content while many reads from other peers hang', async () => {
  const peer = new TestContent()
  const remote = await peer.share(await peer.block('remote'))
  peer.local.clear()
  const local = await peer.share(await peer.block('local'))
  const { promise, resolve } = Promise.withResolvers<undefined>()
  const fetches = vi.spyOn(peer.remote, 'get').mockReturnValue(promise as never)
  const hanging = Array.from({ length: 100 }, async () => (await peer.get(`/ipfs/${remote}`)).status)
  await peer.clock.advance(100)
  expect(await peer.text(`/ipfs/${local}`)).toBe('200 local')
  expect(fetches).toHaveBeenCalledTimes(12)
  resolve(undefined)
  expect(new Set(await Promise.all(hanging))).toEqual(new Set([502]))
})

it('gives a new request the slot of the client with the most stalled downloads, never that of a reader', async () => {
  const peer = new TestContent({ maxRequests: 4 })
  const path = await sharedFile(peer, 5, 20_000)
  const slow = await stall(peer, path, 'slow')
  const downloads = [slow, await stall(peer, path, 'video'), await stall(peer, path, 'a'), await stall(peer, path, 'a')]
  const cancelled = (): number[] => downloads.map(({ disconnect }) => disconnect.mock.calls.length)
  await expect(stall(peer, path, 'new')).rejects.toThrow('503')
  await peer.clock.advance(5000)
  await slow.next()
  expect(cancelled()).toEqual([0, 0, 0, 0])
  await stall(peer, path, 'new')
  expect(cancelled()).toEqual([0, 0, 1, 0])
  await stall(peer, path, 'new')
  await stall(peer, path, 'new')
  await expect(stall(peer, path, 'new')).rejects.toThrow('503')
  expect(cancelled()).toEqual([0, 1, 1, 1])
})

it('lets a client at its own limit replace a download that it abandoned two minutes ago', async () => {
  const peer = new TestContent({ clientRequests: 1 })
  const path = await sharedFile(peer, 5, 20_000)
  const { disconnect } = await stall(peer, path, 'a')
  await peer.clock.advance(60_000)
  await expect(stall(peer, path, 'a')).rejects.toThrow('429')
  await peer.clock.advance(60_000)
  await stall(peer, path, 'a')
  expect(disconnect).toHaveBeenCalledOnce()
  await expect(stall(peer, path, 'a')).rejects.toThrow('429')
})
