import { peerIdFromMultihash } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import { varint } from 'multiformats'
import { base58btc } from 'multiformats/bases/base58'
import * as Digest from 'multiformats/hashes/digest'
import { describe, expect, it } from 'vitest'
import { addressOfText, peerIdOfText } from '../../../../src/base/encoding/parse-address.ts'
import { multiaddrFromBytes, peerIdFromBytes } from '../../../../src/base/encoding/peer-ids.ts'
import { encodePinLine, parseLines, pinFromJson, summaryOfPinJson } from '../../../../src/model/pin/pin-json.ts'
import { decodePin, encodePin } from '../../../../src/model/pin/pin-proto.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { decodePingValue } from '../../../../src/network/monitor/ping-value.ts'
import { testPin } from '../../../contract/consensus.ts'
import { testPeer } from '../../../contract/values.ts'

const peer = testPeer(1).toString()

it.each([
  `/ip4/1.2.3.4/tcp/1/p2p/${peer}`,
  `/dns4/a.b/tcp/1/p2p/${peer}/p2p-circuit/p2p/${testPeer(2)}`,
  '/ip4/1.2.3.4/tcp/1'
])(
  'parses %s',
  (text) => {
    expect(addressOfText(text).toString()).toBe(text)
  }
)

it.each([peer.slice(0, -1), peer.replace('K', '-'), 'QmXX', '0'])('rejects the peer ID %s, as Go does', (id) => {
  expect(() => addressOfText(`/ip4/1.2.3.4/tcp/1/p2p/${id}`)).toThrow(
    `${JSON.stringify(id)} is an invalid or truncated peer ID`
  )
})

it('rejects overlong strings before the slow base58 decoding', () => {
  const long = `1${'z'.repeat(120_000)}`
  expect(() => peerIdOfText(long)).toThrow('peer ID too long (120001 characters)')
  expect(() => addressOfText(`/ip4/1.2.3.4/tcp/1/p2p/${long}`)).toThrow('address too long (120024 characters)')
  // Also checks the ping decoder, because a remote peer can send such a value in a metric.
  expect(decodePingValue(JSON.stringify({ ipfs_id: long, ipfs_addresses: [`/p2p/${long}`] }))).toMatchObject({
    ipfsId: undefined,
    ipfsAddresses: []
  })
})

it('rejects an overlong peer ID in a binary multiaddr', () => {
  const addressWithPeerId = (id: Uint8Array): Uint8Array => {
    const length = varint.encodeTo(id.length, new Uint8Array(varint.encodingLength(id.length)))
    return Uint8Array.of(4, 1, 2, 3, 4, 6, 0, 1, 0xdd, 3, 0xa5, 3, ...length, ...id)
  }
  const long = multiaddr(`/dns4/${'a'.repeat(200)}/tcp/1/ws/p2p/${peer}`)
  expect(multiaddrFromBytes(long.bytes).toString()).toBe(long.toString())
  expect(multiaddrFromBytes(addressWithPeerId(testPeer(1).toMultihash().bytes)).toString()).toBe(
    `/ip4/1.2.3.4/tcp/1/ws/p2p/${peer}`
  )
  expect(() => multiaddrFromBytes(addressWithPeerId(new Uint8Array(4000).fill(200)))).toThrow('the peer ID is too long')
})

it.each(['/p2p/0', '/onion/a', '/ip4/1.2.3.4/udp/1/certhash/x'])('rejects %s, which has no binary form', (text) => {
  expect(() => addressOfText(text)).toThrow()
  expect(decodePingValue(JSON.stringify({ ipfs_addresses: [text] })).ipfsAddresses).toEqual([])
  expect(() => pinFromJson({ cid: String(testPin(1).cid), origins: [text] })).toThrow('origins')
})

it('rejects an overlong certhash before decoding its base58', () => {
  expect(() => addressOfText(`/certhash/z${'2'.repeat(4000)}`)).toThrow('the certhash component is too long')
})

/**
 * Encodes and decodes a pin as the pinset does. Returns the result in two forms: as a status summary, and as the pin
 * that a client would parse.
 */
const listed = (pin: Pin) =>
  parseLines([encodePinLine(decodePin(encodePin(pin)))]).flatMap((
    json
  ) => [summaryOfPinJson(json, 0), pinFromJson(json)])

it('leaves an origin out of a pin listing if its string form cannot be parsed', () => {
  const nameWithSlash = multiaddr(Uint8Array.of(54, 3, ...new TextEncoder().encode('a/b')))
  const found = listed(testPin(1, { origins: [nameWithSlash, multiaddr('/dns4/a.b')] }))
  expect(found.map(({ origins }) => origins.join())).toEqual(['/dns4/a.b', '/dns4/a.b'])
})

describe.each([
  ['a URL', Digest.create(0, new TextEncoder().encode('http://a/'))],
  ['a SHA-256 of 36 bytes', Digest.create(0x12, new Uint8Array(36))],
  [
    'a key with an unknown field',
    Digest.create(0, Uint8Array.of(...testPeer(1).toMultihash().digest, 0x1a, 90, ...new Uint8Array(90)))
  ]
])('%s', (_, multihash) => {
  it('is rejected as a peer ID', () => {
    const text = base58btc.baseEncode(multihash.bytes)
    expect(() => peerIdOfText(text)).toThrow()
    expect(() => peerIdFromBytes(multihash.bytes)).toThrow('it does not identify a public key')
    expect(decodePingValue(JSON.stringify({ ipfs_id: text })).ipfsId).toBeUndefined()
  })

  it("is omitted from a pin's allocations", () => {
    const found = listed({ ...testPin(1), allocations: [peerIdFromMultihash(multihash), testPeer(1)] })
    expect(found.map(({ allocations }) => allocations.join())).toEqual([peer, peer])
  })
})
