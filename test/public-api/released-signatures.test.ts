/** Tests that programs written against the API signatures of 0.1.0 and 0.2.0 still compile and work. */
import { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import type { AddEntry, PeerComponents, Pin, RepoGc } from '../../src/index.ts'
import { createAdder, defaultPinOptions } from '../../src/index.ts'
import { collect } from '../contract/values.ts'
import { runningCluster } from '../src/cluster/test-cluster.ts'
import { file } from '../src/content/adder/fake-cluster.ts'

type PeerAdderComponents = Parameters<PeerComponents['adder']>[0]

/** Aborts a sharded add after some shards were pinned. Returns the pin count before and after the abort. */
async function abortShardedAdd (adder: PeerComponents['adder']): Promise<{ before: number, after: number }> {
  const { peer } = (await runningCluster(1, { components: { adder } })).at(0)
  const shardPinned = Promise.withResolvers<void>()
  let before = 0
  async function* entries (): AsyncGenerator<AddEntry> {
    for (const name of 'abcdefghijklmnop') yield file(`folder/${name}`, name.repeat(250_000))
    await shardPinned.promise
    before = peer.pinCount()
    throw new Error('the upload was cut off')
  }
  await expect(collect(peer.add(entries(), {
    shard: true,
    pin: { ...defaultPinOptions, shardSize: 600_000 },
    onAdded: ({ name }) => {
      if (name === 'shard-1') shardPinned.resolve()
      return undefined
    }
  }))).rejects.toThrow('the upload was cut off')
  return { before, after: peer.pinCount() }
}

describe('unpinPart removes the shards of an aborted add', () => {
  it.each<[string, PeerComponents['adder']]>([
    [
      '0.1.0: a custom pin that does not call onCommitted',
      (parts) =>
        createAdder({ ...parts, pin: async (pin, options) => await parts.pin(pin, { signal: options?.signal }) })
    ],
    ['0.1.0: a custom unpinPart that takes and passes a CID', (parts) =>
      createAdder({
        ...parts,
        pin: async (pin) => await parts.pin(pin),
        unpinPart: async (cid: CID) => await parts.unpinPart(CID.parse(cid.toString()))
      })],
    [
      '0.2.0: a custom unpinPart that takes and passes a Pin',
      (parts) => createAdder({ ...parts, unpinPart: async (pin: Pin) => await parts.unpinPart({ ...pin }) })
    ]
  ])('%s', async (_, adder) => {
    const { before, after } = await abortShardedAdd(adder)
    expect(before).toBeGreaterThanOrEqual(2)
    expect(after).toBe(0)
  })
})

it('Cluster.RepoGCLocal works as a single call (as in 0.1.0) and as a stream (as in 0.2.0)', async () => {
  const clients: Array<PeerAdderComponents['rpc']> = []
  const adder: PeerComponents['adder'] = (parts) => {
    clients.push(parts.rpc)
    return createAdder(parts)
  }
  const cluster = await runningCluster(2, { components: { adder } })
  const [rpc] = clients
  if (rpc === undefined) throw new Error('the adder was not created')
  for (const { id, peer } of cluster.members) {
    const addGarbage = async (): Promise<string> =>
      String(
        (await collect(peer.add(
          (async function* () {
            yield file('garbage', id.toString())
          })(),
          { pin: defaultPinOptions, noPin: true, local: true, cidVersion: 1 }
        ))).at(-1)?.cid
      )
    const garbage = await addGarbage()
    const report: RepoGc = await rpc.call(id, 'Cluster.RepoGCLocal', {})
    expect([report.peer.toString(), report.keys.map(({ key }) => String(key))]).toEqual([id.toString(), [garbage]])
    await addGarbage()
    const parts = await collect(rpc.stream(id, 'Cluster.RepoGCLocal', [{}]))
    expect(parts.flatMap(({ keys }) => keys.map(({ key }) => String(key)))).toEqual([garbage])
  }
})
