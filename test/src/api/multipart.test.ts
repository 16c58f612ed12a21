import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { entryOf } from '../../../src/api/multipart/entries.ts'
import { boundaryOf, parseMultipart } from '../../../src/api/multipart/parser.ts'
import type { UploadEntry } from '../../../src/api/multipart/writer.ts'
import { contentTypeOf, multipartBlob, multipartChunks } from '../../../src/api/multipart/writer.ts'
import { inPieces } from '../../contract/values.ts'
import { bytesOf } from './memory-cluster.ts'

const encoder = new TextEncoder()
const decoder = new TextDecoder()

interface Read {
  readonly kind: string
  readonly path: string
  readonly content: string
}
async function read (body: AsyncIterable<Uint8Array>, boundary: string): Promise<Read[]> {
  const found: Read[] = []
  for await (const part of parseMultipart(body, boundary)) {
    const entry = await entryOf(part)
    found.push({
      kind: entry.kind,
      path: entry.path,
      content: entry.kind === 'file'
        ? Array.from(await bytesOf(entry.content)).join()
        : entry.kind === 'symlink'
        ? entry.target
        : ''
    })
  }
  return found
}
const text = async (body: string, boundary = 'B', sizes = [7]): Promise<Read[]> =>
  await read(inPieces(encoder.encode(body), sizes), boundary)

const segment = fc.string({ minLength: 1, maxLength: 12, unit: 'grapheme' }).filter((name) =>
  !/[/\0]/.test(name) && name !== '.' && name !== '..' && name.isWellFormed()
)
const path = fc.array(segment, { minLength: 1, maxLength: 4 }).map((segments) => segments.join('/'))
// File content that often contains byte sequences resembling a multipart boundary.
const content = fc.oneof(
  fc.uint8Array({ maxLength: 300 }),
  fc.array(fc.constantFrom('\r', '\n', '-', '--B', '\r\n--', '\r\n--X', 'x'), { maxLength: 40 }).map((parts) =>
    encoder.encode(parts.join(''))
  )
)
const entry: fc.Arbitrary<UploadEntry> = fc.oneof(
  fc.record({ kind: fc.constant('file' as const), path, content }),
  fc.record({ kind: fc.constant('directory' as const), path }),
  fc.record({
    kind: fc.constant('symlink' as const),
    path,
    target: fc.string({ maxLength: 30, unit: 'grapheme' }).filter((target) => target.isWellFormed())
  })
)

test('round-trips entries across arbitrary chunk boundaries', async () => {
  await fc.assert(
    fc.property(
      fc.array(entry, { maxLength: 6 }),
      fc.array(fc.integer({ min: 1, max: 80 }), { minLength: 1, maxLength: 6 }),
      async (entries, sizes) => {
        const boundary = 'XBOUNDARYX'
        const written = await bytesOf(multipartChunks(entries, boundary))
        expect(await read(inPieces(written, sizes), boundary)).toEqual(entries.map((each) => ({
          kind: each.kind,
          path: each.path,
          content: each.kind === 'file'
            ? Array.from(each.content as Uint8Array).join()
            : each.kind === 'symlink'
            ? each.target
            : ''
        })))
        const blob = multipartBlob(entries, boundary)
        expect(blob === undefined ? undefined : new Uint8Array(await blob.arrayBuffer())).toEqual(written)
      }
    ),
    { numRuns: 200 }
  )
})

test('given arbitrary bytes, the parser either succeeds or throws a DecodeError', async () => {
  const noise = fc.array(
    fc.oneof(
      fc.constantFrom(
        '--B',
        '\r\n',
        '\r\n\r\n',
        '--',
        'Content-Disposition: form-data; name="file"; filename="a"',
        ':',
        '\r\n--B--'
      ),
      fc.string({ maxLength: 20 })
    ),
    { maxLength: 30 }
  ).map((parts) => encoder.encode(parts.join('')))
  await fc.assert(
    fc.property(
      fc.oneof(noise, fc.uint8Array({ maxLength: 400 })),
      fc.integer({ min: 1, max: 50 }),
      async (bytes, size) => {
        const failure = await read(inPieces(bytes, [size]), 'B').then(() => undefined, (error: unknown) => error)
        if (failure !== undefined) {
          expect((failure as Error).name).toBe('DecodeError')
        }
      }
    ),
    { numRuns: 500 }
  )
})

