import { peerIdFromString } from '@libp2p/peer-id'
import type { CID } from 'multiformats/cid'
import { describe, expect, it, vi } from 'vitest'
import { Channel } from '../../../../../src/base/async/bounded-queue.ts'
import { silentLogger } from '../../../../../src/base/component.ts'
import { newMeasures } from '../../../../../src/base/observations/measures.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { MemoryBlockStorage } from '../../../../../src/content/ipfs/embedded/block-storage.ts'
import type { HeliaComponents, HeliaOptions } from '../../../../../src/content/ipfs/embedded/helia.ts'
import { HeliaConnector } from '../../../../../src/content/ipfs/embedded/helia.ts'
import type { ContentNetwork, MemberBlocks } from '../../../../../src/model/blocks/block-sources.ts'
import type { Block } from '../../../../../src/model/blocks/connector.ts'
import { BlockNotFoundError, StorageFullError } from '../../../../../src/model/blocks/errors.ts'
import { pinWith } from '../../../../../src/model/pin/pin.ts'
import {
  each,
  ipfsConnectorContract,
  nodeBlock,
  putAll,
  rawBlock,
  sampleDag
} from '../../../../contract/ipfs-connector.ts'
import { measuredConnectorContract } from '../../../../contract/measured-connector.ts'
import { collect, ManualClock, settle } from '../../../../contract/values.ts'
import { sleep, untilAborted } from '../../../../contract/waiting.ts'
import { silentNetwork as anonymousNetwork } from '../../../../doubles/silent-network.ts'

const id = peerIdFromString('12D3KooWFykm5gndKjXgNgAF2shsNfKvoDhEunPQF2XeWSkQrX4H')

const silentNetwork: ContentNetwork = { ...anonymousNetwork, id: async () => ({ id, addresses: [], error: '' }) }

const helia = (
  { options, ...components }: Partial<HeliaComponents> & { options?: HeliaOptions } = {}
): HeliaConnector =>
  new HeliaConnector({
    storage: new MemoryBlockStorage(),
    store: new MemoryStore(),
    network: silentNetwork,
    logger: silentLogger,
    ...components
  }, options)

const membersWith = (blocks: readonly Block[], requested: string[] = []): MemberBlocks => {
  const held = new Map(blocks.map(({ cid, bytes }) => [cid.toString(), bytes]))
  return {
    fetchNow: async (cid) => {
      requested.push(cid.toString())
      return held.get(cid.toString())
    },
    fetch: async (cid, options) => held.get(cid.toString()) ?? await untilAborted(options)
  }
}

ipfsConnectorContract('helia, blocks in memory', async () => {
  const connector = helia({ options: { pinTimeout: 200 } })
  return { connector, close: () => connector.stop() }
})

measuredConnectorContract('helia', async () => {
  const measures = newMeasures()
  const connector = helia({ measures, options: { pinTimeout: 200 } })
  return { connector, measures, close: () => connector.stop() }
})

it('pins content from cluster peers, requesting each block once', async () => {
  const { root, blocks } = await sampleDag('with members')
  const requested: string[] = []
  const ipfs = helia({ members: membersWith(blocks, requested) })
  const progress: Array<[number, number | undefined]> = []
  await ipfs.pin(pinWith(root.cid), {
    onProgress: (count, bytes) => {
      progress.push([count, bytes])
    }
  })
  expect(progress.map(([count]) => count)).toEqual([1, 2, 3, 4, 5, 6, 7, 8])
  expect(progress.at(-1)?.[1]).toBe(blocks.reduce((sum, { bytes }) => sum + bytes.length, 0))
  expect(requested).toHaveLength(8)
  for (const { cid, bytes } of blocks) expect(await ipfs.blockGetLocal(cid)).toEqual(bytes)
})

it('fetches blocks one at a time if a `pace` callback is given, and calls it only for remote blocks', async () => {
  const { root, blocks } = await sampleDag('at leisure')
  let [inFlight, maxInFlight, paced] = [0, 0, 0]
  const members = membersWith(blocks)
  const slow: MemberBlocks = {
    ...members,
    fetchNow: async (...args) => {
      maxInFlight = Math.max(maxInFlight, ++inFlight)
      await sleep(1)
      inFlight--
      return await members.fetchNow(...args)
    }
  }
  const ipfs = helia({ members: slow })
  const pace = async (): Promise<void> => {
    paced++
  }
  await ipfs.pin(pinWith(root.cid), { pace })
  expect([paced, maxInFlight]).toEqual([8, 1])
  await ipfs.unpin(root.cid)
  await ipfs.pin(pinWith(root.cid), {
    pace: async () => {
      throw new Error('not called')
    }
  })
  await expect(
    helia({ members }).pin(pinWith(root.cid), {
      pace: async () => {
        throw new StorageFullError(2n, 1n)
      }
    })
  ).rejects.toThrow(StorageFullError)
})

