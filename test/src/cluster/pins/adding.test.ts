import type { CID } from 'multiformats/cid'
import { describe, expect, it, vi } from 'vitest'
import type { AddEntry, AddOptions } from '../../../../src/content/adder/adder.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { runningCluster, TestCluster } from '../test-cluster.ts'

const text = new TextEncoder()

async function* files (...names: readonly string[]): AsyncGenerator<AddEntry> {
  for (const name of names) {
    yield {
      kind: 'file',
      path: `folder/${name}`,
      content: (async function* () {
        for (let chunk = 0; chunk < 40; chunk++) yield text.encode(`${name} ${chunk} `.repeat(3000))
      })()
    }
  }
}

it('a light peer accepts an add before it has published its first ping', async () => {
  const { peer, connector } = new TestCluster().create({ lightPeer: { keepEverywhere: true } })
  connector.fail('id', new Error('not ready yet'))
  await peer.start()
  expect(peer.metrics('ping')).toEqual([])
  await collect(peer.add(files('a'), { pin: defaultPinOptions }))
  expect(peer.pinCount()).toBe(1)
})

it('a server sends its pings, and accepts an add, while a slow disk delays its check', async () => {
  const cluster = await runningCluster(1, { monitorPingInterval: 1000 })
  const { peer, connector } = cluster.at(0)
  Object.assign(connector, { checkStorage: async () => await cluster.clock.sleep(5000) })
  await cluster.clock.advance(3000)
  expect(peer.metrics('ping')).toHaveLength(1)
  await collect(peer.add(files('a'), { pin: defaultPinOptions }))
  expect(peer.pinCount()).toBe(1)
})

