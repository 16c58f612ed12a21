/** Tests that configuration settings reach the components of a running peer. */
import { multiaddr } from '@multiformats/multiaddr'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { runPeer } from '../../node/compose.ts'
import { folderAt } from '../../node/folder/folder.ts'
import { createIdentity } from '../../node/folder/identity.ts'
import { openLevelStore } from '../../node/store/level-store.ts'
import { silentLogger } from '../../src/base/component.ts'
import type { Store } from '../../src/base/store/store.ts'
import { defaultConfig } from '../../src/config/config.ts'
import { testPin } from '../contract/consensus.ts'
import { temporaryFolder } from './temporary-folder.ts'

/** Spies on the batches of every LevelDB store, because the peer opens its store itself. */
async function spyOnBatches (path: string) {
  const store = await openLevelStore(path)
  await store.close()
  const batch = vi.spyOn(Object.getPrototypeOf(store) as Store, 'batch')
  onTestFinished(() => batch.mockRestore())
  return batch
}

it.each([[true, {}], [false, { sync: false }], [false, { leveldbOptions: { no_sync: true } }]] as const)(
  'writes pins with fsync set to %s if the LevelDB settings are %o',
  async (expected, leveldb) => {
    const path = await temporaryFolder()
    const defaults = defaultConfig({ peername: 'alpha', secret: 'ab'.repeat(32), ipfs: 'helia' })
    const config = {
      ...defaults,
      cluster: { ...defaults.cluster, mdnsInterval: 0, listenMultiaddress: [multiaddr('/ip4/127.0.0.1/tcp/0')] },
      datastore: { leveldb: { ...defaults.datastore.leveldb, ...leveldb } }
    }
    const { peer, stop } = await runPeer({
      config: () => config,
      identity: await createIdentity(),
      folder: folderAt(path),
      logger: silentLogger,
      file: undefined as never,
      hasApis: false,
      joinThrough: [],
      resync: false
    })
    onTestFinished(stop)
    await peer.ready()
    const batch = await spyOnBatches(join(path, 'probe'))
    await peer.consensus.log.put(testPin(1))
    const namespace = `${config.consensus.crdt.datastoreNamespace}/`
    const commits = batch.mock.calls.filter(([operations]) => operations.some(({ key }) => key.startsWith(namespace)))
    expect(commits.map(([, options]) => options?.sync)).toEqual([expected])
  }
)
