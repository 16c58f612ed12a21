import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect, it, onTestFinished } from 'vitest'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { publicKeyOf } from '../../../../src/features/access/list-signer.ts'
import { listsInStore, MemberList } from '../../../../src/features/access/member-list.ts'
import { signRecord } from '../../../../src/features/access/records.ts'
import { loadSightings } from '../../../../src/features/access/sightings.ts'
import { TestCluster } from '../../cluster/test-cluster.ts'

it('remembers across a restart which listed peers are tabs, and when they were seen', async () => {
  const [cluster, store, key] = [new TestCluster(), new MemoryStore(), await generateKeyPair('Ed25519')]
  const light = { lightPeer: { keepEverywhere: true } }
  const [manager, ...others] = [cluster.create(), cluster.create(light), cluster.create(light), cluster.create()]
  const [tab, unlisted, server] = others.map(({ id }) => id.toString()) as [string, string, string]
  const list = await new MemberList(listsInStore(store)).load(publicKeyOf(key))
  for (const id of [tab, server]) {
    await list.merge([await signRecord(key, { id, name: '', number: 0, value: 'member' })])
  }
  const watch = (await loadSightings(store, list)).watching(manager.peer as ClusterPeer)
  await watch.start()
  onTestFinished(async () => await watch.stop())
  await cluster.start()
  await cluster.until(() => expect(manager.peer.members?.()).toHaveLength(4))
  const { isTab, lastSeen } = await loadSightings(store, list)
  expect([tab, unlisted, server].map(isTab)).toEqual([true, false, false])
  expect([tab, unlisted, server].map(lastSeen)).toEqual([expect.any(Number), undefined, expect.any(Number)])
})
