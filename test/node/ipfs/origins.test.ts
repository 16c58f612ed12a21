/**
 * Tests that the embedded store fetches from origins with `/dnsaddr` names and TLS WebSocket addresses, which pinning
 * services use.
 */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { webSockets } from '@libp2p/websockets'
import { dns, RecordType } from '@multiformats/dns'
import { multiaddr } from '@multiformats/multiaddr'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { expect, it, onTestFinished } from 'vitest'
import { contentNode } from '../../../node/ipfs/content-node.ts'
import { silentLogger } from '../../../src/base/component.ts'
import type { BlockStorage } from '../../../src/content/ipfs/embedded/block-storage.ts'
import { bitswapExchange } from '../../../src/network/exchange/bitswap.ts'
import { resolverOf } from '../../../src/network/transport/dial/dns-addresses.ts'
import { createLibp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { sampleDag } from '../../contract/ipfs-connector.ts'
import { certificate } from '../http/certificate.ts'

const logger = silentLogger
const https = certificate()

it.each([
  ['/tls/ws', ['/dns4/localhost/tcp/PORT/tls/ws']],
  ['/tls/sni/…/ws', ['/ip4/127.0.0.1/tcp/PORT/tls/sni/localhost/ws']],
  ['nested /dnsaddr names', ['/dnsaddr/pins.test']],
  ['a /dnsaddr name listed with another that does not resolve', ['/dnsaddr/missing.test', '/dnsaddr/pins.test']],
  ['an address listed with a /dnsaddr name that does not resolve', [
    '/dnsaddr/missing.test',
    '/dns4/localhost/tcp/PORT/tls/ws'
  ]]
])('fetches a block through %s', async (_, addresses) => {
  const trusted = getCACertificates()
  setDefaultCACertificates([https.cert])
  const { root } = await sampleDag('of the service')
  const transport = await createLibp2pTransport(
    { privateKey: await generateKeyPair('Ed25519'), transports: [webSockets({ https })], logger },
    { secret: '', listen: [multiaddr('/ip4/127.0.0.1/tcp/0/tls/ws')] }
  )
  const exchange = bitswapExchange({ transport, logger, blocks: { get: async () => root.bytes } })
  await transport.start()
  await exchange.start()
  const port = transport.addresses()[0]?.getComponents().find(({ name }) => name === 'tcp')?.value ?? ''
  const full = (address: string): string => `${address.replace('PORT', port)}/p2p/${transport.peerId.toString()}`
  const zone: Readonly<Record<string, readonly string[]>> = {
    '_dnsaddr.pins.test': ['/dnsaddr/eu.pins.test'],
    '_dnsaddr.eu.pins.test': ['/ip4/127.0.0.1/udp/PORT/quic-v1', '/dns4/localhost/tcp/PORT/tls/ws']
  }
  const resolver = dns({
    resolvers: {
      '.': async (name) => {
        const records = zone[name]
        if (records === undefined) throw new Error('NXDOMAIN')
        const Answer = records.map((record) => ({
          name,
          type: RecordType.TXT,
          TTL: 60,
          data: `dnsaddr=${full(record)}`
        }))
        return { Status: 0, TC: false, RD: true, RA: true, AD: false, CD: false, Question: [], Answer }
      }
    }
  })
  const storage = { get: async () => undefined } as unknown as BlockStorage
  const network = contentNode(
    { key: await generateKeyPair('Ed25519'), storage, logger, resolve: resolverOf(resolver) }
  )
  onTestFinished(async () => {
    await network.stop()
    await exchange.stop()
    await transport.stop()
    setDefaultCACertificates(trusted)
  })
  const origins = addresses.map((address) => multiaddr(full(address)))
  expect(await network.fetch(root.cid, { origins, signal: AbortSignal.timeout(15_000) })).toEqual(root.bytes)
})
