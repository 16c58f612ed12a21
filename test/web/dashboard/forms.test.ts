/** Tests the parsing of form input, URLs and files in the dashboard. */
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { mediaOf } from '../../../src/api/client/media/media-type.ts'
import { defaultPinOptions } from '../../../src/model/pin/pin.ts'
import { hrefWith, parseRoute } from '../../../web/dashboard/route.ts'
import { servedBy } from '../../../web/dashboard/session/start.ts'
import { itemsOf, together } from '../../../web/dashboard/views/add/items.ts'
import { targetOf } from '../../../web/dashboard/views/add/pin.tsx'
import { apiAddress } from '../../../web/dashboard/views/connect/connect.tsx'
import { draftOf, emptyOptions, requestFrom } from '../../../web/dashboard/views/pin-options.tsx'

describe('pin options form', () => {
  it('builds a pin request from the form values', () => {
    expect(requestFrom(emptyOptions)).toEqual({
      request: { name: '', replicationFactorMin: 0, replicationFactorMax: 0, expireAt: undefined, metadata: {} }
    })
    expect(requestFrom({ ...emptyOptions, name: ' a ', replication: 'everywhere', metadata: 'k = v=w\n\n' })).toEqual({
      request: {
        name: 'a',
        replicationFactorMin: -1,
        replicationFactorMax: -1,
        expireAt: undefined,
        metadata: { k: 'v=w' }
      }
    })
  })

  it('reports which field is invalid', () => {
    expect(requestFrom({ ...emptyOptions, replication: 'copies', min: '3', max: '2' })).toHaveProperty(
      'error.field',
      'copies'
    )
    expect(requestFrom({ ...emptyOptions, replication: 'copies', min: '1.5', max: '2' })).toHaveProperty(
      'error.field',
      'copies'
    )
    expect(requestFrom({ ...emptyOptions, metadata: 'no value' })).toHaveProperty('error.field', 'metadata')
    expect(requestFrom({ ...emptyOptions, expires: '2020-01-01T00:00' })).toHaveProperty('error.field', 'expires')
  })

  it('round-trips the options of an existing pin', () => {
    const expireAt = Math.ceil(Date.now() / 60_000) * 60_000 + 3_600_000
    const pin = {
      ...defaultPinOptions,
      name: 'kept',
      replicationFactorMin: 2,
      replicationFactorMax: 4,
      expireAt,
      metadata: { a: '1', b: 'x=y' }
    }
    expect(requestFrom(draftOf(pin))).toEqual({
      request: {
        name: 'kept',
        replicationFactorMin: 2,
        replicationFactorMax: 4,
        expireAt,
        metadata: { a: '1', b: 'x=y' }
      }
    })
  })

  it('preserves the exact expiry and metadata if the user did not edit them', () => {
    const pin = {
      ...defaultPinOptions,
      name: 'old',
      expireAt: Date.now() + 3_600_123,
      metadata: { note: 'two\nlines = one note', 'a=b': 'c' }
    }
    expect(requestFrom({ ...draftOf(pin), name: 'new' }, pin)).toMatchObject({
      request: { name: 'new', expireAt: pin.expireAt, metadata: pin.metadata }
    })
    expect(requestFrom({ ...draftOf(pin), expires: '', metadata: 'k=v' }, pin)).toMatchObject({
      request: { expireAt: undefined, metadata: { k: 'v' } }
    })
  })
})

