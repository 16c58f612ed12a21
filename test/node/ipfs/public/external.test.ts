/** Tests which pins are external, and that the mark survives every encoding without appearing in the output. */
import type { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { isExternal, reachesAllServers } from '../../../../node/ipfs/public/external-content.ts'
import { systemClock } from '../../../../src/base/component.ts'
import { decode, encode } from '../../../../src/base/encoding/msgpack/msgpack.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { externalKey } from '../../../../src/model/pin/external.ts'
import { decodePin, encodePin } from '../../../../src/model/pin/pin-proto.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { pin as pinSchema } from '../../../../src/network/rpc/types.ts'
import { makeCommand, readCommand } from '../../../../src/pinset/consensus/raft/wire/commands.ts'
import { sampleDag } from '../../../contract/ipfs-connector.ts'
import { testPeer } from '../../../contract/values.ts'

const { root, blocks } = await sampleDag('external')
const added = pinWith(root.cid, { metadata: { a: 'b' } })
const external: Pin = { ...added, external: true }
const from = (stored: readonly Block[]) => async (cid: CID) => stored.find((block) => block.cid.equals(cid))?.bytes

interface Situation {
  readonly pins?: readonly Pin[]
  readonly local?: readonly Block[]
  readonly remote?: readonly Block[]
  readonly connected?: readonly number[]
}

/** This is peer 1. Peer 2 is another server, and peer 3 is a tab. */
const componentsOf = ({ pins = [], local = [], remote = [], connected = [2] }: Situation) => ({
  pinset: { get: async (cid: CID) => pins.find((pin) => pin.cid.equals(cid)) },
  connector: { blockGetLocal: from(local) },
  members: { fetchNow: from(remote) },
  reachesAll: () =>
    reachesAllServers(
      { peerId: testPeer(1), connectedPeers: () => connected.map((number) => testPeer(number)) },
      (['server', 'server', 'tab'] as const).map((kind, index) => ({ id: testPeer(index + 1), kind }))
    ),
  clock: systemClock
})

it.each<[string, boolean, Situation]>([
  ['unknown content', true, {}],
  ['the rest of an interrupted fetch', true, { local: blocks.slice(1) }],
  ['an external pin', true, { pins: [external], local: blocks }],
  ['an added pin whose holders are offline', false, { pins: [added] }],
  ['the other CID version of an added pin', false, { pins: [pinWith(root.cid.toV1())] }],
  ['content that is stored here without a pin', false, { local: blocks }],
  ['content that another peer stores without a pin', false, { remote: blocks }]
])('treats a pin of %s as external: %s', async (_, expected, situation) => {
  expect(await isExternal(componentsOf(situation), root.cid, 'pin')).toBe(expected)
  expect(await isExternal(componentsOf(situation), `/ipfs/${root.cid}/file`, 'pin')).toBe(expected)
})

it.each<[string, boolean, Situation]>([
  ['unknown content', true, {}],
  ['unknown content while a server is offline', false, { connected: [3] }],
  ['an external pin while a server is offline', true, { pins: [external], connected: [] }],
  ['an added pin', false, { pins: [added] }]
])('treats a read of %s as external: %s', async (_, expected, situation) => {
  expect(await isExternal(componentsOf(situation), root.cid, 'read')).toBe(expected)
})

it.each<[string, (pin: Pin) => Pin]>([
  ['the pinset', (pin) => decodePin(encodePin(pin))],
  ['RPC', (pin) => decode(pinSchema, encode(pinSchema, pin))],
  ['the Raft log', (pin) => readCommand(makeCommand(pin, 'pin').data.slice()).pin]
])('keeps the mark in %s, and ignores one that was copied from another CID', (_, transfer) => {
  const summary = ({ external, metadata }: Pin) => [external === true, metadata]
  const copied = { ...added, metadata: { a: 'b', [externalKey]: root.cid.toV1().toString() } }
  expect([external, added, copied].map(transfer).map(summary)).toEqual(
    [true, false, false].map((is) => [is, { a: 'b' }])
  )
})
