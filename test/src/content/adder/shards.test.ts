/** Tests sharded adds: byte-for-byte parity with Go's shards, their pins, and cleanup after a failure. */
import { CarWriter } from '@ipld/car'
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { describe, expect, it } from 'vitest'
import type { AddEntry, AddOptions } from '../../../../src/content/adder/adder.ts'
import { linkNodes, maxLinks } from '../../../../src/content/adder/sinks/shard-dag.ts'
import type { PinOptions } from '../../../../src/model/pin/pin.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect } from '../../../contract/values.ts'
import { alpha, beta, bigFile, FakeCluster, file, folder, gamma, recorded, summarize } from './fake-cluster.ts'

const sharded = (pin: Partial<PinOptions> = {}): Partial<AddOptions> => ({
  shard: true,
  pin: { ...defaultPinOptions, shardSize: 800_000, name: 'sh', ...pin }
})
const big = async (): Promise<readonly AddEntry[]> => [file('big.bin', await bigFile())]
const cidOf = async (index: number): Promise<CID> =>
  CID.createV1(0x55, await sha256.digest(new TextEncoder().encode(String(index))))

describe('matches the sharded add of the Go implementation', () => {
  it('emits the same shards, cluster DAG and root in the same order', async () => {
    expect(summarize(await collect(new FakeCluster().add(await big(), sharded())))).toEqual(recorded('add sharded'))
  })

  it('creates the same pins', async () => {
    const cluster = new FakeCluster()
    await collect(cluster.add(await big(), sharded()))
    const actual = cluster.pins.map(({ name, cid, type, maxDepth, mode, shardSize, reference, allocations }) => ({
      name,
      cid: String(cid),
      type,
      max_depth: maxDepth,
      mode,
      shard_size: shardSize,
      reference: reference?.toString() ?? null,
      allocations
    }))
    const stored = recorded('allocations after shard').map((pin) => {
      const { name, cid, type, max_depth, mode, shard_size, reference } = pin as Record<string, unknown>
      return { name, cid, type, max_depth, mode, shard_size, reference }
    })
    // The recorded Go cluster pinned the shards on all peers. This test allocates them to two peers, so the expected
    // allocations are overridden.
    expect(actual).toEqual(
      ['sh-shard-0', 'sh-shard-1', 'sh-shard-2', 'sh-clusterDAG', 'sh'].map((wanted) => ({
        ...stored.find(({ name }) => name === wanted),
        allocations: wanted.includes('-shard-') ? [alpha, beta] : []
      }))
    )
  })
})

describe('shards', () => {
  it('allocates each shard separately', async () => {
    const cluster = new FakeCluster()
    const peers = [[alpha], [beta], [gamma]]
    let next = 0
    Object.defineProperty(cluster, 'allocations', { get: () => peers[next++] })
    const objects = await collect(cluster.add(await big(), sharded()))
    expect(objects.map(({ name, allocations }) => [name, allocations])).toEqual([
      ['shard-0', [alpha]],
      ['shard-1', [beta]],
      ['big.bin', [gamma]],
      ['shard-2', [gamma]],
      ['sh-clusterDAG', []]
    ])
    expect(cluster.pins.map(({ allocations }) => allocations)).toEqual([[alpha], [beta], [gamma], [], []])
    // Each peer stores its shard's blocks and shard node. This peer also stores the cluster DAG.
    expect(cluster.stores.get(beta.toString())?.blockCount).toBe(4)
    expect(cluster.stores.get(alpha.toString())?.blockCount).toBe(5)
  })

  it('links each block from exactly one shard', async () => {
    const cluster = new FakeCluster()
    await collect(
      cluster.add([file('a.bin', await bigFile()), file('b.bin', await bigFile())], {
        ...sharded(),
        wrapWithDirectory: true
      })
    )
    const links = cluster.received.filter(({ cid }) =>
      cid.code === dagCbor.code && cluster.pins.some((pin) => pin.type === 'shard-pin' && pin.cid.equals(cid))
    )
    const keys = [...new Map(links.map(({ cid, bytes }) => [String(cid), bytes])).values()].flatMap((bytes) =>
      Object.values(dagCbor.decode<Record<string, CID>>(bytes)).map(String)
    )
    expect(new Set(keys).size).toBe(keys.length)
    const data = new Set(cluster.received.filter(({ cid }) => cid.code !== dagCbor.code).map(({ cid }) => String(cid)))
    expect(new Set(keys)).toEqual(data)
  })

  it('sends shards only to this peer with `local`', async () => {
    const cluster = new FakeCluster()
    cluster.allocations = [beta, gamma]
    await collect(cluster.add(await big(), { ...sharded(), local: true }))
    expect([...cluster.stores.keys()]).toEqual([alpha.toString()])
    expect(cluster.pins[0]?.allocations).toEqual([beta, alpha])
  })

  it('defaults to a shard size of 100 MiB', async () => {
    const cluster = new FakeCluster()
    await collect(cluster.add(await big(), sharded({ shardSize: 0 })))
    expect(cluster.pins.map(({ name, shardSize }) => [name, shardSize])).toEqual([
      ['sh-shard-0', 2_097_756],
      ['sh-clusterDAG', 104_857_600],
      ['sh', 104_857_600]
    ])
  })

  it('rejects a shard size smaller than a block', async () => {
    const cluster = new FakeCluster()
    await expect(collect(cluster.add(await big(), sharded({ shardSize: 1000 })))).rejects.toThrow(
      "block doesn't fit in empty shard: shard size too small?"
    )
    expect(cluster.pins).toEqual([])
  })

  it('creates no shards for an empty add', async () => {
    const cluster = new FakeCluster()
    expect(await collect(cluster.add([], sharded()))).toEqual([])
    expect(cluster.pins).toEqual([])
  })

  it('pins the root of a sharded folder last', async () => {
    const cluster = new FakeCluster()
    const entries = [folder('d'), file('d/a.txt', 'aaa'), file('d/sub/b.txt', 'bbb')]
    const plain = await collect(new FakeCluster().add(entries))
    const objects = await collect(
      cluster.add([folder('d'), file('d/a.txt', 'aaa'), file('d/sub/b.txt', 'bbb')], sharded())
    )
    expect(summarize(objects).slice(0, 4)).toEqual(summarize(plain))
    expect(String(cluster.pins.at(-1)?.cid)).toBe(String(plain.at(-1)?.cid))
  })
})