describe('address parsing', () => {
  it('normalizes a typed API address', () => {
    expect(apiAddress('127.0.0.1:9094')).toBe('http://127.0.0.1:9094')
    expect(apiAddress(' https://peer.example/webui/ ')).toBe('https://peer.example')
    expect(apiAddress('https://peer.example/api/')).toBe('https://peer.example/api')
    expect(apiAddress('')).toBeUndefined()
    expect(apiAddress('http://')).toBeUndefined()
  })

  it('derives the API address from the page URL', () => {
    expect(servedBy({ origin: 'http://h:1', pathname: '/webui/' })).toBe('http://h:1')
    expect(servedBy({ origin: 'https://h', pathname: '/behind/a/proxy/webui/index.html' })).toBe(
      'https://h/behind/a/proxy'
    )
    expect(servedBy({ origin: 'https://h', pathname: '/' })).toBe('https://h')
  })

  it('parses any URL fragment into a route', async () => {
    expect(parseRoute('').parts).toEqual(['overview'])
    expect(parseRoute('#/pins/bafy?x=1').parts).toEqual(['pins', 'bafy'])
    const query = { path: 'a b/ü?&=#%+', q: 'x' }
    expect(parseRoute(hrefWith(['pins'], { ...query, empty: '', unset: undefined }))).toEqual({
      parts: ['pins'],
      query
    })
    await fc.assert(fc.property(fc.string(), (text) => {
      expect(parseRoute(`#${text}`).parts.length).toBeGreaterThan(0)
    }))
  })

  it('accepts CIDs and IPFS paths as pin targets', () => {
    expect(targetOf('bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy')).toBeDefined()
    expect(targetOf('QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbdG/readme')).toBeDefined()
    expect(targetOf('/ipns/docs.ipfs.tech')).toBeDefined()
    expect(targetOf('hello')).toBeUndefined()
    expect(targetOf('/ipfs/')).toBeUndefined()
  })
})

describe('file handling', () => {
  it('detects the media type from the first bytes', async () => {
    expect(mediaOf(new Uint8Array([0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a]))).toEqual({
      kind: 'image',
      type: 'image/png'
    })
    expect(mediaOf(new TextEncoder().encode('Grüße, 世界'))).toEqual({ kind: 'text', type: 'text/plain' })
    expect(mediaOf(new TextEncoder().encode('<?xml version="1.0"?><svg xmlns="http://www.w3.org/2000/svg"/>'))).toEqual(
      { kind: 'image', type: 'image/svg+xml' }
    )
    expect(mediaOf(new Uint8Array([0, 1, 2, 3]))).toBeUndefined()
    // The first bytes may end in the middle of a multibyte character.
    expect(mediaOf(new TextEncoder().encode('世').subarray(0, 2))).toEqual({ kind: 'text', type: 'text/plain' })
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 600 }), (bytes) => {
      expect(() => mediaOf(bytes)).not.toThrow()
    }))
  })

  it('groups the files of a folder without its .pinswarm, and sorts them by path', async () => {
    const inFolder = (path: string): File =>
      Object.defineProperty(new File(['x'], path.split('/').at(-1) ?? ''), 'webkitRelativePath', { value: path })
    const [folder, lone] = await itemsOf([
      inFolder('album/z.txt'),
      new File(['four'], 'lone.txt'),
      inFolder('album/b/a.txt'),
      inFolder('album/.pinswarm/trash/old.txt'),
      inFolder('album/a.txt')
    ])
    expect(lone).toMatchObject({ title: 'lone.txt', isFolder: false, bytes: 4 })
    expect(folder?.entries.map(({ path }) => path)).toEqual(['album/a.txt', 'album/b/a.txt', 'album/z.txt'])
    expect(folder).toMatchObject({ title: 'album', isFolder: true, bytes: 3 })
    if (lone === undefined || folder === undefined) throw new Error('two items were expected')
    expect(together([lone, folder], 'all').entries.map(({ path }) => path)).toEqual([
      'album/a.txt',
      'album/b/a.txt',
      'album/z.txt',
      'lone.txt'
    ])
  })

  it('handles a folder of 40,000 files quickly', async () => {
    // Uses fake File objects, because browsers take about 1 ms to create a real in-memory one.
    const files = Array.from(
      { length: 40_000 },
      (_, index) =>
        Object.create(File.prototype, {
          size: { value: 1 },
          webkitRelativePath: { value: `album/${99_999 - index}.txt` }
        }) as File
    )
    const [folder] = await itemsOf(files)
    expect([folder?.entries.length, folder?.bytes, folder?.entries[0]?.path, folder?.entries.at(-1)?.path]).toEqual([
      40_000,
      40_000,
      'album/60000.txt',
      'album/99999.txt'
    ])
  })
})