it('falls back to the IPFS network if no cluster peer has a block', async () => {
  const { root, blocks } = await sampleDag('network')
  const rest = blocks.slice(0, 2)
  const network: ContentNetwork = {
    ...silentNetwork,
    fetch: async (cid, { signal }) =>
      rest.find((block) => block.cid.equals(cid))?.bytes ?? await untilAborted({ signal })
  }
  const ipfs = helia({ network, members: membersWith(blocks.slice(2)) })
  await ipfs.pin(pinWith(root.cid))
  expect(await ipfs.pinStatus(pinWith(root.cid))).toBe('recursive')
})

it('times out a pin only when blocks stop arriving', async () => {
  const { root, blocks } = await sampleDag('slowly')
  const slow: MemberBlocks = {
    fetchNow: async () => undefined,
    fetch: async (cid, options) => {
      vi.advanceTimersByTime(399)
      return blocks.find((block) => block.cid.equals(cid))?.bytes ?? await untilAborted(options)
    }
  }
  const ipfs = helia({ members: slow, options: { pinTimeout: 400, concurrency: 1 } })
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  await ipfs.pin(pinWith(root.cid)).finally(() => vi.useRealTimers())
  const without = helia({ members: membersWith(blocks.slice(1)), options: { pinTimeout: 50 } })
  await expect(without.pin(pinWith(root.cid))).rejects.toThrow(
    `context canceled: pinning ${root.cid} made no progress for 0.05 s`
  )
  await expect(without.pin({ ...pinWith(root.cid), external: true })).rejects.toThrow('; no provider delivered')
})

it('follows links only to the depth of the pin', async () => {
  const { root, blocks } = await sampleDag('depth')
  const requested: string[] = []
  const ipfs = helia({ members: membersWith(blocks, requested) })
  await ipfs.pin({ ...pinWith(root.cid), maxDepth: 1 })
  expect(requested).toHaveLength(3)
  expect(await ipfs.pinStatus({ ...pinWith(root.cid), maxDepth: 1 })).toBe('recursive')
  expect(await collect(ipfs.repoGc())).toEqual([])
})

it('revisits a node when a depth-limited pin reaches it again by a shorter path', async () => {
  const leaf = await rawBlock('below')
  const shared = await nodeBlock([leaf])
  const long = await nodeBlock([await nodeBlock([shared, await rawBlock('other')]), shared])
  const middle = await nodeBlock([shared, await rawBlock('other')])
  const ipfs = helia({ members: membersWith([leaf, shared, long, middle, await rawBlock('other')]) })
  await ipfs.pin({ ...pinWith(long.cid), maxDepth: 2 })
  expect(await ipfs.blockGetLocal(leaf.cid)).toEqual(leaf.bytes)
})

it('rejects a pin that would exceed StorageMax, and accepts it after garbage collection', async () => {
  const first = await rawBlock('a'.repeat(600))
  const second = await rawBlock('b'.repeat(600))
  const ipfs = helia({ storage: new MemoryBlockStorage(1000n), members: membersWith([first, second]) })
  await ipfs.pin(pinWith(first.cid))
  await expect(ipfs.pin(pinWith(second.cid))).rejects.toThrow(
    'the IPFS store is full: 600 of 1000 bytes used'
  )
  expect(await ipfs.blockGet(second.cid)).toEqual(second.bytes)
  await ipfs.unpin(first.cid)
  await collect(ipfs.repoGc())
  await ipfs.pin(pinWith(second.cid))
  expect(await ipfs.repoStat()).toEqual({ repoSize: 600n, storageMax: 1000n })
})

it('reports a full store if a block fetched from the IPFS network does not fit', async () => {
  const block = await rawBlock('c'.repeat(600))
  const storage = new MemoryBlockStorage(500n)
  const network: ContentNetwork = { ...silentNetwork, fetch: async () => block.bytes }
  await expect(
    helia({ storage, network, members: membersWith([]), options: { pinTimeout: 60_000 } }).pin(pinWith(block.cid))
  ).rejects.toThrow('of 500 bytes used')
})

it('rejects a block that does not match its CID', async () => {
  const { cid } = await rawBlock('right')
  await expect(putAll(helia(), [{ cid, bytes: new TextEncoder().encode('wrong') }])).rejects.toThrow(
    'does not match CID'
  )
})

