import { describe, expect, it } from 'vitest'
import { newMeasures } from '../../../../src/base/observations/measures.ts'
import { diskInformer } from '../../../../src/cluster/informer/disk.ts'
import { informers } from '../../../../src/cluster/informer/index.ts'
import { pinQueueInformer } from '../../../../src/cluster/informer/pin-queue.ts'
import { tagsInformer } from '../../../../src/cluster/informer/tags.ts'
import type { RepoStat } from '../../../../src/model/blocks/connector.ts'
import { decodeMetric, encodeMetric } from '../../../../src/network/monitor/metric-codec.ts'
import { informerContract } from '../../../contract/informer.ts'
import { testMetric, testPeer } from '../../../contract/values.ts'

const disk = (repoSize: bigint, storageMax: bigint) => ({
  repoStat: async (): Promise<RepoStat> => ({ repoSize, storageMax })
})
const components = { connector: disk(40n, 100n), pinQueueSize: () => 3 }

for (const [name, factory] of Object.entries(informers)) informerContract(name, () => factory()(components))
informerContract('disk by repository size', () => informers.disk({ metricType: 'reposize' })(components))

describe('disk informer', () => {
  it('reports the free space', async () => {
    expect(await diskInformer({ connector: disk(40n, 100n) }).metrics()).toEqual([{
      name: 'freespace',
      value: '60',
      weight: 60n,
      partitionable: false,
      valid: true
    }])
  })

  it('reports an invalid metric when the store is full', async () => {
    for (const full of [100n, 130n]) {
      expect(await diskInformer({ connector: disk(full, 100n) }).metrics()).toEqual([{
        name: 'freespace',
        value: '0',
        weight: 0n,
        partitionable: false,
        valid: false
      }])
    }
  })

  it('caps the weight at the int64 maximum if IPFS has no storage limit', async () => {
    const [metric] = await diskInformer({ connector: disk(40n, 2n ** 64n - 1n) }).metrics()
    expect(decodeMetric(encodeMetric(testMetric('freespace', testPeer(1), metric)))).toMatchObject({
      value: String(2n ** 64n - 41n),
      weight: 2n ** 63n - 1n
    })
  })

  it('reports the repository size with a negative weight', async () => {
    expect(await diskInformer({ connector: disk(40n, 100n) }, { metricType: 'reposize' }).metrics()).toEqual([{
      name: 'reposize',
      value: '40',
      weight: -40n,
      partitionable: false,
      valid: true
    }])
  })

  it('reports no more free space than the storage budget has left, and an invalid metric if none is left', async () => {
    const metric = async (left: number, metricType: 'freespace' | 'reposize') => {
      const [metric] = await diskInformer({ connector: disk(40n, 100n), budgetLeft: () => left }, { metricType })
        .metrics()
      return [metric?.value, metric?.weight, metric?.valid]
    }
    expect(await metric(25, 'freespace')).toEqual(['25', 25n, true])
    expect(await metric(75, 'freespace')).toEqual(['60', 60n, true])
    expect(await metric(0, 'freespace')).toEqual(['0', 0n, false])
    expect(await metric(25, 'reposize')).toEqual(['40', -40n, true])
    expect(await metric(0, 'reposize')).toEqual(['40', -40n, false])
  })

  it('rejects if the IPFS request fails', async () => {
    const connector = {
      repoStat: async () => {
        throw new Error('no IPFS')
      }
    }
    await expect(diskInformer({ connector }).metrics()).rejects.toThrow('no IPFS')
  })

  it("records its latest weight in the peer's counters", async () => {
    const measures = newMeasures()
    let stat: () => Promise<RepoStat> = disk(40n, 100n).repoStat
    const components = { connector: { repoStat: async () => await stat() }, measures }
    await diskInformer(components).metrics()
    expect(measures.diskWeight).toBe(60)
    await diskInformer(components, { metricType: 'reposize' }).metrics()
    expect(measures.diskWeight).toBe(-40)
    stat = async () => {
      throw new Error('no IPFS')
    }
    await expect(diskInformer(components).metrics()).rejects.toThrow('no IPFS')
    expect(measures.diskWeight).toBe(0)
  })
})

describe('tags informer', () => {
  it('returns one partitionable metric per tag', async () => {
    expect(await tagsInformer({ tags: { group: 'eu', rack: '7' } }).metrics()).toEqual([
      { name: 'tag:group', value: 'eu', weight: 0n, partitionable: true, valid: true },
      { name: 'tag:rack', value: '7', weight: 0n, partitionable: true, valid: true }
    ])
  })

  it('returns no metrics if there are no tags', async () => {
    expect(await tagsInformer({ tags: {} }).metrics()).toEqual([])
  })
})

describe('pin queue informer', () => {
  const weights = async (
    queue: number,
    weightBucketSize: number
  ): Promise<ReadonlyArray<string | bigint | undefined>> => {
    const [metric] = await pinQueueInformer({ pinQueueSize: () => queue }, { weightBucketSize }).metrics()
    return [metric?.value, metric?.weight]
  }

  it('derives the weight from the queue length divided by the bucket size, rounded toward zero', async () => {
    expect(await weights(9, 10)).toEqual(['9', 0n])
    expect(await weights(25, 10)).toEqual(['25', -2n])
  })

  it('uses the exact queue length if the bucket size is 0', async () => {
    expect(await weights(25, 0)).toEqual(['25', -25n])
  })
})
