/** Resolves names for the gateway, with the IPNS records of whichever IPFS node the peer uses. */
import type { IpnsComponents } from '../../../src/api/gateway/ipns.ts'
import type { Config } from '../../../src/config/config.ts'
import { kuboAuthHeader } from '../../../src/content/ipfs/kubo/auth.ts'
import { KuboHttp } from '../../../src/content/ipfs/kubo/http.ts'
import { originOf } from '../../../src/content/ipfs/kubo/kubo.ts'
import { decodeRoutingValue } from '../../../src/content/ipfs/kubo/responses.ts'
import { DhtClient } from '../dht/dht-client.ts'
import { nodeKuboPost } from '../kubo-post.ts'
import type { PublicNode } from '../public/public-node.ts'
import type { RecordSource } from './ipns.ts'
import { followName } from './resolve.ts'

type KuboConfig = Extract<Config['ipfsConnector'], { readonly kind: 'ipfshttp' }>['ipfshttp']

/** Asks kubo for the best record that it can find. Lookups are rare, so each has its own connection. */
const kuboRecords = (config: KuboConfig): RecordSource => async (name, { signal }) => {
  const { post, close } = nodeKuboPost()
  try {
    const authorization = kuboAuthHeader(config.nodeAuthorization)
    const http = new KuboHttp(originOf(config.nodeMultiaddress), { post, authorization })
    const response = await http.value(`routing/get?arg=/ipns/${name}`, { signal, timeout: config.ipfsRequestTimeout })
    return [decodeRoutingValue(response)]
  } finally {
    close()
  }
}

export function nameResolver (
  ipfs: Config['ipfsConnector'],
  publicNode: PublicNode | undefined
): IpnsComponents['resolveName'] {
  const sources = ipfs.kind === 'ipfshttp'
    ? { records: kuboRecords(ipfs.ipfshttp) }
    : { dht: publicNode && new DhtClient(publicNode.libp2p) }
  return async (path, options) => await followName(path, sources, options)
}