it('does not garbage collect the blocks of a pin in progress', async () => {
  const { root, blocks } = await sampleDag('in progress')
  const gate = Promise.withResolvers<void>()
  const last = blocks[0]
  const members: MemberBlocks = {
    fetchNow: async (cid) => {
      if (last?.cid.equals(cid) === true) await gate.promise
      return blocks.find((block) => block.cid.equals(cid))?.bytes
    },
    fetch: async (_cid, options) => await untilAborted(options)
  }
  const ipfs = helia({ members, options: { pinTimeout: 60_000 } })
  const seven = Promise.withResolvers<void>()
  const pinning = ipfs.pin(pinWith(root.cid), {
    onProgress: (count) => {
      if (count === 7) seven.resolve()
    }
  })
  await seven.promise
  expect(await collect(ipfs.repoGc())).toEqual([])
  gate.resolve()
  await pinning
  for (const { cid, bytes } of blocks) expect(await ipfs.blockGetLocal(cid)).toEqual(bytes)
})

it('throws BlockNotFoundError after the request timeout', async () => {
  const { cid } = await rawBlock('nowhere')
  const error = await helia({ options: { requestTimeout: 20 } }).blockGet(cid).catch((reason: unknown) => reason)
  expect(error).toBeInstanceOf(BlockNotFoundError)
})

it('lists its pins after a restart on the same store', async () => {
  const store = new MemoryStore()
  store.close = async () => {}
  const storage = new MemoryBlockStorage()
  const { root, blocks } = await sampleDag('restart')
  const open = (): HeliaConnector => helia({ storage, store })
  const before = open()
  await putAll(before, blocks)
  await before.pin(pinWith(root.cid))
  await before.stop()
  const pins = await collect(open().pins())
  expect(pins.map(({ cid, status }: { readonly cid: CID, readonly status: string }) => [cid.toString(), status]))
    .toEqual([[root.cid.toString(), 'recursive']])
})

it('garbage collection with `keepRecent` keeps new blocks until their grace period ends', async () => {
  const clock = new ManualClock()
  const ipfs = helia({ clock })
  const { blocks } = await sampleDag('just put')
  await putAll(ipfs, blocks)
  expect(await collect(ipfs.repoGc({ keepRecent: true }))).toEqual([])
  await clock.advance(60_000)
  await settle(2)
  expect((await collect(ipfs.repoGc({ keepRecent: true }))).length).toBe(blocks.length)
  await putAll(ipfs, blocks)
  expect((await collect(ipfs.repoGc())).length).toBe(blocks.length)
  await ipfs.stop()
})

it('does not garbage collect a complete DAG that is waiting to be pinned, regardless of its age', async () => {
  const clock = new ManualClock()
  const ipfs = helia({ clock })
  const { root, blocks } = await sampleDag('added')
  const { blocks: others } = await sampleDag('others')
  await putAll(ipfs, [...blocks, ...others])
  await clock.advance(60_000)
  const partly = await sampleDag('partly')
  await putAll(ipfs, partly.blocks.slice(1))
  await clock.advance(60_000)
  const waiting = [(await rawBlock('not here')).cid, root.cid, partly.root.cid]
  ipfs.awaits(() => waiting)
  const removed = await collect(ipfs.repoGc())
  const hash = (cid: CID | undefined): string | undefined => cid?.multihash.bytes.join(' ')
  expect(new Set(removed.map(({ key }) => hash(key)))).toEqual(
    new Set([...others, ...partly.blocks.slice(1)].map(({ cid }) => hash(cid)))
  )
  waiting.length = 0
  expect((await collect(ipfs.repoGc({ keepRecent: true }))).length).toBe(blocks.length)
  await ipfs.stop()
})

it('does not garbage collect the blocks of an upload in progress', async () => {
  const { root, blocks } = await sampleDag('coming')
  const ipfs = helia()
  const upload = new Channel<Block>(100)
  const putting = ipfs.blockPutStream(upload)
  for (const block of blocks) {
    await upload.push(block)
    await putting.next()
  }
  expect(await collect(ipfs.repoGc())).toEqual([])
  upload.end()
  expect((await putting.next()).done).toBe(true)
  await ipfs.pin(pinWith(root.cid))
})

it('keeps an upload that awaits its pin if the same content is also uploaded without a pin', async () => {
  const { root, blocks } = await sampleDag('uploaded twice')
  const ipfs = helia()
  for (let upload = 0; upload < 2; upload++) await collect(ipfs.blockPutStream(each(blocks), { caller: id }))
  ipfs.expectNoPin(root.cid)
  expect(await collect(ipfs.repoGc())).toEqual([])
  ipfs.expectNoPin(root.cid)
  expect(await collect(ipfs.repoGc())).toHaveLength(8)
})