describe('adding content to a cluster', () => {
  it('waits only briefly for a peer that is known to be offline, but uses it if it has returned', async () => {
    const cluster = await runningCluster(2)
    const [a, b] = [cluster.at(0), cluster.at(1)]
    const add = async (name: string): Promise<unknown> =>
      await collect(a.peer.add(files(name), { pin: defaultPinOptions }))
    cluster.network.partition([b.id])
    await cluster.until(() => expect(a.peer.members?.()[1]?.state).toBe('silent'))
    const dials = vi.spyOn(a.transport, 'connect').mockImplementation(async (_, options) => {
      await cluster.clock.sleep(3_600_000, options)
      throw new Error('no response')
    })
    const onAdded = vi.fn<() => void>()
    void add('offline').then(onAdded)
    await cluster.until(() => expect(onAdded).toHaveBeenCalled())
    expect(a.peer.metrics('ping')).toHaveLength(2)

    dials.mockRestore()
    cluster.network.heal()
    const uploads = vi.spyOn(b.connector, 'blockPutStream')
    await add('returned')
    expect(uploads).toHaveBeenCalled()
  })

  it('avoids a peer that has just disconnected, unless the factors need it', async () => {
    const cluster = new TestCluster()
    const [a, , roomy] = [cluster.create(), cluster.create(), cluster.create({ storageMax: 10n ** 15n })]
    await cluster.start()
    const usesRoomy = async (name: string, replicationFactorMax = 2): Promise<boolean | undefined> => {
      const pin = { ...defaultPinOptions, replicationFactorMin: 2, replicationFactorMax }
      return (await collect(a.peer.add(files(name), { pin }))).at(-1)?.allocations.some((peer) => peer.equals(roomy.id))
    }
    expect(await usesRoomy('before')).toBe(true)
    cluster.network.partition([roomy.id])
    // The liveness check ends between these two adds.
    for (const time of [100, 5000]) {
      await cluster.clock.advance(time)
      expect([a.peer.metrics('freespace').length, await usesRoomy(`after ${time}`)]).toEqual([3, false])
    }
    expect(await usesRoomy('three copies', 3)).toBe(true)
    cluster.network.heal()
    await cluster.network.connectAll()
    expect(await usesRoomy('returned')).toBe(true)
  })

  it('sends blocks only to the allocated peers', async () => {
    const cluster = await runningCluster(3, { replicationFactorMin: 2, replicationFactorMax: 2 })
    const added = await collect(
      cluster.at(0).peer.add(files('a', 'b', 'c'), { pin: { ...defaultPinOptions, name: 'folder' } })
    )
    const root = added.at(-1)
    expect(root).toMatchObject({ name: 'folder' })
    if (root?.cid === undefined) throw new Error('no root')
    const pin = await cluster.at(1).peer.pinGet(root.cid).catch(async () =>
      await cluster.until(() => cluster.at(1).peer.pinGet(root.cid ?? testCid(0)))
    )
    expect(pin).toMatchObject({ name: 'folder', replicationFactorMin: 2, type: 'pin' })
    expect(pin.allocations.map(String)).toEqual(root.allocations.map(String))
    await cluster.until(async () => {
      const info = await cluster.at(2).peer.status(pin.cid)
      expect([...info.peerMap.values()].map(({ status }) => status).toSorted()).toEqual(['pinned', 'pinned', 'remote'])
    })
    for (const { id, connector } of cluster.members) {
      const holds = pin.allocations.some((peer) => peer.equals(id))
      expect(connector.blockCount > 4).toBe(holds)
    }
  })

  it.each([
    { name: 'factor -1', factors: {}, options: {}, waits: false },
    {
      name: 'default factors 2 to 3',
      factors: { replicationFactorMin: 2, replicationFactorMax: 3 },
      options: {},
      waits: false
    },
    {
      name: 'shards',
      factors: { replicationFactorMin: 2, replicationFactorMax: 3 },
      options: { shard: true },
      waits: false
    },
    {
      name: 'default factor 3',
      factors: { replicationFactorMin: 3, replicationFactorMax: 3 },
      options: {},
      waits: true
    },
    { name: 'no pin', factors: {}, options: { noPin: true }, waits: true }
  ])(
    'waits for a slow peer only if it is needed, and that peer gets all blocks: $name',
    async ({ factors, options, waits }) => {
      const cluster = new TestCluster()
      const [local, fast] = [cluster.create(factors), cluster.create()]
      const slow = new MemoryConnector({
        needsBlocks: true,
        fetch: async (cid) => await local.connector.blockGetLocal(cid)
      })
      cluster.create({ components: { connector: slow } })
      await cluster.start()
      let streamed = 0
      slow.before('blockPut', async (_, abort) => {
        await cluster.clock.sleep(20_000, abort)
        streamed++
      })
      let isDone = false
      const adding = collect(local.peer.add(files('a'), { pin: defaultPinOptions, ...options })).finally(() =>
        isDone = true
      )
      await cluster.until(() => expect(isDone).toBe(true), 600_000)
      await adding
      expect(streamed === local.connector.blockCount).toBe(waits)
      await cluster.until(() => expect(slow.blockCount).toBeGreaterThanOrEqual(fast.connector.blockCount))
    }
  )

  it('lets every peer read added content', async () => {
    const cluster = new TestCluster()
    const contents: AsyncIterable<Uint8Array>[] = []
    const fetch = async (cid: CID): Promise<Uint8Array | undefined> => {
      for (const { connector } of cluster.members) {
        const bytes = await connector.blockGetLocal(cid)
        if (bytes !== undefined) return bytes
      }
      return undefined
    }
    for (let number = 0; number < 3; number++) {
      cluster.create({ replicationFactorMin: 1, replicationFactorMax: 1, fetch })
    }
    await cluster.start()
    const added = await collect(cluster.at(0).peer.add(files('a', 'b'), { pin: defaultPinOptions }))
    const root = added.at(-1)?.cid ?? testCid(0)
    for (const { peer } of cluster.members) {
      const folder = await peer.content(`/ipfs/${root.toString()}`)
      if (folder.kind !== 'directory') throw new Error('no folder')
      expect((await collect(folder.entries())).map(({ name, kind }) => `${name} ${kind}`)).toEqual(['a file', 'b file'])
      const file = await peer.content(`/ipfs/${root.toString()}/b`)
      if (file.kind !== 'file') throw new Error('no file')
      contents.push(file.content({ offset: 0n, length: 8n }))
      await expect(peer.content(`/ipfs/${testCid(4).toString()}`)).rejects.toThrow()
    }
    for (const content of contents) {
      expect(new TextDecoder().decode(Uint8Array.from((await collect(content)).flatMap((chunk) => [...chunk])))).toBe(
        'b 0 b 0 '
      )
    }
  })

  it('leaves the allocations empty for content pinned everywhere', async () => {
    const cluster = await runningCluster(2)
    const added = await collect(cluster.at(0).peer.add(files('a'), { pin: defaultPinOptions }))
    const cid = added.at(-1)?.cid ?? testCid(0)
    expect((await cluster.at(0).peer.pinGet(cid)).allocations).toEqual([])
    expect(cluster.at(0).connector.blockCount).toBe(cluster.at(1).connector.blockCount)
  })

  it('allocates each shard separately, and unpins the shards with the root', async () => {
    const cluster = await runningCluster(3, { replicationFactorMin: 1, replicationFactorMax: 1 })
    const { peer } = cluster.at(0)
    const shardSize = 600_000
    const added = await collect(
      peer.add(files('a', 'b', 'c', 'd', 'e'), { shard: true, pin: { ...defaultPinOptions, name: 'sh', shardSize } })
    )
    const root = added.find(({ name }) => name === 'folder')?.cid ?? testCid(0)
    const shards = added.filter(({ name }) => name.startsWith('shard-'))
    expect(shards.length).toBeGreaterThan(2)
    await cluster.until(async () => {
      expect((await collect(cluster.at(2).peer.pins())).length).toBe(shards.length + 2)
    })
    for (const { peer: each } of cluster.members) {
      expect([...(await each.status(root)).peerMap.values()].map(({ status }) => status)).toEqual([
        'sharded',
        'sharded',
        'sharded'
      ])
      expect([...(await each.recover(root)).peerMap.values()].map(({ status }) => status)).toEqual([
        'sharded',
        'sharded',
        'sharded'
      ])
      for (const { cid = testCid(0) } of shards) {
        await cluster.until(async () => {
          expect([...(await each.status(cid)).peerMap.values()].map(({ status }) => status).toSorted()).toEqual([
            'pinned',
            'remote',
            'remote'
          ])
        })
      }
    }
    // Add the content again with different shards. The old shards must not be orphaned.
    const again = await collect(
      peer.add(files('a', 'b', 'c', 'd', 'e'), {
        shard: true,
        pin: { ...defaultPinOptions, name: 'again', shardSize: 2 * shardSize }
      })
    )
    const now = again.filter(({ name }) => name.startsWith('shard-') || name === 'again-clusterDAG').map(({ cid }) =>
      String(cid)
    )
    expect(new Set((await collect(peer.pins())).map(({ cid }) => String(cid)))).toEqual(
      new Set([...now, root.toString()])
    )
    await peer.unpin(root)
    for (const { peer: each } of cluster.members) {
      await cluster.until(async () => {
        expect(await collect(each.pins())).toEqual([])
      })
    }
  })

  it('unpins the shards of an aborted add, unless another peer has since added the same content', async () => {
    const cluster = await runningCluster(2, { replicationFactorMin: 1, replicationFactorMax: 1 })
    const [one, other] = [cluster.at(0).peer, cluster.at(1).peer]
    const options: AddOptions = { shard: true, pin: { ...defaultPinOptions, shardSize: 600_000 } }
    const giveUpAfter = async (work: () => Promise<unknown>): Promise<void> => {
      const gone = Promise.withResolvers<void>()
      const entries = async function* (): AsyncGenerator<AddEntry> {
        yield* files('a', 'b', 'c')
        await gone.promise
        throw new Error('the client has gone')
      }
      const adding = collect(one.add(entries(), options))
      adding.catch(() => {})
      await cluster.until(() => {
        expect(other.pinCount()).toBeGreaterThan(0)
      })
      await work()
      gone.resolve()
      await expect(adding).rejects.toThrow('the client has gone')
      await cluster.clock.advance(5_000)
    }
    await giveUpAfter(async () => {})
    expect([one.pinCount(), other.pinCount()]).toEqual([0, 0])
    let pinned = 0
    await giveUpAfter(async () => {
      await cluster.clock.advance(1_000)
      await collect(other.add(files('a', 'b', 'c'), options))
      pinned = other.pinCount()
      await cluster.clock.advance(5_000)
    })
    expect(pinned).toBeGreaterThan(3)
    expect([one.pinCount(), other.pinCount()]).toEqual([pinned, pinned])
  })

  it('keeps the shards that a running add has pinned again when their earlier root is unpinned', async () => {
    const cluster = await runningCluster(1)
    const { peer } = cluster.at(0)
    const options: AddOptions = { shard: true, pin: { ...defaultPinOptions, shardSize: 600_000 } }
    const cids = async (): Promise<readonly string[]> => (await collect(peer.pins())).map(({ cid }) => String(cid))
    await collect(peer.add(files('a', 'b'), options))
    const root = (await collect(peer.pins())).find(({ type }) => type === 'meta-pin') ?? expect.unreachable()
    const before = await cids()
    await cluster.clock.advance(5_000)

    const unpinned = Promise.withResolvers<void>()
    const entries = async function* (): AsyncGenerator<AddEntry> {
      yield* files('a', 'b')
      await unpinned.promise
    }
    const adding = collect(peer.add(entries(), options))
    await cluster.until(async () => {
      expect((await collect(peer.pins())).some(({ timestamp = 0 }) => timestamp > (root.timestamp ?? 0))).toBe(true)
    })
    await peer.unpin(root.cid).finally(unpinned.resolve)
    await adding
    expect(await cids()).toEqual(before)
  })

  it('succeeds if enough peers store the content, and names the failed peers if too few do', async () => {
    const add = async (
      cluster: TestCluster,
      options: Partial<AddOptions> = {}
    ): Promise<{ readonly cid: CID, readonly error: unknown }> => {
      let cid = testCid(0)
      try {
        for await (const added of cluster.at(0).peer.add(files('a', 'b'), { pin: defaultPinOptions, ...options })) {
          cid = added.name === 'folder' ? added.cid ?? cid : cid
        }
        return { cid, error: undefined }
      } catch (error) {
        return { cid, error }
      }
    }
    const cases = [
      // Content that is pinned on all peers has no minimum replication factor, but the add still requires two copies.
      { members: 3, replicationFactorMin: -1, replicationFactorMax: -1, copies: undefined },
      { members: 2, replicationFactorMin: -1, replicationFactorMax: -1, copies: '1 of at least 2' },
      { members: 3, replicationFactorMin: 2, replicationFactorMax: 3, copies: undefined },
      { members: 3, replicationFactorMin: 3, replicationFactorMax: 3, copies: '2 of at least 3' }
    ]
    for (const { members, copies, ...factors } of cases) {
      const cluster = await runningCluster(members, factors)
      const { id, connector } = cluster.at(1)
      connector.fail('blockPut', new Error('no room left'))
      for (const options of [{}, { shard: true }]) {
        const { cid, error } = await add(cluster, options)
        await expect(cluster.at(0).peer.pinGet(cid)).resolves.toBeDefined()
        if (copies === undefined) expect(error).toBeUndefined()
        else {
          expect(error).toMatchObject({
            name: 'FewerCopiesError',
            message: expect.stringContaining(
              `stored on ${copies} peers. Missing on peer-2 (${id.toString()}): no room left`
            ) as unknown
          })
        }
        expect((await add(cluster, { ...options, local: true, pin: { ...defaultPinOptions, name: 'local' } })).error)
          .toBeUndefined()
        await cluster.at(0).peer.unpin(cid)
      }
    }
  })

  it('succeeds while the other peers are offline, and they receive the pin when they return', async () => {
    const cluster = await runningCluster(2)
    cluster.network.partition([cluster.at(0).id])
    const added = await collect(cluster.at(0).peer.add(files('a'), { pin: defaultPinOptions }))
    const cid = added.at(-1)?.cid ?? testCid(0)
    cluster.network.heal()
    await cluster.until(async () => {
      expect((await cluster.at(0).peer.status(cid)).peerMap.size).toBe(2)
    })
  })

  it("fails if no peer can store the content, and lists each peer's error", async () => {
    const cluster = await runningCluster(2)
    for (const { connector } of cluster.members) {
      connector.fail(
        'blockPut',
        new AggregateError([
          new Error('connect ECONNREFUSED ::1:5001'),
          new Error('connect ECONNREFUSED 127.0.0.1:5001')
        ])
      )
    }
    const reason = 'connect ECONNREFUSED ::1:5001; connect ECONNREFUSED 127.0.0.1:5001'
    await expect(collect(cluster.at(0).peer.add(files('c'), { pin: defaultPinOptions }))).rejects.toThrow(
      `failed to put block on all destinations: ${cluster.at(0).id}: ${reason}; ${cluster.at(1).id}: ${reason}`
    )
  })

  it('fails with a "not ready" error if the local IPFS node has not responded yet', async () => {
    const cluster = new TestCluster()
    const { id, peer, connector } = cluster.create()
    connector.fail('id', new Error('no IPFS'))
    await peer.start()
    await cluster.until(() => {
      if (peer.lacking().includes('consensus')) throw new Error('not yet')
    })
    await expect(collect(peer.add(files('a'), { pin: defaultPinOptions }))).rejects.toThrow(
      `failed to put block on all destinations: ${id}: not ready, because its IPFS node has not responded`
    )
  })
})
