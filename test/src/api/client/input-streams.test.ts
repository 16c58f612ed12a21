/** Tests how web streams and async iterables become the content of an upload. */
import { expect, it, vi } from 'vitest'
import { type AddInput, entriesOf, readEntries, singleRootOf } from '../../../../src/api/client/add-input.ts'
import type { UploadEntries } from '../../../../src/api/client/requests/upload.ts'
import { withStreams } from '../../../../src/api/client/streams/upload-streams.ts'
import { collect } from '../../../contract/values.ts'

async function* each<T> (...items: T[]): AsyncGenerator<T> {
  yield* items
}

const bytes = (text: string) => new TextEncoder().encode(text)

const streamOf = <T>(...items: T[]): ReadableStream<T> =>
  new ReadableStream({
    start: (controller) => {
      for (const item of items) controller.enqueue(item)
      controller.close()
    }
  })

/** Returns a stream that yields its items and then waits forever. */
function stalled (...items: string[]) {
  const [cancel, waiting] = [vi.fn(), Promise.withResolvers<void>()]
  const pull = (controller: ReadableStreamDefaultController<string>): void => {
    const item = items.shift()
    if (item === undefined) waiting.resolve()
    else controller.enqueue(item)
  }
  // Chromium also passes the controller to `cancel`.
  const stream = new ReadableStream({ pull, cancel: (reason) => void cancel(reason) }, { highWaterMark: 0 })
  return { stream, cancel, waiting: waiting.promise }
}

async function filesOf (entries: UploadEntries): Promise<string> {
  const files: string[] = []
  for await (const entry of entries) {
    if (entry.kind !== 'file') continue
    const parts = Symbol.asyncIterator in entry.content ? await collect(entry.content) : [entry.content]
    files.push(`${entry.path}=${await new Blob(parts as BlobPart[]).text()}`)
  }
  return files.join()
}

const read = async (input: AddInput, signal?: AbortSignal): Promise<string> =>
  await withStreams(entriesOf(input), { signal }, async (given) => {
    const { kind, entries } = await singleRootOf(input, given)
    return `${kind} ${await filesOf(entries)}`
  })

it('takes a stream of bytes or strings as one file, and as the content of an entry', async () => {
  const chunks = () => [bytes('a'), 'b', bytes('c').buffer, new DataView(bytes('-d-').buffer, 1, 1), '\ud83d', '\ude00']
  const asInSafari = () => Object.defineProperty(streamOf(...chunks()), Symbol.asyncIterator, { value: undefined })
  for (const create of [() => streamOf(...chunks()), () => each(...chunks()), asInSafari]) {
    expect(await read(create())).toBe('file content=abcd😀')
    expect(await read([{ kind: 'file', path: 'a', content: create() }])).toBe('folder a=abcd😀')
    expect(await read(await readEntries(create()))).toBe('folder content=abcd😀')
  }
})

it('takes a stream of entries as a folder', async () => {
  const items = () => [new File(['1'], 'a'), { kind: 'file', path: 'b', content: streamOf('2') } as const]
  for (const input of [each(...items()), streamOf(...items())]) expect(await read(input)).toBe('folder a=1,b=2')
})

it('takes an empty stream as an empty file, and an empty iterable as an empty list', async () => {
  expect([await read(streamOf<string>()), await read(each<string>())]).toEqual(['file content=', 'folder '])
  expect(await read({ kind: 'file', path: 'a', content: each<string>() })).toBe('file content=')
})

it('refuses a missing body, and a stream that mixes chunks and other items', async () => {
  await expect(read(new Response().body)).rejects.toThrow('the content must be')
  await expect(read(each<unknown>('a', new File([], 'b')) as never)).rejects.toThrow('only bytes or strings')
  await expect(read(each<unknown>(new File([], 'b'), 'a') as never)).rejects.toThrow('the content must be')
})

it('refuses a locked or used stream instead of storing an empty file', async () => {
  const [locked, started, stream, generator] = [streamOf('a'), streamOf('a', 'b'), streamOf('a'), each('a')]
  const [drained, canceled] = [streamOf('a'), streamOf('a')]
  const [entries, files] = [await readEntries(streamOf('a')), each(new File([], 'a'))]
  locked.getReader()
  const reader = started.getReader()
  await reader.read()
  reader.releaseLock()
  expect(await read(started)).toBe('file content=b')
  await drained.pipeTo(new WritableStream())
  await canceled.cancel()
  for (const input of [stream, generator, entries, files]) await read(input)
  for (const input of [locked, drained, canceled, stream, generator, entries, files]) {
    await expect(read(input)).rejects.toThrow('locked or has already been read')
  }
  const repeatable = { [Symbol.asyncIterator]: () => each('a') }
  expect([await read(repeatable), await read(repeatable)]).toEqual(['file content=a', 'file content=a'])
})

it.for([[], ['a']])('cancels a stream that waits after %j if the signal aborts', async (items) => {
  const [{ stream, cancel, waiting }, abort, reason] = [stalled(...items), new AbortController(), new Error('enough')]
  const reading = read(stream, abort.signal)
  await waiting
  abort.abort(reason)
  await expect(reading).rejects.toBe(reason)
  expect(cancel.mock.calls).toEqual([[reason]])
})

it('throws the error of a stream, and cancels the streams that it has not reached', async () => {
  const [error, later] = [new Error('the disk has failed'), stalled()]
  const failing = new ReadableStream<string>({ pull: (controller) => controller.error(error) })
  const entries = entriesOf([failing, later.stream].map((content) => ({ kind: 'file', path: 'a', content } as const)))
  const upload = withStreams(entries, {}, async (given) => {
    await filesOf(given).catch(() => {})
    throw new Error('the connection was reset')
  })
  await expect(upload).rejects.toBe(error)
  expect(later.cancel).toHaveBeenCalledOnce()
  await expect(read(failing)).rejects.toBe(error)
})

it('ends a generator of entries and its first file if the upload is refused', async () => {
  const [file, ended, refusal] = [stalled(), Promise.withResolvers<void>(), new Error('refused')]
  async function* entries () {
    try {
      yield { kind: 'file', path: 'a', content: file.stream } as const
    } finally {
      ended.resolve()
    }
  }
  const input = entries()
  const upload = withStreams(entriesOf(input), {}, async (given) => {
    await singleRootOf(input, given)
    throw refusal
  })
  await expect(upload).rejects.toBe(refusal)
  await ended.promise
  expect(file.cancel.mock.calls).toEqual([[refusal]])
})
