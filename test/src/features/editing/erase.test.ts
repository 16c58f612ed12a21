import { expect, it, vi } from 'vitest'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { file } from '../../content/adder/fake-cluster.ts'
import { EditingCluster } from './editing-cluster.ts'

it('names the peers that cannot erase content, or that refuse to', async () => {
  const cluster = await EditingCluster.of(
    {},
    { peername: 'old', components: { pinEditor: undefined } },
    { peername: 'wary', crdt: { trustedPeers: [] } },
    { peername: 'browser', lightPeer: { keepEverywhere: true }, allowLightPeers: true }
  )
  const [result] = await cluster.run(collect(cluster.at(0).peer.pinErase?.([testCid(1)]) ?? each([])))
  expect([result?.outcome, result?.remaining.map(({ name, reason }) => `${name} ${reason}`).toSorted()])
    .toEqual(['incomplete', ['browser tab', 'old unsupported', 'wary untrusted']])
})

it('does not erase a shard that another file still uses, and reports it as shared', async () => {
  const cluster = await EditingCluster.of({})
  const peer = cluster.at(0).peer as ClusterPeer
  const pinned = async (): Promise<readonly string[]> => (await collect(peer.pins())).map(({ cid }) => String(cid))
  /** Adds a file whose first shard does not depend on `end`. */
  const add = async (end: string): Promise<void> => {
    const content = ['a', 'b', 'c', end].map((chunk) => chunk.padEnd(1000)).join('')
    const pin = { ...defaultPinOptions, shardSize: 2500 }
    await collect(peer.add(each([file('file', content)]), { chunker: 'size-1000', shard: true, pin }))
  }
  await add('secret')
  const root = (await collect(peer.pins())).find(({ type }) => type === 'meta-pin') ?? expect.unreachable()
  const parts = await pinned()
  await add('other')
  await peer.unpin(root.cid)
  const remaining = await pinned()
  expect(parts.filter((cid) => remaining.includes(cid))).toHaveLength(1)

  const { connector } = peer.context
  const erased: string[] = []
  vi.spyOn(connector, 'properties', 'get').mockReturnValue({ ...connector.properties, canErase: true })
  vi.spyOn(connector, 'erase').mockImplementation(async (roots) => {
    erased.push(...roots.map(({ cid }) => String(cid)))
    return roots.map(() => ({ deleted: 1, shared: 0, isStored: false }))
  })
  const results = await cluster.run(collect(peer.pinErase?.([root.cid]) ?? each([])))
  expect(new Set(erased)).toEqual(new Set(parts.filter((cid) => !remaining.includes(cid))))
  expect(results).toMatchObject([{ outcome: 'incomplete', remaining: [{ reason: 'shared' }] }])
})
