/** Tests the gateway's pages and ZIP archives of folders. `link-page.spec.ts` opens them in a browser. */
import * as fc from 'fast-check'
import type { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import {
  maxEntries,
  maxPreviews,
  placeOf,
  type Position,
  previewKindOf,
  sliceOf
} from '../../../../src/api/gateway/pages/folder-slice.ts'
import { mapped } from '../../../../src/base/async/mapped.ts'
import { TestContent } from './content.ts'

const asBrowser = { headers: { accept: 'text/html' } }
const filesNamed = (count: number, extension: string, cid: CID): Record<string, CID> =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`${index}.${extension}`, cid]))

it('shows every entry exactly once, whether the pages are turned forward or backward', async () => {
  const cid = await new TestContent().block('x')
  const name = fc.tuple(fc.string({ maxLength: 3 }), fc.nat(2000), fc.constantFrom('', '.jpg', '.JPG', '.mp4'))
    .map((parts) => parts.join(''))
  await fc.assert(
    fc.property(fc.uniqueArray(name, { maxLength: 2500, size: 'max' }), async (names) => {
      const pageAt = async (position: Position) => {
        const { links, offset, total } = await sliceOf(
          mapped(names, (each) => ({ name: each, cid, size: 0n })),
          position
        )
        expect([total, links.length <= maxEntries]).toEqual([names.length, true])
        expect(links.filter((link) => previewKindOf(link.name) !== undefined).length).toBeLessThanOrEqual(maxPreviews)
        return { offset, names: links.map((link) => link.name) }
      }
      const forward: string[] = []
      while (forward.length < names.length) {
        const page = await pageAt({ after: forward.at(-1) })
        expect([page.offset, page.names.length > 0]).toEqual([forward.length, true])
        forward.push(...page.names)
      }
      expect(forward.toSorted()).toEqual(names.toSorted())
      for (let end = names.length - 1; end > 0;) {
        const page = await pageAt({ before: forward[end] })
        expect([page.names, page.names.length > 0]).toEqual([forward.slice(page.offset, end), true])
        end = page.offset
      }
    }),
    { numRuns: 8 }
  )
})

it('reads only the entries of the requested page', async () => {
  const peer = new TestContent()
  const photos = await Promise.all(
    Array.from({ length: 300 }, async (_, index) => [`${index}.jpg`, await peer.file([`${index}`])] as const)
  )
  const root = await peer.share(await peer.directory(Object.fromEntries(photos)))
  peer.reads = 0
  expect((await peer.text(`/ipfs/${root}/?after=99.jpg`)).match(/<img loading="lazy"/g)).toHaveLength(50)
  expect(peer.reads).toBeLessThan(60)
})

it('orders the previews as the listing does, and finds a page that lists each', async () => {
  const cid = await new TestContent().block('x')
  const name = fc.tuple(fc.string({ maxLength: 2 }), fc.nat(200), fc.constantFrom('', '.jpg', '.mp4'))
    .map((parts) => parts.join(''))
  await fc.assert(
    fc.property(fc.uniqueArray(name, { maxLength: 200, size: 'max' }), async (names) => {
      const links = () => mapped(names, (each) => ({ name: each, cid, size: 0n }))
      const pageAfter = async (after?: string) => (await sliceOf(links(), { after })).links.map((link) => link.name)
      const listed: string[] = []
      while (listed.length < names.length) listed.push(...await pageAfter(listed.at(-1)))
      const previews = listed.filter((each) => previewKindOf(each) !== undefined)
      for (const [offset, each] of previews.entries()) {
        const place = await placeOf(links(), each)
        const [previous, next] = [previews[offset - 1], previews[offset + 1]]
        expect(place).toMatchObject({ previous, next, offset, total: previews.length })
        expect(await pageAfter(place?.listedAfter)).toContain(each)
      }
    }),
    { numRuns: 5 }
  )
})

