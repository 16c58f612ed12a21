import { fromHex, toHex } from 'multiformats/bytes'
import { expect, it, vi } from 'vitest'
import { concat } from '../../../../src/base/encoding/bytes.ts'
import { decode } from '../../../../src/base/encoding/msgpack/msgpack.ts'
import { ValueReader } from '../../../../src/base/encoding/msgpack/value-reader.ts'
import { encodeReport, readReport, repoGc, wholeReports } from '../../../../src/network/rpc/gc-report.ts'
import type { RepoGc } from '../../../../src/network/rpc/methods.ts'
import { collect, testCid, testPeer } from '../../../contract/values.ts'
import vectors from '../../../vectors/wire/msgpack.json' with { type: 'json' }
import { openServed } from './peers.ts'

const golden = fromHex(vectors.find(({ name }) => name === 'repogc')?.hex ?? '')
const reading = (bytes: Uint8Array, size: number): ValueReader =>
  new ValueReader((async function* () {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
  })())
const partsOf = async function* (count: number, error = ''): AsyncGenerator<RepoGc> {
  const part = { peer: testPeer(1), peerName: 'alpha', error: '' }
  for (let from = 0; from < count; from += 1000) {
    yield {
      ...part,
      keys: Array.from({ length: Math.min(1000, count - from) }, (_, index) => ({
        key: testCid(from + index),
        error: ''
      }))
    }
  }
  yield { ...part, keys: [], error }
}

it.each([1, 7, 4096])(
  "decodes a Go peer's report in chunks of %d bytes, and re-encodes it identically",
  async (size) => {
    const parts = await collect(readReport(reading(golden, size)))
    expect((await wholeReports(readReport(reading(golden, size)))).values().next().value).toEqual(
      decode(repoGc, golden)
    )
    expect(toHex(concat(
      await encodeReport((async function* () {
        yield* parts
      })())
    ))).toBe(toHex(golden))
  }
)

it('streams a large report between peers in parts, with the error in the last part', async () => {
  const count = 70_000
  const served = await openServed(
    { 'Cluster.RepoGCLocal': () => partsOf(count, 'the disk failed') },
    { network: { chunkSize: 50_000 } }
  )
  let keys = 0
  let largest = 0
  let last: RepoGc | undefined
  for await (const part of served.client.stream(served.callee.peerId, 'Cluster.RepoGCLocal', [{}])) {
    expect(part.keys[0]?.key?.equals(testCid(keys)) ?? true).toBe(true)
    keys += part.keys.length
    largest = Math.max(largest, part.keys.length)
    last = part
  }
  expect([keys, largest, last?.error, last?.peerName]).toEqual([count, 1000, 'the disk failed', 'alpha'])
})

it('cancels the garbage collection when the caller aborts', async () => {
  const onAbort = vi.fn()
  const served = await openServed({
    'Cluster.RepoGCLocal': async function* (_requests, { signal }) {
      await new Promise<void>((resolve) => {
        signal.addEventListener('abort', () => {
          onAbort()
          resolve()
        })
      })
      yield* partsOf(1)
    }
  })
  const controller = new AbortController()
  const outcome = expect(
    collect(served.client.stream(served.callee.peerId, 'Cluster.RepoGCLocal', [{}], { signal: controller.signal }))
  ).rejects.toThrow('enough')
  setTimeout(() => {
    controller.abort(new Error('enough'))
  }, 20)
  await outcome
  await vi.waitFor(() => {
    expect(onAbort).toHaveBeenCalled()
  })
})

it.each([
  ['is truncated', toHex(golden).slice(0, 120)],
  ['is not a map', '93010203'],
  [
    'has a non-array key list',
    '82a170da00260024080112208a88e3dd7409f195fd52db2d3cba5d72ca6709bf1d94121bf3748801b40f6f5ca16b05'
  ],
  [
    'has an oversized key',
    '82a170da00260024080112208a88e3dd7409f195fd52db2d3cba5d72ca6709bf1d94121bf3748801b40f6f5ca16b91dbffffffff'
  ],
  ['has too many fields', 'deffff'],
  ['has no peer ID', '81a16b90']
])('rejects a report that %s', async (_what, hex) => {
  await expect(collect(readReport(reading(fromHex(hex), 5)))).rejects.toMatchObject({ name: 'DecodeError' })
})
