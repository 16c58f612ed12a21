import { expect, it, vi } from 'vitest'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import type { AddEntry } from '../../../../src/content/adder/adder.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { collect } from '../../../contract/values.ts'
import { TestCluster } from '../test-cluster.ts'

async function* entries (): AsyncGenerator<AddEntry> {
  const content = (async function* () {
    yield new Uint8Array(10)
  })()
  yield { kind: 'file', path: 'note', content }
}

it('a tab is not synchronized until it has merged its offline adds', async () => {
  const cluster = new TestCluster()
  const server = cluster.create()
  const tab = cluster.create({ lightPeer: { keepEverywhere: false }, components: { store: new MemoryStore() } })
  await cluster.start()
  cluster.network.partition([tab.id])
  await cluster.clock.advance(60_000)
  await collect(server.peer.add(entries(), { pin: { ...defaultPinOptions, name: 'original' } }))
  await collect(tab.peer.add(entries(), { pin: defaultPinOptions, keepOptions: true }))

  const { lookup, freshness } = (tab.peer as ClusterPeer).context
  const [forWrite, response] = [lookup.forWrite.bind(lookup), Promise.withResolvers<void>()]
  vi.spyOn(lookup, 'forWrite').mockImplementation(async (...args) => {
    await response.promise
    return await forWrite(...args)
  })
  cluster.network.heal()
  await cluster.until(() => expect([freshness.knowsHeads, freshness.isSyncing]).toEqual([true, false]), 60_000)
  const lacking = tab.peer.lacking()
  response.resolve()
  expect(lacking).toEqual(['sync'])
  await cluster.until(() => expect(tab.peer.lacking()).toEqual([]))
  expect(await collect(tab.peer.pins())).toMatchObject([{ name: 'original' }])
})