it('shows one photo with its neighbors, reads no other entry, and escapes the names', async () => {
  const peer = new TestContent()
  const names = ['1.jpg', '2"<b>%.jpg', '3&.jpg', ...Array.from({ length: 300 }, (_, index) => `x${index}.jpg`)]
  const photos = await Promise.all(names.map(async (name) => [name, await peer.file([name])] as const))
  const root = await peer.share(await peer.directory({ ...Object.fromEntries(photos), 'notes.txt': 'text' }))
  const follow = async (html: string, link: RegExp): Promise<string> =>
    await peer.text(`/ipfs/${root}/${link.exec(html)?.[1] ?? 'no-link'}`)
  const listing = await peer.text(`/ipfs/${root}/`)
  expect(listing).toContain(`href="/ipfs/${root}/1.jpg"`)
  const first = await follow(listing, /href="([^"]*)"[^>]*><img /)
  expect([first.includes('1 of 303'), first.includes('rel="prev"')]).toEqual([true, false])
  peer.reads = 0
  const second = await follow(first, /rel="next" href="([^"]*)"/)
  expect(peer.reads).toBeLessThan(4)
  expect(second).toContain('2 of 303')
  expect(second).not.toMatch(/<b>|<script/)
  expect(await follow(second, /rel="next" href="([^"]*)"/)).toContain('3 of 303')
  for (const other of ['missing.jpg', 'notes.txt', '%25', '']) {
    expect(await peer.text(`/ipfs/${root}/?view=${other}`)).toContain('304 items')
  }
})

it('shows the size of all pages of a folder, unless a link declares none', async () => {
  const peer = new TestContent()
  const files = Object.fromEntries(Array.from({ length: 600 }, (_, index) => [`${index}.txt`, 'x'.repeat(1000)]))
  const sized = await peer.share(await peer.directory({ ...files, empty: '' }))
  expect(await peer.text(`/ipfs/${sized}/`)).toContain('601 items, about 600 kB in total.')
  const unsized = await peer.share(await peer.directory({ file: 'text', folder: sized }))
  expect(await peer.text(`/ipfs/${unsized}/`)).toContain('2 items.')
})

it('ignores format=zip for a file, and for a folder with an index.html', async () => {
  const peer = new TestContent()
  const root = await peer.share(
    await peer.directory({ file: 'text', site: await peer.directory({ 'index.html': 'hi' }) })
  )
  expect(await peer.text(`/ipfs/${root}/file?format=zip`)).toBe('200 text')
  expect(await peer.text(`/ipfs/${root}/site/?format=zip`)).toBe('200 hi')
  const response = await peer.get(`/ipfs/${root}/?format=zip`)
  expect(response.headers.get('content-length')).toBe(String((await response.bytes()).length))
})

it('streams a ZIP archive only as fast as the client reads it', async () => {
  const peer = new TestContent()
  const large = await peer.file(Array.from({ length: 100 }, (_, at) => String(at).padEnd(20_000)))
  const root = await peer.share(await peer.directory({ large }))
  peer.reads = 0
  await (await peer.get(`/ipfs/${root}/?format=zip`)).body?.getReader().read()
  await peer.clock.advance(100)
  expect(peer.reads).toBeLessThan(25)
})

it('limits the memory of the indexes of all ZIP archives, and frees it when a request ends', async () => {
  const peer = new TestContent()
  const files = await peer.directory(filesNamed(5000, 'txt', await peer.block('')))
  const fits = await peer.share(await peer.directory({ a: files, b: files }))
  const tooLarge = await peer.share(await peer.directory({ a: files, b: files, c: files, d: files }))
  expect(await peer.text(`/ipfs/${tooLarge}/?format=zip`, asBrowser)).toMatch(
    /^409 <!doctype.*too many files for a ZIP/s
  )
  const stalled = new AbortController()
  const open = async (): Promise<number> =>
    (await peer.get(`/ipfs/${fits}/?format=zip`, stalled.signal.aborted ? {} : stalled)).status
  expect([await open(), await open(), await open(), await open()]).toEqual([200, 200, 503, 503])
  stalled.abort()
  expect(await open()).toBe(200)
})

it('sends errors as an escaped page to browsers, and as text to other clients', async () => {
  const peer = new TestContent()
  expect(await peer.text('/ipfs/%3Cb%3E')).toMatch(/^400 invalid path "\/ipfs\/<b>"/)
  expect(await peer.text('/ipfs/%3Cb%3E', asBrowser)).toMatch(/^400 <!doctype html>.*&lt;b&gt;/s)
})