test('handles a closing boundary that is split at any position', async () => {
  const body = '--B\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\nhello\r\n--B--\r\n'
  for (let at = 1; at < body.length; at++) {
    expect(await text(body, 'B', [at, body.length]), `cut at ${at}`).toEqual([{
      kind: 'file',
      path: 'a',
      content: Array.from(encoder.encode('hello')).join()
    }])
  }
})

test('decodes escaped, UTF-8 and quoted file names, and rejects path traversal', async () => {
  const named = async (disposition: string): Promise<string | undefined> =>
    (await text(`--B\r\nContent-Disposition: form-data; ${disposition}\r\n\r\nx\r\n--B--`))[0]?.path
  expect(await named('name="file?mode=0644&mtime=1795378542"; filename="d%2Fsub+dir%2F%E2%82%AC.txt"')).toBe(
    'd/sub dir/€.txt'
  )
  expect(await named('name="file"; filename="日本.txt"')).toBe('日本.txt')
  expect(await named('name="file"; filename="50% off"')).toBe('50% off')
  expect(await named('name="file"; filename="say \\"hi\\".txt"')).toBe('say "hi".txt')
  expect(await named('name="file"; filename="/a//./b/"')).toBe('a/b')
  expect(await named('name="file"; filename="Z%FCrich%2B%C3%BC"')).toBe('Z\udcfcrich+ü')
  expect(await named('name="file"; filename="Z%FCrich 5%"')).toBe('Z%FCrich 5%')
  expect(await named('name="file"')).toBe('')
  for (const bad of ['..', '../x', 'a/../../x', 'a%2F..%2Fb', 'x%00y']) {
    await expect(named(`name="file"; filename="${bad}"`)).rejects.toThrow('invalid file name')
  }
})

test('parses the next part correctly if the caller stops reading a part early', async () => {
  const body = `--B\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\n${
    'x'.repeat(500)
  }\r\n--B\r\nContent-Disposition: form-data; name="file"; filename="b"\r\n\r\nyes\r\n--B--`
  const seen: string[] = []
  for await (const part of parseMultipart(inPieces(encoder.encode(body), [20]), 'B')) {
    for await (const chunk of part.body) {
      seen.push(decoder.decode(chunk))
      break
    }
  }
  expect(seen.at(-1)).toBe('yes')
})

test('reads the source only as fast as parts are consumed', async () => {
  let produced = 0
  const source = async function* (): AsyncGenerator<Uint8Array> {
    yield encoder.encode('--B\r\nContent-Disposition: form-data; name="file"; filename="big"\r\n\r\n')
    for (let i = 0; i < 1000; i++) {
      produced++
      yield new Uint8Array(1024)
    }
    yield encoder.encode('\r\n--B--')
  }
  let consumed = 0
  for await (const part of parseMultipart(source(), 'B')) {
    for await (const chunk of part.body) {
      consumed += chunk.length
      expect(produced * 1024 - consumed).toBeLessThan(4096)
    }
  }
  expect(consumed).toBe(1000 * 1024)
})

