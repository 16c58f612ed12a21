import { expect, onTestFinished, test, vi } from 'vitest'
import { StallNotice, withWaitNotice } from '../../../../../node/client/stall-notice.ts'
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

test.for(['headers', 'body'])('a command reports once that the %s of a response are late', async (late) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const err = vi.fn()
  const minute = async () => await vi.advanceTimersByTimeAsync(60_000)
  async function* chunks (isSlow: boolean): AsyncGenerator<Uint8Array> {
    for (const byte of [1, 2]) {
      if (isSlow) await minute()
      yield Uint8Array.of(byte)
    }
  }
  const transport = withWaitNotice(async ({ body }) => {
    await toArray(body as AsyncIterable<Uint8Array>)
    // The input was slow, which is not the fault of the server.
    expect(err).not.toHaveBeenCalled()
    if (late === 'headers') await minute()
    return { status: 200, header: () => null, body: chunks(late === 'body') }
  }, err)
  const { signal } = new AbortController()
  const { body } = await transport({ method: 'POST', url: 'http://server', headers: {}, body: chunks(true), signal })
  await minute()
  expect(err).toHaveBeenCalledTimes(late === 'headers' ? 1 : 0)
  expect(await toArray(body)).toHaveLength(2)
  expect(err.mock.calls).toEqual([[expect.stringContaining('waiting: the server has sent nothing')]])
})
