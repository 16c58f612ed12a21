import { peerIdFromString } from '@libp2p/peer-id'
import { base16 } from 'multiformats/bases/base16'
import { expect, it } from 'vitest'
import { messageId } from '../../../../../src/network/transport/libp2p/message-id.ts'
import { gossipOptions } from '../../../../../src/network/transport/libp2p/pubsub.ts'
import vectors from '../../../../vectors/wire/pubsub.json' with { type: 'json' }

it.each([['broadcast', vectors.crdt_broadcast], ['metric', vectors.metric]])(
  'computes the message ID of the golden %s',
  (_, vector) => {
    const sequenceNumber = BigInt(`0x${vector.seqno_hex}`)
    expect(base16.baseEncode(messageId(peerIdFromString(vectors.from_peer_id), sequenceNumber))).toBe(
      vector.message_id_hex
    )
  }
)

it('the fast message ID is the same for copies of a message, and differs between distinct messages', () => {
  const { fastMsgIdFn } = gossipOptions()
  const bytes = (length: number, first: number): Uint8Array => new Uint8Array(length).fill(7, 1).fill(first, 0, 1)
  const message = (author: number, seqno: Uint8Array) => ({ from: bytes(38, author), seqno, topic: 'a' })
  const known = fastMsgIdFn?.(message(1, bytes(8, 1)))
  expect(known).toHaveLength(16 + 8)
  expect(fastMsgIdFn?.(message(1, bytes(8, 1)))).toBe(known)
  const others = [
    message(2, bytes(8, 1)),
    message(1, bytes(8, 2)),
    message(1, bytes(7, 1)),
    message(1, bytes(1_000_000, 1)),
    { from: bytes(1_000_000, 2), seqno: bytes(8, 1), topic: 'a' },
    { topic: 'a' }
  ]
  for (const other of others) expect(fastMsgIdFn?.(other)).not.toBe(known)
})