test('rejects malformed bodies', async () => {
  await expect(text('--B\r\nContent-Disposition: x\r\n\r\ncut')).rejects.toThrow('unexpected EOF')
  await expect(text('no boundary at all')).rejects.toThrow('unexpected EOF')
  await expect(text(`--B\r\n${'x'.repeat(20_000)}`)).rejects.toThrow('too large')
  await expect(text(`${'x'.repeat(70_000)}`, 'B', [5000])).rejects.toThrow('the first boundary was not found')
  await expect(text('--B\r\nnot a header\r\n\r\nx\r\n--B--')).rejects.toThrow('malformed part header')
  await expect(text('--Bxyz\r\n\r\nx\r\n--B--')).rejects.toThrow('malformed boundary')
  await expect(
    text(
      `--B\r\nContent-Disposition: form-data; filename="l"\r\nContent-Type: application/symlink\r\n\r\n${
        'x'.repeat(9000)
      }\r\n--B--`
    )
  ).rejects.toThrow('target too long')
  expect(await text('--B--\r\n')).toEqual([])
  expect(await text('preamble\r\n--B\r\n\r\nbare\r\n--B--\r\nepilogue')).toEqual([{
    kind: 'file',
    path: '',
    content: Array.from(encoder.encode('bare')).join()
  }])
  expect(await text('--B\r\nContent-Disposition: form-data; filename="e"\r\n\r\n--B--')).toEqual([{
    kind: 'file',
    path: 'e',
    content: ''
  }])
})

test('extracts the boundary from a Content-Type header', () => {
  expect(boundaryOf(contentTypeOf('abc'))).toBe('abc')
  expect(boundaryOf('multipart/form-data; charset=utf-8; boundary="a b"')).toBe('a b')
  for (const none of [null, 'text/plain', 'multipart/form-data', `multipart/form-data; boundary=${'x'.repeat(300)}`]) {
    expect(boundaryOf(none)).toBeUndefined()
  }
})

test('accepts a boundary longer than 255 bytes', async () => {
  const boundary = 'ü'.repeat(200)
  const content = encoder.encode(`\r\n--${boundary.slice(1)}`.repeat(20))
  const written = await bytesOf(multipartChunks([{ kind: 'file', path: 'a', content }], boundary))
  for (const size of [1, 100, 100_000]) {
    expect(await read(inPieces(written, [size]), boundary)).toEqual([{
      kind: 'file',
      path: 'a',
      content: Array.from(content).join()
    }])
  }
})

test('preserves the bytes of names and symlink targets that are not UTF-8', async () => {
  const entries: readonly UploadEntry[] = [
    { kind: 'file', path: 'd/Z\udcfcrich', content: new Uint8Array(1) },
    { kind: 'symlink', path: 'l', target: 'Z\udcfcrich' }
  ]
  const written = await bytesOf(multipartChunks(entries, 'B'))
  expect(decoder.decode(written)).toContain('%5A%FC%72%69%63%68')
  expect((await read(inPieces(written, [9]), 'B')).map(({ path, kind, content }) => [kind, path, content])).toEqual([
    ['file', 'd/Z\udcfcrich', '0'],
    ['symlink', 'l', 'Z\udcfcrich']
  ])
  const blob = multipartBlob(entries, 'B')
  expect(new Uint8Array(await blob?.arrayBuffer() ?? new ArrayBuffer())).toEqual(written)
})

test('combines small files into a few chunks, and sends buffered data before reading from a stream', async () => {
  const small = Array.from({ length: 2000 }, (_, number): UploadEntry => ({
    kind: 'file',
    path: `f${number}`,
    content: encoder.encode(`file ${number}`)
  }))
  const sizes: number[] = []
  for await (const { length } of multipartChunks(small, 'B')) sizes.push(length)
  expect(sizes.length).toBeLessThan(10)
  const later = Promise.withResolvers<void>()
  const slow = async function* (): AsyncGenerator<Uint8Array> {
    await later.promise
    yield encoder.encode('late')
  }
  const chunks = multipartChunks([...small.slice(0, 2), { kind: 'file', path: 'slow', content: slow() }], 'B')
  expect(decoder.decode((await chunks.next()).value as Uint8Array)).toMatch(/file 1.*filename="slow"[^]*\r\n\r\n$/s)
  later.resolve()
  expect(decoder.decode((await chunks.next()).value as Uint8Array)).toBe('late')
})
