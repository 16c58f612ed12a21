import { expect, onTestFinished, test, vi } from 'vitest'
import { StallNotice } from '../../../../../node/commands/ctl/stall-notice.ts'
import { toArray } from '../../../../../src/base/async/to-array.ts'

test('a download reports once that the server sends nothing, but not that its reader is slow', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const err = vi.fn()
  const chunks = new StallNotice(err).between((async function* () {
    yield 1
    for (const chunk of [2, 3]) yield await vi.advanceTimersByTimeAsync(60_000).then(() => chunk)
  })())
  await chunks.next()
  await vi.advanceTimersByTimeAsync(60_000)
  expect(err).not.toHaveBeenCalled()
  expect(await toArray(chunks)).toEqual([2, 3])
  expect(err.mock.calls).toEqual([[expect.stringContaining('waiting: no data has arrived')]])
})
