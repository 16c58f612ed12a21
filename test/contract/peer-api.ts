/** The behavior that an application expects of `createNodePeer` and `createWebPeer` alike. */
import type { CID } from 'multiformats/cid'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { AddInput } from '../../src/api/client/add-input.ts'
import type { PeerApi } from '../../src/api/peer/peer-api.ts'
import { pinTypeFlag } from '../../src/model/pin/pin.ts'
import { textOf } from './helia.ts'
import { collect } from './values.ts'

export interface PeerFixture {
  /** A peer that has not been started. It joins the cluster of one running server. */
  readonly peer: PeerApi
  readonly stopServer: () => Promise<void>
}

/** Returns a file as `<input webkitdirectory>` provides it. */
const selected = (path: string, text: string): File =>
  Object.defineProperty(new File([text], path.split('/').at(-1) ?? ''), 'webkitRelativePath', { value: path })
const site = (): readonly File[] => [selected('site/index.html', '<p>hi'), selected('site/css/main.css', 'p {}')]

async function read (peer: PeerApi, path: CID | string): Promise<string> {
  const node = await peer.get(path)
  if (node.kind === 'file') return await textOf(node.content())
  return node.kind === 'directory' ? (await collect(node.entries())).map(({ name }) => name).join() : node.target
}