it('evicts unpinned blocks when the store is full', async () => {
  const storage = new MemoryBlockStorage(1000n)
  const ipfs = helia({ storage })
  const [kept, tooBig, small] = [
    await rawBlock('k'.repeat(300)),
    await Promise.all([1, 2, 3].map((number) => rawBlock(String(number).repeat(300)))),
    await rawBlock('s'.repeat(500))
  ]
  await putAll(ipfs, [kept])
  await ipfs.pin(pinWith(kept.cid))
  await expect(putAll(ipfs, tooBig)).rejects.toMatchObject({ name: 'StorageFullError' })
  await vi.waitFor(async () => {
    expect(await storage.size()).toBe(300n)
  })
  await putAll(ipfs, [small])
  expect(await storage.size()).toBe(800n)
})

it('`mayHold` reports whether a CID may be pinned, including after a restart', async () => {
  const [{ root, blocks }, other] = [await sampleDag('held'), await rawBlock('elsewhere')]
  const store = new MemoryStore()
  const storage = new MemoryBlockStorage()
  const open = (): HeliaConnector => helia({ storage, store })
  const first = open()
  await putAll(first, blocks)
  // Before `start` loads the pin records, `mayHold` returns true for every CID.
  expect(first.mayHold(other.cid)).toBe(true)
  await first.start()
  await first.pin(pinWith(root.cid))
  expect([first.mayHold(root.cid), first.mayHold(other.cid)]).toEqual([true, false])
  const second = open()
  await second.start()
  expect([second.mayHold(root.cid), second.mayHold(other.cid)]).toEqual([true, false])
  await second.unpin(root.cid)
  expect(await second.pinStatus(pinWith(root.cid))).toBe('unpinned')
  const third = open()
  await third.start()
  expect(third.mayHold(root.cid)).toBe(false)
})

describe('a pin after an upload', () => {
  async function upload () {
    const [storage, clock] = [new MemoryBlockStorage(), new ManualClock()]
    const leaf = await rawBlock('leaf'.repeat(5000))
    const root = await nodeBlock([leaf])
    const requested: string[] = []
    const ipfs = helia({ storage, clock, members: membersWith([leaf], requested) })
    await putAll(ipfs, [leaf, root])
    const get = vi.spyOn(storage, 'get')
    return { storage, clock, ipfs, leaf, root, requested, read: () => get.mock.calls.map(([cid]) => cid) }
  }

  it('counts the leaves without reading them again', async () => {
    const { ipfs, leaf, root, read } = await upload()
    const onProgress = vi.fn<(blocks: number, bytes?: number) => void>()
    await ipfs.pin(pinWith(root.cid), { onProgress })
    expect(read()).toEqual([root.cid])
    expect(onProgress).toHaveBeenLastCalledWith(2, root.bytes.length + leaf.bytes.length)
  })

  it('fetches a leaf that was deleted in the meantime', async () => {
    const { storage, ipfs, leaf, root, requested } = await upload()
    await storage.delete(leaf.cid)
    await ipfs.pin(pinWith(root.cid))
    expect(requested).toEqual([String(leaf.cid)])
  })

  it('verifies the leaves of an upload that is no longer recent', async () => {
    const { clock, ipfs, leaf, root, read } = await upload()
    await clock.advance(600_000)
    await ipfs.pin(pinWith(root.cid))
    expect(read()).toEqual([root.cid, leaf.cid])
  })
})

it('writes the next blocks of an upload while earlier ones are synced, and reports them only afterwards', async () => {
  const synced = Promise.withResolvers<void>()
  const sync = vi.fn<() => Promise<void>>(async () => await synced.promise)
  const storage = Object.assign(new MemoryBlockStorage(), { sync })
  const [first, second] = [await rawBlock('first'), await rawBlock('second')]
  const blocks = new Channel<Block>(2)
  const reported: CID[] = []
  const uploading = (async () => {
    for await (const cid of helia({ storage }).blockPutStream(blocks)) reported.push(cid)
  })()
  await blocks.push(first)
  await vi.waitFor(() => expect(sync).toHaveBeenCalledOnce())
  await blocks.push(second)
  await expect.poll(async () => await storage.has(second.cid)).toBe(true)
  expect(reported).toEqual([])
  synced.resolve()
  blocks.end()
  await uploading
  expect(reported).toEqual([first.cid, second.cid])
  expect(sync).toHaveBeenCalledTimes(2)
})
