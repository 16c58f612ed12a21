import { expect, it, vi } from 'vitest'
import { repoGcHere } from '../../../../src/cluster/ipfs/repo-gc.ts'
import type { RepoGcKey } from '../../../../src/model/blocks/connector.ts'
import { wholeReports } from '../../../../src/network/rpc/gc-report.ts'
import { collect, testCid, testPeer } from '../../../contract/values.ts'
import { sleep } from '../../../contract/waiting.ts'

const count = 5500
const peerWith = (
  repoGc: (options: { signal?: AbortSignal | undefined }) => AsyncIterable<RepoGcKey>
): Parameters<typeof repoGcHere>[0] =>
  ({
    self: testPeer(1),
    options: { peername: 'alpha' },
    connector: { repoGc },
    freshness: { require: async () => {} }
  }) as unknown as Parameters<
    typeof repoGcHere
  >[0]

it('reads all garbage collection results from IPFS without waiting for a slow reader, and loses none', async () => {
  let freed = 0
  const report = repoGcHere(peerWith(async function* () {
    while (freed < count) yield { key: testCid(freed++), error: freed === 7 ? 'busy' : '' }
  }))
  const first = await report.next()
  await vi.waitFor(() => {
    expect(freed).toBe(count)
  })
  const keys = [first.value, ...await collect(report)].flatMap((part) => part?.keys ?? [])
  expect(keys.map(({ key }) => String(key))).toEqual(
    Array.from({ length: count }, (_, number) => testCid(number).toString())
  )
  expect(keys.findIndex(({ error }) => error === 'busy')).toBe(6)
})

it('reports the keys removed before an IPFS failure, and the error', async () => {
  const parts = repoGcHere(peerWith(async function* () {
    yield { key: testCid(1), error: '' }
    throw new Error('the disk failed')
  }))
  expect([...(await wholeReports(parts)).values()]).toEqual([{
    peer: testPeer(1),
    peerName: 'alpha',
    keys: [{ key: testCid(1), error: '' }],
    error: 'the disk failed'
  }])
})

it('aborts garbage collection when the reader stops', async () => {
  let signal: AbortSignal | undefined
  for await (const { keys } of repoGcHere(peerWith(async function* (options) {
    signal = options.signal
    for (let number = 0; signal?.aborted === false; number++) {
      if (number % 1000 === 0) {
        await sleep(1)
      }
      yield { key: testCid(number), error: '' }
    }
  }))) {
    expect(keys).toHaveLength(1000)
    break
  }
  expect(signal?.aborted).toBe(true)
})
