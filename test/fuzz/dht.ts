/** Fuzz targets for the responses of DHT servers. */
import { multiaddr } from '@multiformats/multiaddr'
import { decodeDialResponse, decodeProviders, decodeValue, encodeAddProvider } from '../../node/ipfs/dht/messages.ts'
import { MessageWriter } from '../../src/encoding/protobuf.ts'
import type { Decoder } from './decoder.ts'

const { bytes } = multiaddr('/ip4/11.1.0.2/tcp/4011')
const field = (number: number, value: Uint8Array): Uint8Array => new MessageWriter().bytes(number, value).finish()
const errors = ['DecodeError']

export const dhtDecoders: readonly Decoder[] = [
  { name: 'dht-value', errors, seeds: () => [field(3, field(2, bytes))], decode: decodeValue },
  { name: 'dht-providers', errors, seeds: () => [encodeAddProvider(bytes, field(1, bytes))], decode: decodeProviders },
  {
    name: 'autonat-response',
    errors,
    seeds: () => [field(3, field(3, bytes)), field(3, new MessageWriter().int32(1, 100).finish())],
    decode: decodeDialResponse
  }
]
