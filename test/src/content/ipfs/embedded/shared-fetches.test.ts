import { CID } from 'multiformats/cid'
import { expect, it, vi } from 'vitest'
import type { RemoteFetchOptions } from '../../../../../src/content/ipfs/embedded/fetch/remote-blocks.ts'
import { SharedFetches } from '../../../../../src/content/ipfs/embedded/fetch/shared-fetches.ts'
import { versionPrefix } from '../../../../../src/content/versions/syntax.ts'
import { pinWith } from '../../../../../src/model/pin/pin.ts'

it('passes progress to waiting versions, lets them abort, and continues after a failed fetch', async () => {
  const [shared, cid, bytes] = [new SharedFetches(), CID.parse('bafkqaaa'), Uint8Array.of(1)]
  const pin = pinWith(cid, { name: `${versionPrefix}docs` })
  const [transfer, abort, onBytes] = [Promise.withResolvers<Uint8Array>(), new AbortController(), vi.fn<() => void>()]
  const slow = vi.fn<(options: RemoteFetchOptions) => Promise<Uint8Array>>(async () => await transfer.promise)
  const first = shared.run(pin, cid, {}, slow)
  const aborted = shared.run(pin, cid, { signal: abort.signal }, slow)
  const last = shared.run(pin, cid, { onBytes }, async () => bytes)
  abort.abort(new Error('unpinned'))
  await expect(aborted).rejects.toThrow('unpinned')
  slow.mock.calls[0]?.[0].onBytes?.()
  expect([slow.mock.calls.length, onBytes.mock.calls.length]).toEqual([1, 1])
  transfer.reject(new Error('no source'))
  await expect(first).rejects.toThrow('no source')
  expect(await last).toBe(bytes)
})
