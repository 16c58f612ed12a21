/** Lets the scripts that write the archives start a public IPFS node, which can reach only their mock DHT. */
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { networkInterfaces } from 'node:os'
import type { Config } from '../../../src/config/config.ts'
import { anyPort } from './content.ts'

type Helia = Extract<Config['ipfsConnector'], { readonly kind: 'helia' }>['helia']

export function requireLoopbackOnly (): void {
  if (Object.keys(networkInterfaces()).join() !== 'lo') {
    throw new Error('run this script in a network namespace whose only interface is loopback')
  }
}

export function onPublicNetwork (
  config: Config,
  bootstrap: readonly Multiaddr[],
  settings: Partial<Helia> = {}
): Config {
  const { ipfsConnector } = config
  if (ipfsConnector.kind !== 'helia') throw new Error('expected the embedded IPFS node')
  const helia: Helia = {
    ...ipfsConnector.helia,
    network: 'public',
    listenMultiaddress: [multiaddr(anyPort)],
    bootstrap,
    delegatedRouters: [],
    fallbackGateways: [],
    ...settings
  }
  return { ...config, ipfsConnector: { ...ipfsConnector, helia } }
}
