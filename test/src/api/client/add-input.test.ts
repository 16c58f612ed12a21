import { expect, it, onTestFinished, vi } from 'vitest'
import { ClusterClient } from '../../../../src/api/client.ts'
import { type AddInput, type AddItem, readEntries, warnIfOnlyAwaited } from '../../../../src/api/client/add-input.ts'
import { systemClock } from '../../../../src/base/component.ts'

async function* each<T> (...items: T[]): AsyncGenerator<T> {
  yield* items
}

async function read (input: AddInput): Promise<string> {
  const files: string[] = []
  for (const entry of await readEntries(input)) {
    if (entry.kind === 'file') files.push(`${entry.path}=${await new Blob([entry.content as BlobPart]).text()}`)
  }
  return files.join()
}

it('converts files, text, bytes and lists to entries', async () => {
  const bytes = new TextEncoder().encode('abc')
  for (const input of ['abc', bytes, bytes.buffer, new Blob([bytes])]) expect(await read(input)).toBe('content=abc')
  expect(await read(new DataView(bytes.buffer, 1, 1))).toBe('content=b')
  const items = [new File(['1'], 'a'), { kind: 'file', path: 'b', content: '2' }] as const
  expect([await read(items[0]), await read(items[1])]).toEqual(['a=1', 'b=2'])
  for (const input of [items, new Set(items), each<AddItem>(...items)]) expect(await read(input)).toBe('a=1,b=2')
})

it('explains which inputs are supported', async () => {
  for (const input of [
    undefined,
    null,
    7,
    {},
    ['a.txt'],
    [{ path: 'a', content: 'b' }],
    each(7),
    new Set([new Uint8Array(1)]).values()
  ]) {
    await expect(read(input as never)).rejects.toThrow('the content must be a File')
  }
  await expect(read({ kind: 'file', path: 'a' } as never)).rejects.toThrow('the content of "a" must be')
})

it('warns once if the results are awaited but not read', async () => {
  const warn = vi.fn()
  const add = async () => warnIfOnlyAwaited(each(1), warn)
  for await (const _ of await add());
  await systemClock.sleep(1)
  expect(warn).not.toHaveBeenCalled()
  await add()
  await systemClock.sleep(1)
  expect(warn.mock.calls).toEqual([[expect.stringContaining('adds nothing')]])
})

it('warns if an add of the REST client is only awaited', async () => {
  const error = vi.spyOn(console, 'error').mockImplementation(() => {})
  onTestFinished(() => error.mockRestore())
  await Promise.resolve(new ClusterClient().add('text'))
  await systemClock.sleep(1)
  expect(error.mock.calls).toEqual([[expect.stringContaining('adds nothing')]])
})