describe('a failed sharded add', () => {
  it('unpins its shards if the root is already pinned with another pin type', async () => {
    const cluster = new FakeCluster()
    cluster.pinError = ({ type }) =>
      type === 'meta-pin' ? new Error('cannot repin CID with different tracking method') : undefined
    await expect(collect(cluster.add(await big(), sharded()))).rejects.toThrow('different tracking method')
    expect(cluster.pins).toEqual([])
  })

  it('keeps shards that were pinned before the add', async () => {
    const cluster = new FakeCluster()
    await collect(cluster.add(await big(), sharded()))
    cluster.pinError = ({ type }) => type === 'meta-pin' ? new Error('no') : undefined
    await expect(collect(cluster.add(await big(), sharded()))).rejects.toThrow('no')
    expect(new Set(cluster.pins.map(({ name }) => name))).toEqual(
      new Set(['sh-shard-0', 'sh-shard-1', 'sh-shard-2', 'sh-clusterDAG', 'sh'])
    )
  })

  it('rejects a CAR without blocks and pins nothing', async () => {
    const cluster = new FakeCluster()
    const { writer, out } = CarWriter.create([await cidOf(1)])
    const content = collect(out)
    await writer.close()
    await expect(
      collect(
        cluster.add([{ kind: 'file', path: 'x.car', content: each(await content) }], { ...sharded(), format: 'car' })
      )
    ).rejects.toThrow('a CAR without blocks cannot be sharded')
    expect(cluster.pins).toEqual([])
  })

  /** Starts an add that pins two shards and then waits for more input. */
  async function startAdd (cluster: FakeCluster): Promise<{ readonly fail: () => Promise<void> }> {
    const bytes = await bigFile()
    const gone = Promise.withResolvers<void>()
    const content = async function* (): AsyncGenerator<Uint8Array> {
      yield bytes
      await gone.promise
      throw new Error('the client has gone')
    }
    const adding = cluster.add([{ kind: 'file', path: 'big.bin', content: content() }], sharded())[
      Symbol.asyncIterator
    ]()
    for (const name of ['shard-0', 'shard-1']) expect((await adding.next()).value).toMatchObject({ name })
    return {
      fail: async () => {
        gone.resolve()
        await expect(adding.next()).rejects.toThrow('the client has gone')
      }
    }
  }
  const names = ({ pins }: FakeCluster): readonly string[] => pins.map(({ name }) => name)

  it('unpins its shards when the client disconnects', async () => {
    const cluster = new FakeCluster()
    const { fail } = await startAdd(cluster)
    await fail()
    expect(cluster.pins).toEqual([])
  })

  it('keeps a shard shared by two concurrent adds until both adds have failed', async () => {
    const cluster = new FakeCluster()
    const [first, second] = [await startAdd(cluster), await startAdd(cluster)]
    await second.fail()
    expect(names(cluster)).toEqual(['sh-shard-0', 'sh-shard-1'])
    await first.fail()
    expect(names(cluster)).toEqual([])
  })

  it('keeps a shard if another add operation that uses it has succeeded', async () => {
    const cluster = new FakeCluster()
    const { fail } = await startAdd(cluster)
    await collect(cluster.add(await big(), sharded()))
    await fail()
    expect(names(cluster)).toEqual(['sh-shard-0', 'sh-shard-1', 'sh-shard-2', 'sh-clusterDAG', 'sh'])
  })
})

describe('shard link nodes', () => {
  it('puts links in one node up to the limit, and in the same two-level tree as Go beyond it', async () => {
    const link = await cidOf(1)
    const many = (count: number): CID[] => Array.from({ length: count }, () => link)
    const keys = async (count: number): Promise<number[]> =>
      (await linkNodes(many(count))).map(({ bytes }) => Object.keys(dagCbor.decode<Record<string, CID>>(bytes)).length)
    expect(await keys(maxLinks)).toEqual([maxLinks])
    expect(await keys(maxLinks + 1)).toEqual([2, maxLinks, 1])
    expect(await keys(2 * maxLinks)).toEqual([3, maxLinks, maxLinks, 0])
  })
})
