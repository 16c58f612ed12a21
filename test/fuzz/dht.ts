/** Fuzz targets for the responses of DHT servers and delegated routers. */
import { multiaddr } from '@multiformats/multiaddr'
import {
  decodeCloser,
  decodeDialResponse,
  decodeProviders,
  decodeValue,
  encodeAddProvider
} from '../../node/ipfs/dht/messages.ts'
import { decodeProviders as decodeRouted } from '../../node/ipfs/public/providers.ts'
import { concat } from '../../src/base/encoding/bytes.ts'
import { MessageWriter } from '../../src/base/encoding/protobuf.ts'
import type { Decoder } from './decoder.ts'

const { bytes } = multiaddr('/ip4/11.1.0.2/tcp/4011')
const field = (number: number, value: Uint8Array): Uint8Array => new MessageWriter().bytes(number, value).finish()
const routed = {
  Providers: [{
    ID: 'QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezGAJN',
    Addrs: ['/dns/a.test/https', '/ip4/11.1.0.2/tcp/1']
  }]
}
const errors = ['DecodeError']

export const dhtDecoders: readonly Decoder[] = [
  {
    name: 'dht-closer',
    errors,
    seeds: () => [field(8, concat([field(1, bytes), field(2, bytes)]))],
    decode: decodeCloser
  },
  { name: 'dht-value', errors, seeds: () => [field(3, field(2, bytes))], decode: decodeValue },
  { name: 'dht-providers', errors, seeds: () => [encodeAddProvider(bytes, field(1, bytes))], decode: decodeProviders },
  {
    name: 'routed-providers',
    errors,
    seeds: () => [routed, ...routed.Providers].map((json) => Buffer.from(JSON.stringify(json))),
    decode: (input) => decodeRouted(new TextDecoder().decode(input))
  },
  {
    name: 'autonat-response',
    errors,
    seeds: () => [field(3, field(3, bytes)), field(3, new MessageWriter().int32(1, 100).finish())],
    decode: decodeDialResponse
  }
]
