/** Writes the folders `signer` and `keeper` of the archive. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { NodePeer } from '../../../../node/node-peer.ts'
import type { SharingInfo } from '../../../../src/api/definitions/sharing.ts'
import { eventually } from '../../../runs/raft/processes.ts'
import { startMockDht } from '../../ipfs/mock-dht.ts'
import { restUrl } from '../content.ts'
import { onPublicNetwork } from '../public-network.ts'
import type { Release } from '../release.ts'
import type { Manifest } from './manifest.ts'
import { storeOf } from './store-of.ts'

async function publishedAddress (peer: NodePeer): Promise<string | undefined> {
  const { ipns } = await (await fetch(`${restUrl(peer)}/sharing`)).json() as SharingInfo
  return ipns?.find(({ state }) => state === 'published')?.address
}

export async function writeIpns ({ root, start, pinswarm }: Release): Promise<Manifest['ipns']> {
  const servers = await startMockDht('127.0.0.1', 1)
  try {
    const dht = servers.flatMap((server) => server.getMultiaddrs())
    const signer = await start('signer', { configure: (config) => onPublicNetwork(config, dht) })
    const { version } = await signer.names.publish('site', 'a page')
    await pinswarm('signer', 'share', 'site', '--ipns')
    const address = await eventually(async () => await publishedAddress(signer))

    const keeper = await start('keeper', {
      bootstrap: signer.addresses(),
      configure: (config) => {
        if (config.gateway === undefined) throw new Error('the keeper has no gateway')
        return onPublicNetwork({ ...config, gateway: { ...config.gateway, ipns: [address] } }, dht)
      }
    })
    const store = storeOf(keeper)
    await eventually(async () => await store.has(`/ipns/kept/${address}`))
    const keptAt = Date.now()
    await eventually(async () => await store.has(`/ipns/signer/${signer.peerId}`))
    for (const peer of [keeper, signer]) {
      await peer.stop()
      if ((await readFile(join(root, peer.name, 'service.json'), 'utf8')).includes('"public"')) {
        throw new Error('the folder must not let a test start a public node')
      }
    }
    return { address, path: `/ipfs/${version.content}`, keptAt }
  } finally {
    for (const server of servers) await server.stop()
  }
}
