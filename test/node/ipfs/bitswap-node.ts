import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { tcp } from '@libp2p/tcp'
import { webSockets } from '@libp2p/websockets'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { onTestFinished } from 'vitest'
import { silentLogger } from '../../../src/base/component.ts'
import type { IpfsId } from '../../../src/model/blocks/connector.ts'
import type { Block } from '../../../src/model/blocks/connector.ts'
import type { BitswapExchange } from '../../../src/network/exchange/bitswap.ts'
import { bitswapExchange } from '../../../src/network/exchange/bitswap.ts'
import { createLibp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'

export interface Node {
  readonly exchange: BitswapExchange
  readonly id: IpfsId
  readonly address: Multiaddr
  readonly connections: () => number
  readonly stop: () => Promise<void>
}

/** Starts a libp2p node that serves the blocks over Bitswap, as kubo does, until the test ends. */
export async function openNode (
  { blocks = [], key = generateKeyPair('Ed25519'), listen = '/ip4/127.0.0.1/tcp/0' }: {
    readonly blocks?: readonly Block[],
    readonly key?: Promise<Ed25519PrivateKey>,
    readonly listen?: string
  } = {}
): Promise<Node> {
  const transport = await createLibp2pTransport(
    { privateKey: await key, transports: [listen.endsWith('/ws') ? webSockets() : tcp()], logger: silentLogger },
    { secret: '', listen: [multiaddr(listen)] }
  )
  const exchange = bitswapExchange({
    transport,
    logger: silentLogger,
    blocks: { get: async (cid) => blocks.find((block) => block.cid.equals(cid))?.bytes }
  })
  let connections = 0
  transport.onConnect(() => {
    connections++
  })
  await transport.start()
  await exchange.start()
  const stop = async (): Promise<void> => {
    await exchange.stop()
    await transport.stop()
  }
  onTestFinished(stop)
  const [address] = transport.addresses()
  if (address === undefined) throw new Error('no address')
  return {
    exchange,
    address,
    id: { id: transport.peerId, addresses: [address], error: '' },
    connections: () => connections,
    stop
  }
}
