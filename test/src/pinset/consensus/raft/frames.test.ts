import * as fc from 'fast-check'
import { fromHex, toHex } from 'multiformats/bytes'
import { expect, it } from 'vitest'
import { concat } from '../../../../../src/base/encoding/bytes.ts'
import { decode, encode } from '../../../../../src/base/encoding/msgpack/msgpack.ts'
import { Reader } from '../../../../../src/base/encoding/msgpack/reader.ts'
import type { EntryContent } from '../../../../../src/pinset/consensus/raft/core/messages.ts'
import {
  decodeSnapshot,
  encodeSnapshot,
  makeCommand,
  readCommand
} from '../../../../../src/pinset/consensus/raft/wire/commands.ts'
import type { Frame } from '../../../../../src/pinset/consensus/raft/wire/frames.ts'
import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  kindOf,
  raftProtocol,
  votersSchema
} from '../../../../../src/pinset/consensus/raft/wire/frames.ts'
import { testPin } from '../../../../contract/consensus.ts'
import { collect, testPeers } from '../../../../contract/values.ts'
import { pieces } from '../../../../fuzz/decoder.ts'
import raft from '../../../../vectors/wire/raft.json' with { type: 'json' }

const self = '12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5'
const read = (bytes: Uint8Array): Frame => decodeRequest(kindOf(bytes[0]), bytes.subarray(1))
const last = { index: 3, term: 2 }
const append = { kind: 'append', term: 2, previous: { index: 2, term: 2 }, commit: 2 } as const

it.each<readonly [string, string, Frame]>([
  ['append', raft.append_entries_hex, {
    ...append,
    entries: [{ ...last, kind: 'command', data: fromHex(raft.logop_pin_hex) }]
  }],
  ['heartbeat', raft.heartbeat_hex, { ...append, previous: { index: 0, term: 0 }, commit: 0, entries: [] }],
  ['vote', raft.request_vote_hex, { kind: 'vote', term: 3, last, isTransfer: false }],
  ['pre-vote', raft.request_prevote_hex, { kind: 'pre-vote', term: 3, last, isTransfer: false }],
  ['timeout now', raft.timeout_now_hex, { kind: 'timeout-now' }],
  ['snapshot', raft.install_snapshot_hex.replace(raft.snapshot_hex, ''), {
    kind: 'snapshot',
    term: 2,
    size: 118,
    snapshot: { ...last, configuration: { index: 1, voters: [self] } }
  }]
])("decodes and encodes the Go implementation's %s request", (_, hex, frame) => {
  expect(read(fromHex(hex))).toEqual(frame)
  // Zero the timestamp in Go's bytes, because pinswarm's entries have no timestamp.
  expect(toHex(encodeRequest(self, frame))).toBe(hex.replace('af010000000edce5e800', 'af010000000000000000'))
})

it.each(
  [
    ['append', raft.append_response_hex],
    ['vote', raft.vote_response_hex],
    ['snapshot', 'a085a441646472c0a24944c0af50726f746f636f6c56657273696f6e00a753756363657373c3a45465726d02'],
    ['timeout-now', 'a083a441646472c0a24944c0af50726f746f636f6c56657273696f6e00']
  ] as const
)("decodes and encodes the Go implementation's %s response", (kind, hex) => {
  const response = decodeResponse(fromHex(hex).subarray(1))
  expect(response.success).toBe(kind !== 'timeout-now')
  expect(`a0${toHex(encodeResponse(self, kind, response))}`).toBe(hex)
})

it("decodes and encodes the Go implementation's configuration, commands and snapshot", async () => {
  expect(raftProtocol).toBe(raft.protocol)
  expect(decode(votersSchema, fromHex(raft.configuration_hex))).toEqual([self])
  expect(toHex(encode(votersSchema, [self]))).toBe(raft.configuration_hex)
  const { pin, key, value } = readCommand(fromHex(raft.logop_pin_hex))
  expect(readCommand(fromHex(raft.logop_unpin_hex))).toMatchObject({ key, value: undefined })
  expect(readCommand(makeCommand(pin, 'pin').data.slice()).pin).toEqual(pin)
  const items = (): ReturnType<typeof decodeSnapshot> => decodeSnapshot(pieces(fromHex(raft.snapshot_hex)))
  expect(await collect(items())).toEqual([[{ key, value }]])
  expect(toHex(concat(await collect(encodeSnapshot(items()))))).toBe(raft.snapshot_hex)
})

it.each([[{}, 'm'], [{ a: '1' }, 'm m']])(
  'encodes every field of a pin with the metadata %o',
  (metadata, keysOfMetadata) => {
    const { data } = makeCommand(testPin(1, { metadata }), 'pin')
    const reader = new Reader(data.subarray(3))
    const keys = Array.from({ length: reader.mapHeader() }, () => [reader.str(), reader.skip()][0])
    expect(keys.join(' ')).toBe(`rn rx n o s ua e ${keysOfMetadata} pu g c t a d r i`)
    expect(readCommand(data.slice()).pin.metadata).toEqual(metadata)
  }
)

it('writes nil before the allocations, so that Go does not overwrite those of the previous entry', () => {
  const allocations = testPeers(3)
  const { data } = makeCommand({ ...testPin(1), allocations }, 'pin')
  const reader = new Reader(data.subarray(3))
  const isNil: boolean[] = []
  for (let left = reader.mapHeader(); left > 0; left--) {
    const [key, nil] = [reader.str(), reader.nil()]
    if (!nil) reader.skip()
    if (key === 'a') isNil.push(nil)
  }
  expect(isNil).toEqual([true, false])
  expect(readCommand(data.slice()).pin.allocations.map(String)).toEqual(allocations.map(String))
})

it('round-trips arbitrary append requests', async () => {
  const number = fc.nat({ max: 2 ** 48 })
  const content = fc.oneof<Array<fc.Arbitrary<EntryContent>>>(
    fc.uint8Array().map((data) => ({ kind: 'command', data })),
    fc.nat(5).map((count) => ({ kind: 'configuration', voters: testPeers(count).map(String) })),
    fc.constantFrom({ kind: 'noop' }, { kind: 'barrier' })
  )
  await fc.assert(
    fc.property(number, number, number, fc.array(content), (index, term, commit, contents) => {
      const entries = contents.map((each, offset) => ({ index: index + offset + 1, term, ...each }))
      const frame = { kind: 'append', term, previous: { index, term }, entries, commit } as const
      expect(read(encodeRequest(self, frame))).toEqual(frame)
    }),
    { seed: 1 }
  )
})

it.each([[4, 2], [3, 1], [3, 3]])(
  'rejects an append whose first entry (index %i, term %i) does not follow the previous entry',
  (index, term) => {
    expect(() => read(encodeRequest(self, { ...append, entries: [{ index, term, kind: 'noop' }] }))).toThrow(
      'out of sequence'
    )
  }
)
