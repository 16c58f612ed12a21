/**
 * Generates a small storage fixture: an offline peer adds a file, pins and unpins. Since 0.6.0, the add is deferred.
 * `save.ts` runs it in a page with the build of a released version.
 */
import { multiaddr } from '@multiformats/multiaddr'
import type { createWebPeer, JoinLink } from '../../../web/index.ts'
import type { StoredDatabase } from './databases.ts'
import { dump } from './databases.ts'

export const secret = 'a'.repeat(64)
const join: JoinLink = {
  // Nothing listens on this address.
  addresses: [multiaddr('/ip4/127.0.0.1/tcp/1/ws/p2p/12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X')],
  clusterName: 'ipfs-cluster',
  secret,
  role: 'member',
  trustedPeers: '*',
  allowLightPeers: false
}
/** The fixture's final content: a file with this text and name, and a pin whose content is absent. */
export const stored = {
  text: 'kept in a browser',
  name: 'note',
  absent: 'QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn'
}
const removed = 'QmPZ9gcCEpqKTo6aq61g2nXGUhM4iCL3ewB6LDXZCtioEB'

export interface Release {
  readonly createWebPeer: typeof createWebPeer
}

export async function makeStored (release: Release, store: string): Promise<readonly StoredDatabase[]> {
  // Report a small quota to keep the fixture small. The block storage reserves a fraction of the quota by writing
  // random bytes, and this quota limits them to 2 kB.
  navigator.storage.estimate = async () => ({ usage: 0, quota: 40_000 })
  const peer = await release.createWebPeer({ store, join, name: 'red' })
  await peer.start()
  const content = new Blob([stored.text])
  for await (
    const _ of peer.add([{ kind: 'file', path: 'note.txt', content }], { pin: { name: stored.name } })
  ) { /* Iterate only to run the add to completion. */ }
  await peer.client.pin(removed)
  await peer.client.pin(stored.absent)
  await peer.client.unpin(removed)
  await peer.stop()
  return await dump(store)
}
