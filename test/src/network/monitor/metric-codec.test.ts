import { publicKeyFromProtobuf } from '@libp2p/crypto/keys'
import { peerIdFromString } from '@libp2p/peer-id'
import { fromHex, toHex } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import { identity } from 'multiformats/hashes/identity'
import { describe, expect, it } from 'vitest'
import { peerIdFromBytes } from '../../../../src/base/encoding/peer-ids.ts'
import { lagCauses, lagStates } from '../../../../src/model/log-progress.ts'
import { decodeMetric, encodeMetric } from '../../../../src/network/monitor/metric-codec.ts'
import { decodePingValue, encodePingValue, maxPositionHeads } from '../../../../src/network/monitor/ping-value.ts'
import { messageId } from '../../../../src/network/transport/libp2p/message-id.ts'
import { testCid } from '../../../contract/values.ts'
import { seededRandom } from '../../../doubles/random.ts'
import live from '../../../vectors/wire/live-capture.json' with { type: 'json' }
import vectors from '../../../vectors/wire/pubsub.json' with { type: 'json' }

const peer = peerIdFromString(vectors.from_peer_id)

describe('metric codec', () => {
  const golden = [
    vectors.metric.data_hex,
    ...live.pubsub_from_go.filter(({ topic }) => topic === 'monitor.metrics').map(({ data_hex: hex }) => hex)
  ]

  it('round-trips metrics encoded by the Go implementation', () => {
    for (const hex of golden) expect(toHex(encodeMetric(decodeMetric(fromHex(hex))))).toBe(hex)
  })

  it('decodes every field of metrics captured from a Go peer', () => {
    for (const { metric: json, data_hex: hex } of live.pubsub_from_go) {
      if (json === undefined) continue
      const { name, value, expire, valid, weight, partitionable, peer: id } = decodeMetric(fromHex(hex))
      const printed = `{"name":${JSON.stringify(name)},"peer":"${id.toString()}","value":${
        JSON.stringify(value)
      },"expire":${expire},"valid":${valid},"weight":${weight},"partitionable":${partitionable},"received_at":0}`
      expect(printed).toBe(json)
    }
  })

  it('accepts the legacy multicodec prefix', () => {
    const prefix = '09' + toHex(new TextEncoder().encode('/msgpack\n'))
    expect(decodeMetric(fromHex(prefix + vectors.metric.data_hex))).toEqual(
      decodeMetric(fromHex(vectors.metric.data_hex))
    )
  })

  it('rejects an oversized metric', () => {
    expect(() => decodeMetric(new Uint8Array(2 << 20))).toThrow(expect.objectContaining({ name: 'DecodeError' }))
  })
})

describe('ping value', () => {
  it('round-trips ping values from the Go implementation', () => {
    for (const text of [vectors.ping_value_json, vectors.ping_value_empty]) {
      expect(encodePingValue(decodePingValue(text))).toBe(text)
    }
    expect(decodePingValue(decodeMetric(fromHex(vectors.metric.data_hex)).value).peerName).toBe('peer-a')
  })

  it('round-trips random positions and lags', () => {
    const random = seededRandom(1)
    const below = (limit: number): number => Math.floor(random() * limit)
    for (let round = 0; round < 200; round++) {
      const heads = Array.from({ length: below(maxPositionHeads + 1) }, () => testCid(below(1000)))
      const position = { log: below(2 ** 40).toString(36), applied: below(2 ** 50), heads }
      const value = { position, lag: lagStates[below(3)], lagCause: lagCauses[below(3)] }
      const decoded = decodePingValue(encodePingValue({ peerName: '', ipfsAddresses: [], ...value }))
      expect([decoded.position?.heads.map(String), decoded.position?.log, decoded.position?.applied])
        .toEqual([heads.map(String), position.log, position.applied])
      expect([decoded.lag, decoded.lagCause]).toEqual([value.lag, value.lagCause])
    }
  })

  it('drops a position that is malformed or too large, and takes an unknown lag for a lag', () => {
    const valid = { log: 'a', applied: 1, heads: [testCid(1).toString()] }
    const tooMany = Array.from({ length: maxPositionHeads + 1 }, () => valid.heads[0])
    const long = CID.createV1(0x55, identity.digest(new Uint8Array(100))).toString()
    const faults = [{ log: 1 }, { log: 'x'.repeat(65) }, { applied: -1 }, { applied: '1' }]
    for (const fault of [...faults, ...[null, ['x'], [1], [long], tooMany].map((heads) => ({ heads }))]) {
      expect(decodePingValue(JSON.stringify({ position: { ...valid, ...fault } })).position).toBeUndefined()
    }
    expect(decodePingValue('{"lag":"new","lag_cause":"new"}')).toMatchObject({ lag: 'catching_up' })
  })

  it('drops invalid fields and rejects values that are not JSON objects', () => {
    expect(decodePingValue('{"peer_name":7,"ipfs_id":"x","ipfs_addresses":["nope",1,"/ip4/1.2.3.4/tcp/1","/nope/1"]}'))
      .toMatchObject({ peerName: '', ipfsId: undefined, ipfsAddresses: [expect.objectContaining({})] })
    for (const text of ['', 'null', '[]', '1', '{', 'x'.repeat(300_000)]) {
      expect(() => decodePingValue(text), text.slice(0, 9)).toThrow(expect.objectContaining({ name: 'DecodeError' }))
    }
  })
})

describe('pubsub messages from the Go implementation', () => {
  for (const [name, message] of Object.entries({ broadcast: vectors.crdt_broadcast, metric: vectors.metric })) {
    it(`${name}: derives the same message ID`, () => {
      expect(toHex(messageId(peer, BigInt('0x' + message.seqno_hex)))).toBe(message.message_id_hex)
      expect(message.message_id_hex).toHaveLength(48)
    })

    it(`${name}: the signed bytes exclude the signature and key fields`, async () => {
      const signature = fromHex(message.message_hex.slice(-128))
      const signed = fromHex(message.signed_bytes_hex)
      expect(message.signed_bytes_hex).toBe(
        toHex(new TextEncoder().encode('libp2p-pubsub:')) + message.message_hex.slice(0, -132)
      )
      const key = peer.publicKey
      if (key === undefined) throw new Error('the key is inlined in an Ed25519 peer ID')
      expect(await key.verify(signed, signature)).toBe(true)
      expect(await key.verify(signed, signature.with(0, (signature[0] ?? 0) ^ 1))).toBe(false)
      expect(publicKeyFromProtobuf(peerIdFromBytes(peer.toMultihash().bytes).toMultihash().digest).equals(key)).toBe(
        true
      )
    })
  }
})
