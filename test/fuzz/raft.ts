/** Fuzz targets for the messages between Raft peers. */
import { fromHex } from 'multiformats/bytes'
import { decode, encode } from '../../src/base/encoding/msgpack/msgpack.ts'
import type { Response } from '../../src/pinset/consensus/raft/core/messages.ts'
import { decodeSnapshot, readCommand } from '../../src/pinset/consensus/raft/wire/commands.ts'
import { type Change, changesSchema } from '../../src/pinset/consensus/raft/wire/forward-frames.ts'
import type { Frame } from '../../src/pinset/consensus/raft/wire/frames.ts'
import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  kindOf
} from '../../src/pinset/consensus/raft/wire/frames.ts'
import raft from '../vectors/wire/raft.json' with { type: 'json' }
import { type Decoder, pieces, readAll } from './decoder.ts'

const errors = ['DecodeError']

export const raftDecoders: readonly Decoder[] = [
  {
    name: 'raft-request',
    errors,
    seeds: () =>
      [
        raft.append_entries_hex,
        raft.heartbeat_hex,
        raft.request_vote_hex,
        raft.request_prevote_hex,
        raft.timeout_now_hex,
        raft.install_snapshot_hex.replace(raft.snapshot_hex, '')
      ].map(fromHex),
    decode: (bytes) => decodeRequest(kindOf(bytes[0]), bytes.subarray(1)),
    encode: (frame: Frame) => encodeRequest('self', frame)
  },
  {
    name: 'raft-response',
    errors,
    seeds: () => [raft.append_response_hex, raft.vote_response_hex].map((hex) => fromHex(hex).subarray(1)),
    decode: decodeResponse,
    encode: (response: Response) => encodeResponse('self', 'append', response)
  },
  {
    name: 'raft-command',
    errors,
    seeds: () => [raft.logop_pin_hex, raft.logop_unpin_hex].map(fromHex),
    decode: readCommand
  },
  {
    name: 'raft-snapshot',
    errors,
    seeds: () => [fromHex(raft.snapshot_hex.repeat(2))],
    decode: async (bytes) => await readAll(decodeSnapshot(pieces(bytes)))
  },
  {
    name: 'raft-forward',
    errors,
    seeds: () => [
      encode(changesSchema, [{ command: readCommand(fromHex(raft.logop_pin_hex)), ifStill: Uint8Array.of(1) }])
    ],
    decode: (bytes) => decode(changesSchema, bytes),
    encode: (changes: readonly Change[]) => encode(changesSchema, changes)
  }
]
