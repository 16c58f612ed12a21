/** The content of the stored folders, and the helpers that both write and open them. */
import { multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import type { NodePeer, NodePeerOptions } from '../../../node/node-peer.ts'

/** The files of the pin named `directory`. Each is one small block. */
export const smallFiles = Array.from(
  { length: 20 },
  (_, index) => ({ path: `${index % 2 === 0 ? 'even' : 'odd'}/${index}.txt`, text: `small file ${index}` })
)
/** The text of the pin named `large`. It has three different chunks, and compresses well. */
export const largeText = ['a', 'b', 'c'].map((letter) => letter.repeat(250_000)).join('')
export const metadata = { owner: 'red' }
/** The text of a file that was added and then unpinned. Its block is still stored. */
export const unpinnedText = 'no longer pinned'

export const isPinned = async (peer: NodePeer, cid: CID): Promise<boolean> =>
  (await peer.status(cid)).peerMap.get(peer.peerId.toString())?.status === 'pinned'

export const anyPort = '/ip4/127.0.0.1/tcp/0'
/** The environment variables that put the HTTP APIs on free ports. */
export const apiPorts = {
  CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: anyPort,
  CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: anyPort,
  CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: anyPort
} as const
export const restUrl = (peer: NodePeer): string => `http://127.0.0.1:${peer.restAddresses()[0]?.split('/')[4]}`

export const optionsFor = (folder: string): NodePeerOptions => ({
  folder,
  restApi: false,
  configure: (config) => ({
    ...config,
    cluster: { ...config.cluster, mdnsInterval: 0, listenMultiaddress: [multiaddr(anyPort)] }
  })
})
