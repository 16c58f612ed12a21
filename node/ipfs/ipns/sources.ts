/** Resolves names for the gateway, with the IPNS records of whichever IPFS node the peer uses. */
import type { IpnsComponents } from '../../../src/api/gateway/ipns.ts'
import type { Config } from '../../../src/config/config.ts'
import { decodeRoutingValue } from '../../../src/content/ipfs/kubo/responses.ts'
import { askKubo, type KuboConfig } from '../ask-kubo.ts'
import { DhtClient } from '../dht/dht-client.ts'
import type { PublicNode } from '../public/public-node.ts'
import type { RecordSource } from './ipns.ts'
import { followName } from './resolve.ts'

/** Asks kubo for the best record that it can find. */
const kuboRecords = (config: KuboConfig): RecordSource => async (name, { signal }) => [
  decodeRoutingValue(
    await askKubo(config, `routing/get?arg=/ipns/${name}`, { signal, timeout: config.ipfsRequestTimeout })
  )
]

export function nameResolver (
  ipfs: Config['ipfsConnector'],
  publicNode: PublicNode | undefined
): IpnsComponents['resolveName'] {
  const sources = ipfs.kind === 'ipfshttp'
    ? { records: kuboRecords(ipfs.ipfshttp) }
    : { dht: publicNode && new DhtClient(publicNode.libp2p) }
  return async (path, options) => await followName(path, sources, options)
}
