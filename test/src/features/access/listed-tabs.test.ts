import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect, it, onTestFinished } from 'vitest'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { publicKeyOf } from '../../../../src/features/access/list-signer.ts'
import { loadListedTabs } from '../../../../src/features/access/listed-tabs.ts'
import { listsInStore, MemberList } from '../../../../src/features/access/member-list.ts'
import { signRecord } from '../../../../src/features/access/records.ts'
import { TestCluster } from '../../cluster/test-cluster.ts'

it('remembers the listed tabs across a restart, but no server and no unlisted tab', async () => {
  const [cluster, store, key] = [new TestCluster(), new MemoryStore(), await generateKeyPair('Ed25519')]
  const light = { lightPeer: { keepEverywhere: true } }
  const [manager, ...others] = [cluster.create(), cluster.create(light), cluster.create(light), cluster.create()]
  const [tab, unlisted, server] = others.map(({ id }) => id.toString()) as [string, string, string]
  const list = await new MemberList(listsInStore(store)).load(publicKeyOf(key))
  for (const id of [tab, server]) {
    await list.merge([await signRecord(key, { id, name: '', number: 0, value: 'member' })])
  }
  const watch = (await loadListedTabs(store, list)).watching(manager.peer as ClusterPeer)
  await watch.start()
  onTestFinished(async () => await watch.stop())
  await cluster.start()
  await cluster.until(() => expect(manager.peer.members?.()).toHaveLength(4))
  expect([tab, unlisted, server].map((await loadListedTabs(store, list)).has)).toEqual([true, false, false])
})
