/** Compares the adder with recorded Go responses (test/vectors), and with kubo's output for the same bytes. */
import { describe, expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { FewerCopiesError } from '../../../../src/base/errors.ts'
import type { AddEntry, AddOptions } from '../../../../src/content/adder/adder.ts'
import { createAdder } from '../../../../src/content/adder/unixfs.ts'
import { matchesCid } from '../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect } from '../../../contract/values.ts'
import { sleep } from '../../../contract/waiting.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import rest from '../../../vectors/rest/rest-api.json' with { type: 'json' }
import { alpha, beta, bigFile, FakeCluster, file, folder, gamma, recorded, summarize, utf8 } from './fake-cluster.ts'
import { localAdder } from './local-adder.ts'

const hello = (): AddEntry => file('hello.txt', 'hello world\n')

describe('matches recorded responses of the Go implementation', () => {
  const cases: ReadonlyArray<
    readonly [name: string, entries: () => readonly AddEntry[], options: Partial<AddOptions>]
  > = [
    ['add one', () => [hello()], {}],
    ['add cidv1 raw leaves progress', () => [hello()], { cidVersion: 1, rawLeaves: true, progress: true }],
    ['add wrap', () => [hello()], { wrapWithDirectory: true }],
    ['add local', () => [hello()], { local: true }],
    ['add no pin', () => [hello()], { noPin: true }],
    ['add trickle', () => [hello()], { layout: 'trickle', chunker: 'size-1024', hash: 'sha2-256' }],
    ['add directory', () => [folder('d'), file('d/a.txt', 'aaa'), file('d/sub/b.txt', 'bbb')], {}]
  ]
  it.each(cases)('%s', async (name, entries, options) => {
    expect(summarize(await collect(new FakeCluster().add(entries(), options)))).toEqual(recorded(name))
  })

  it('adds a 2 MiB file', async () => {
    const [expected] = recorded('add sharded').filter((object) => (object as { name: string }).name === 'big.bin')
    expect(
      summarize(await collect(new FakeCluster().add([file('big.bin', await bigFile())], { chunker: 'size-262144' })))
    )
      .toEqual([expected])
  })

  it.each([['add bad chunker', { chunker: 'nope' }], ['add bad hash', { hash: 'nope' }]] as const)(
    '%s',
    async (name, options) => {
      const text = rest.find((exchange) => exchange.name === name)?.trailers.flat().at(1)
      await expect(collect(new FakeCluster().add([hello()], options))).rejects.toThrow(text)
    }
  )

  it('omits the top-level folder from file names in progress updates', async () => {
    const objects = await collect(
      new FakeCluster().add([folder('d'), file('d/one.txt', 'one'), folder('d/e'), file('d/e/two.txt', 'two')], {
        progress: true
      })
    )
    expect(objects.map(({ name, bytes }) => [name, bytes])).toEqual([
      ['one.txt', 3],
      ['d/one.txt', undefined],
      ['e/two.txt', 3],
      ['d/e/two.txt', undefined],
      ['d/e', undefined],
      ['d', undefined]
    ])
  })
})

describe('pins and destinations', () => {
  it('pins the root recursively on the peers that were allocated for the first block', async () => {
    const cluster = new FakeCluster()
    const objects = await collect(
      cluster.add([hello()], { pin: { ...defaultPinOptions, name: 'hello', mode: 'direct' } })
    )
    expect(cluster.allocationRequests).toHaveLength(1)
    expect(cluster.pins).toMatchObject([{
      name: 'hello',
      mode: 'recursive',
      maxDepth: -1,
      type: 'pin',
      allocations: [alpha, beta]
    }])
    expect(String(cluster.pins[0]?.cid)).toBe(String(objects.at(-1)?.cid))
    expect(objects.at(-1)?.allocations).toEqual([alpha, beta])
    expect([...cluster.stores.values()].map(({ blockCount }) => blockCount)).toEqual([1, 1])
  })

  it('reports allocations when the first file is small and fully buffered', async () => {
    const entry = { ...file('a', 'a'), whole: Uint8Array.of(97) }
    const objects = await collect(new FakeCluster().add([entry], { wrapWithDirectory: true }))
    expect(objects.map(({ allocations }) => allocations)).toEqual([[alpha, beta], [alpha, beta]])
  })

  it('pins nothing with `noPin`', async () => {
    const cluster = new FakeCluster()
    await collect(cluster.add([hello()], { noPin: true }))
    expect(cluster.pins).toEqual([])
    expect(cluster.stores.size).toBe(2)
  })

  it('with `local`, stores blocks only on this peer and puts this peer in place of the last allocation', async () => {
    const cluster = new FakeCluster()
    cluster.allocations = [beta, gamma]
    await collect(cluster.add([hello()], { local: true }))
    expect([...cluster.stores.keys()]).toEqual([alpha.toString()])
    expect(cluster.pins[0]?.allocations).toEqual([beta, alpha])
  })

  it('with `local`, leaves the allocations unchanged if the user specified them', async () => {
    const cluster = new FakeCluster()
    cluster.allocations = [beta, gamma]
    await collect(cluster.add([hello()], { local: true, pin: { ...defaultPinOptions, userAllocations: [gamma] } }))
    expect([...cluster.stores.keys()]).toEqual([alpha.toString()])
    expect(cluster.pins[0]?.allocations).toEqual([beta, gamma])
  })

  it('succeeds if at least one destination works', async () => {
    const cluster = new FakeCluster()
    cluster.failing.set(alpha.toString(), new Error('no space left'))
    await collect(cluster.add([file('big.bin', await bigFile())]))
    expect(cluster.pins).toHaveLength(1)
    expect(cluster.stores.get(beta.toString())?.blockCount).toBe(9)
  })

  it('fails and pins nothing if all destinations fail', async () => {
    const cluster = new FakeCluster()
    for (const peer of [alpha, beta]) cluster.failing.set(peer.toString(), new Error('no space left'))
    await expect(collect(cluster.add([hello()]))).rejects.toThrow('failed to put block on all destinations')
    expect(cluster.pins).toEqual([])
  })

  it('propagates an allocation error', async () => {
    const adder = createAdder({
      self: alpha,
      rpc: new FakeCluster().rpc,
      logger: silentLogger,
      allocate: () => {
        throw new Error('not enough peers')
      },
      pin: async () => {},
      isPinned: async () => false,
      unpinPart: async () => {}
    })
    await expect(collect(adder.add(each([hello()]), { pin: defaultPinOptions }))).rejects.toThrow('not enough peers')
  })

  it('propagates the error of an interrupted upload and pins nothing', async () => {
    const cluster = new FakeCluster()
    const broken = async function* (): AsyncGenerator<Uint8Array> {
      yield utf8.encode('half')
      throw new Error('the client has gone')
    }
    await expect(collect(cluster.add([{ kind: 'file', path: 'half.txt', content: broken() }]))).rejects.toThrow(
      'the client has gone'
    )
    expect(cluster.pins).toEqual([])
  })

  it('stops when the consumer stops reading the output', async () => {
    const cluster = new FakeCluster()
    let read = 0
    const endless = async function* (): AsyncGenerator<AddEntry> {
      for (;;) yield file(`${read++}.txt`, `file ${read}`)
    }
    for await (const { name } of cluster.add(endless(), { wrapWithDirectory: true })) if (name === '10.txt') break
    expect(read).toBeLessThan(200)
    expect(cluster.pins).toEqual([])
  })

  it('stops when the signal aborts', async () => {
    const controller = new AbortController()
    const entries = async function* (): AsyncGenerator<AddEntry> {
      yield hello()
      controller.abort(new Error('enough'))
      yield hello()
    }
    const cluster = new FakeCluster()
    await expect(collect(cluster.add(entries(), { signal: controller.signal }))).rejects.toThrow('enough')
    expect(cluster.pins).toEqual([])
  })

  it.each(['the signal fires', 'the consumer stops reading the output'])(
    'stops a stalled upload when %s',
    async (why) => {
      const controller = new AbortController()
      const stalled = async function* (): AsyncGenerator<Uint8Array> {
        yield utf8.encode('half')
        await new Promise<void>(() => {})
      }
      const cluster = new FakeCluster()
      const adding = cluster.add([hello(), { kind: 'file', path: 'stalled.txt', content: stalled() }], {
        signal: controller.signal
      })
      const reading = (async () => {
        for await (const { name } of adding) if (name === 'hello.txt' && !why.includes('signal')) return 'left'
      })()
      if (why.includes('signal')) {
        setTimeout(() => {
          controller.abort(new Error('enough'))
        }, 1)
      }
      expect(await reading.catch((error: unknown) => error)).toEqual(
        why.includes('signal') ? new Error('enough') : 'left'
      )
      expect(cluster.pins).toEqual([])
    }
  )

  it('limits read-ahead while a destination is not accepting blocks', async () => {
    const cluster = new FakeCluster()
    const gate = Promise.withResolvers<void>()
    const slow = new MemoryConnector()
    slow.before('blockPut', () => gate.promise)
    cluster.stores.set(beta.toString(), slow)
    const chunk = new Uint8Array(256 * 1024)
    let read = 0
    const content = async function* (): AsyncGenerator<Uint8Array> {
      for (let index = 0; index < 200; index++) {
        chunk[0] = index
        read += chunk.length
        yield chunk.slice()
      }
    }
    const adding = collect(cluster.add([{ kind: 'file', path: 'long.bin', content: content() }]))
    await expect.poll(() => cluster.stores.get(alpha.toString())?.blockCount ?? 0).toBeGreaterThan(10)
    await sleep(50)
    expect(read).toBeLessThan(16 * 1024 * 1024)
    gate.resolve()
    await adding
    expect(slow.blockCount).toBe(203)
  })
})

describe('directory trees', () => {
  it('emits every folder once, children first and in name order', async () => {
    const objects = await collect(
      new FakeCluster().add([
        folder('r'),
        file('r/z.txt', 'z'),
        folder('r/b'),
        folder('r/empty'),
        file('r/b/y.txt', 'y'),
        file('r/a/c/x.txt', 'x')
      ])
    )
    expect(objects.map(({ name }) => name)).toEqual([
      'r/z.txt',
      'r/b/y.txt',
      'r/a/c/x.txt',
      'r/a/c',
      'r/a',
      'r/b',
      'r/empty',
      'r'
    ])
  })

  it('pins each distinct top-level entry once', async () => {
    const cluster = new FakeCluster()
    const objects = await collect(
      cluster.add([
        file('one.txt', 'one'),
        folder('two'),
        file('two/x.txt', 'x'),
        file('three.txt', 'three'),
        file('again.txt', 'one'),
        file('', 'nameless')
      ])
    )
    expect(objects.map(({ name }) => name)).toEqual(['one.txt', 'two/x.txt', 'two', 'three.txt', 'again.txt', ''])
    expect(cluster.pins.map(({ cid }) => String(cid))).toEqual([0, 2, 3, 5].map((index) => String(objects[index]?.cid)))
    expect(cluster.allocationRequests).toHaveLength(1)
  })

  it('pins the other top-level entries before throwing if one entry has too few replicas', async () => {
    const cluster = new FakeCluster()
    cluster.pinError = (pin) =>
      pin.cid.toString().startsWith('Qm') && cluster.pins.push(pin) === 1
        ? new FewerCopiesError('one', 1, 2, [])
        : undefined
    await expect(collect(cluster.add([file('one.txt', 'one'), file('two.txt', 'two')]))).rejects.toThrow(
      'stored on 1 of at least 2 peers'
    )
    expect(new Set(cluster.pins.map(({ cid }) => String(cid))).size).toBe(2)
  })

  it('rejects a sharded add with several top-level entries', async () => {
    const cluster = new FakeCluster()
    await expect(collect(cluster.add([file('one.txt', 'one'), file('two.txt', 'two')], { shard: true }))).rejects
      .toThrow('wrap-with-directory')
    expect(cluster.pins).toEqual([])
  })

  it.each(
    [
      ['in a folder', [folder('d'), file('d/x.txt', 'one'), file('d/x.txt', 'two')], {}, 'd/x.txt'],
      ['in the wrapper directory', [file('x.txt', 'one'), file('y.txt', 'y'), file('x.txt', 'two')], {
        wrapWithDirectory: true
      }, 'x.txt'],
      ['at the top level', [file('x.txt', 'one'), file('x.txt', 'two')], {}, 'x.txt'],
      ['in a folder that is sent twice', [file('a/x', 'one'), file('b', 'b'), file('a/x', 'two')], {}, 'a/x'],
      ['a file and a symlink', [file('x', 'one'), { kind: 'symlink', path: 'x', target: 'one' }], {}, 'x']
    ] as const
  )('rejects two different files with the same name (%s) and pins nothing', async (_where, entries, options, name) => {
    const cluster = new FakeCluster()
    await expect(collect(cluster.add(entries, options))).rejects.toThrow(`two different files are named "${name}"`)
    expect(cluster.pins).toEqual([])
  })

  it('accepts folders and files that a client sends more than once', async () => {
    const once = await collect(new FakeCluster().add([folder('d'), file('d/a', 'a'), file('d/b', 'b')]))
    const again = await collect(
      new FakeCluster().add([
        folder('d'),
        file('d/a', 'a'),
        folder('d'),
        file('d/a', 'a'),
        file('d/b', 'b'),
        folder('d')
      ])
    )
    expect(String(again.at(-1)?.cid)).toBe(String(once.at(-1)?.cid))
  })

  it('merges a later entry into a folder that was added earlier', async () => {
    const cluster = new FakeCluster()
    const [whole] = (await collect(new FakeCluster().add([file('d/a', 'a'), file('d/b', 'b')]))).slice(-1)
    await collect(cluster.add([file('d/a', 'a'), file('other', 'x'), file('d/b', 'b')]))
    expect(cluster.pins.map(({ cid }) => String(cid))).toEqual([
      String(whole?.cid),
      'QmULKig5Fxrs2sC4qt9nNduucXfb92AFYQ6Hi3YRqDmrYC'
    ])
  })

  it('adds an unnamed file (stdin) and an empty file', async () => {
    const objects = await collect(new FakeCluster().add([file('', 'hello world\n')]))
    expect(summarize(objects)).toEqual([{ name: '', cid: 'QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o', size: 20 }])
    expect(summarize(await collect(new FakeCluster().add([file('empty')])))).toEqual([{
      name: 'empty',
      cid: 'QmbFMke1KXqnYyBBWxB74N4c5SBnJMVAiMNRcGu6x1AwQH',
      size: 6
    }])
  })

  it('preserves non-UTF-8 names as kubo does, and reports them with replacement characters', async () => {
    const objects = await collect(new FakeCluster().add([folder('d'), file('d/Z\udcfcrich.txt', 'x\n')]))
    expect(objects.map(({ name, cid }) => [name, String(cid)])).toEqual([
      ['d/Z\ufffdrich.txt', 'QmUNXr47Bja3aHUMfhXX5mMWTFJKuoUGETcA48vHG7dhag'],
      ['d', 'QmXUF6kVFnxhjfZ4f1AYTv8Gf52r7G6Jh2FjpqgspSHhxe']
    ])
  })

  it('names unnamed files by their CID in the wrapper directory, as the Go implementation does', async () => {
    const objects = await collect(new FakeCluster().add([file('', 'x'), file('a', 'y')], { wrapWithDirectory: true }))
    expect(summarize(objects).at(-1)).toEqual({
      name: '',
      cid: 'QmRHyu5SnmWTwbkBZdiQ3rsNZpzuFBHiBqJFMyk1NEekXh',
      size: 153
    })
  })

  it.each(['a/../../b', '..', 'nul\0'])('rejects the path %j', async (path) => {
    await expect(collect(new FakeCluster().add([file(path, 'x')]))).rejects.toThrow(
      'must not contain ".." or a NUL character'
    )
  })

  it('rejects a path that is used as both a file and a folder', async () => {
    await expect(collect(new FakeCluster().add([file('d/a', 'x'), file('d/a/b', 'x')]))).rejects.toThrow(
      'a file and a folder'
    )
  })
})

it('accepts the same large chunk sizes as the Go implementation', async () => {
  const objects = await collect(new FakeCluster().add([file('a', '\0'.repeat(3_000_000))], { chunker: 'size-2000000' }))
  expect(summarize(objects)).toEqual([{
    name: 'a',
    cid: 'QmYy4DTRsYqGE3r9m2bPnc8UXRhwmhUsEs4XeQJswqSKmY',
    size: 3_000_133
  }])
})

it.each([
  ['size-0', 'greater than 0'],
  ['size-x', 'invalid syntax'],
  ['size-2096897', 'maximum chunk size'],
  ['rabin-1-2-3', 'greater than 16'],
  ['rabin-16-32', 'incorrect format']
])('rejects the chunker %s', async (chunker, text) => {
  await expect(collect(new FakeCluster().add([hello()], { chunker }))).rejects.toThrow(text)
})

it.each([
  ['a file in memory', 100, { wrapWithDirectory: true }],
  ['a small file', 100, {}],
  ['a large file', 3000, {}],
  ['a large file with another hash function', 3000, { hash: 'sha2-512' }]
])('hashes the raw leaves of %s once, and keeps them apart from the buffer of the caller', async (_, size, options) => {
  const whole = new Uint8Array(size).fill(1)
  const blocks: Block[] = []
  const adder = localAdder(alpha, async (added) => blocks.push(...await collect(added)))
  const entries = each<AddEntry>([{ kind: 'file', path: 'f', content: each([whole]), whole }])
  await collect(adder.add(entries, { pin: defaultPinOptions, cidVersion: 1, chunker: 'size-1000', ...options }))
  whole.fill(2)
  expect(blocks).not.toEqual([])
  for (const { cid, bytes, isVerified } of blocks) {
    expect([isVerified, await matchesCid(cid, bytes)]).toEqual([true, true])
  }
})