export function peerApiContract (name: string, open: () => Promise<PeerFixture>): void {
  async function create (): Promise<PeerFixture> {
    const fixture = await open()
    onTestFinished(async () => await fixture.peer.stop())
    return fixture
  }
  async function connect (): Promise<PeerFixture> {
    const fixture = await create()
    await fixture.peer.start()
    await fixture.peer.ready()
    await fixture.peer.connected()
    return fixture
  }
  const isRunning = async (peer: PeerApi): Promise<boolean> => await peer.helia().then(() => true, () => false)

  describe(`peer API: ${name}`, () => {
    it('resolves every call of start only once the peer runs', async () => {
      const { peer } = await create()
      const starting = peer.start()
      let hasStarted = false
      void starting.then(() => hasStarted = true)
      await peer.start()
      await new Promise((resolve) => setTimeout(resolve))
      expect([hasStarted, await collect(peer.pins())]).toEqual([true, []])
      await peer.start()
      await peer.connected()
    })

    it('lets the last of overlapping calls decide, and keeps pins and listeners across restarts', async () => {
      const { peer } = await create()
      const states: string[] = []
      peer.addEventListener('connection:changed', ({ detail }) => states.push(detail))
      await peer.stop()
      // React's StrictMode makes these calls.
      await Promise.all([peer.start(), peer.stop(), peer.start()])
      await peer.connected()
      const cid = await peer.put('kept')

      await Promise.allSettled([peer.stop(), peer.start(), peer.stop(), peer.stop()])
      expect([await isRunning(peer), peer.connection]).toEqual([false, 'offline'])
      await expect(peer.connected()).rejects.toThrow('stopped')
      await expect(peer.get(cid)).rejects.toThrow('stopped')

      states.length = 0
      await peer.start()
      await peer.connected()
      expect([states[0], states.at(-1), await read(peer, cid)]).toEqual(['connecting', 'connected', 'kept'])
    })

    it('reports when it has lost its last connection', async () => {
      const { peer, stopServer } = await connect()
      const states: string[] = []
      peer.addEventListener('connection:changed', ({ detail }) => states.push(detail))
      await stopServer()
      await expect.poll(() => states).toEqual(['offline'])
      expect(peer.connection).toBe('offline')
      await expect(peer.connected({ signal: AbortSignal.timeout(300) })).rejects.toThrow()
    })

    it('stores, lists, reads and removes a file', async () => {
      const { peer } = await connect()
      const progress: number[] = []
      const cid = await peer.put(new File(['0123456789'], 'digits.txt'), {
        onProgress: ({ loaded, total }) => progress.push(loaded / total)
      })
      expect(progress).toEqual([0, 1])
      expect([...(await peer.status(cid)).peerMap.values()].map(({ status }) => status)).toContain('pinned')
      expect(await peer.pin(cid, { name: 'renamed' })).toMatchObject({ name: 'renamed' })
      const count = async (filter: Parameters<PeerApi['pins']>[0]) => (await collect(peer.pins(filter))).length
      const filters = [{ namePrefix: 're' }, { name: 'other' }, { types: pinTypeFlag('meta-pin') }]
      expect(await Promise.all(filters.map(count))).toEqual([1, 0, 0])

      const node = await peer.get(cid)
      expect(node).toMatchObject({ kind: 'file', size: 10n })
      expect(node.kind === 'file' && await textOf(node.content({ offset: 2n, length: 3n }))).toBe('234')
      const release = new AbortController()
      const url = await peer.url(cid, release)
      expect(await (await fetch(url)).text()).toBe('0123456789')
      release.abort()
      await expect(fetch(url)).rejects.toThrow()

      await peer.unpin(cid)
      expect(await count({})).toBe(0)
    })

    it('keeps the paths of a selected folder in add, put and publish', async () => {
      const { peer } = await connect()
      const added = await collect(peer.add(site(), { durable: true }))
      expect(added.map((each) => each.name)).toEqual(['site/css/main.css', 'site/index.html', 'site/css', 'site'])
      const totals: number[] = []
      const cid = await peer.put(site(), { onProgress: ({ loaded, total }) => totals.push(total - loaded) })
      const { version } = await peer.names.publish('site', site())
      expect([String(cid), totals[0], totals.at(-1)]).toEqual([String(added.at(-1)?.cid), 9, 0])
      for (const root of [String(cid), version.content]) {
        expect([await read(peer, root), await read(peer, `${root}/css/main.css`)]).toEqual(['css,index.html', 'p {}'])
      }
      await expect(peer.get(`${String(cid)}/missing`)).rejects.toMatchObject({ name: 'NotFoundError' })
    })

    it('accepts the same inputs in put and publish', async () => {
      const { peer } = await connect()
      await expect(peer.put([])).rejects.toThrow('there are no files')
      const bytes = new TextEncoder().encode('a')
      const inputs: ReadonlyArray<readonly [() => AddInput, string]> = [
        [() => 'a', 'a'],
        [() => bytes.buffer, 'a'],
        [() => new Response('a').body, 'a'],
        [async function* () {
          yield* ['a', bytes]
        }, 'aa'],
        [() => ({ kind: 'file', path: 'in/folder', content: 'a' }), 'a'],
        [() => [new File(['a'], 'one'), { kind: 'file', path: 'two/b', content: bytes }], 'one,two'],
        [async function* () {
          yield { kind: 'file', path: 'streamed', content: new Blob(['a']).stream() } as const
        }, 'streamed']
      ]
      for (const [index, [input, expected]] of inputs.entries()) {
        const { version } = await peer.names.publish(`input-${index}`, input())
        expect([await read(peer, await peer.put(input())), await read(peer, version.content)]).toEqual([
          expected,
          expected
        ])
      }
    })

    it('stores nothing of a stream that fails, and throws its error', async () => {
      const [{ peer }, error] = [await connect(), new Error('the camera was unplugged')]
      async function* failing () {
        yield new Uint8Array(300_000)
        throw error
      }
      await expect(peer.put(failing())).rejects.toBe(error)
      await expect(collect(peer.add(failing()))).rejects.toBe(error)
      await expect(peer.names.publish('failed', failing())).rejects.toBe(error)
      expect([await collect(peer.pins()), await peer.names.get('failed')]).toEqual([[], undefined])
    })

    it('gives the Blob of a version a type, but none that runs as a page', async () => {
      const { peer } = await connect()
      const types = {
        'a.png': ['no image', 'image/png'],
        'gif': ['GIF89a', 'image/gif'],
        'a.json': ['{}', 'application/json'],
        'a.html': ['<html>', 'text/plain'],
        'a.xml': ['<?xml version="1.0"?>', 'text/plain'],
        'a.svg': ['<svg/>', 'text/plain'],
        'svg': ['<svg ></svg>', 'text/plain'],
        'binary.html': ['<html>\0', 'application/octet-stream']
      } as const
      const files = Object.entries(types).map(([path, [text]]) => new File([text], path))
      const { version } = await peer.names.publish('types', files)
      for (const [path, [, type]] of Object.entries(types)) {
        expect((await peer.names.read(version, { path })).type, path).toBe(type)
      }
    })
  })
}
