/**
 * The next version of the Go CRDT adds a DAG name to deltas (field 4) and heads (field 2). Peers of both versions must
 * be able to share a pinset.
 */
import * as dagPb from '@ipld/dag-pb'
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { concat } from '../../../../src/base/encoding/bytes.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { decodeBlock, encodeBlock, encodeDelta, readBlock } from '../../../../src/pinset/crdt/block.ts'
import { decodeBroadcast } from '../../../../src/pinset/crdt/broadcast.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { PinMap } from '../crdt-map/pin-map.ts'
import { keyOf, valueOf } from './random-dag.ts'

/** Encodes a protobuf field with a short string. */
const textField = (number: number, text: string): Uint8Array =>
  Uint8Array.of(number * 8 + 2, text.length, ...new TextEncoder().encode(text))
const bytesField = (number: number, bytes: Uint8Array): Uint8Array =>
  concat([Uint8Array.of(number * 8 + 2, bytes.length), bytes])

it('a delta with a DAG name keeps its CID, merges normally and is served unchanged', async () => {
  const first = encodeBlock(
    { elements: [{ key: keyOf(1), value: valueOf(1, 'old') }], tombstones: [], priority: 1 },
    []
  )
  const delta = encodeDelta({
    elements: [{ key: keyOf(2), value: valueOf(2, 'new') }],
    tombstones: [{ key: keyOf(1), id: first.id }],
    priority: 2
  })
  const bytes = dagPb.encode({
    Data: concat([delta, textField(4, 'a-dag')]),
    Links: [{ Hash: first.cid, Name: '', Tsize: 0 }]
  })
  const { cid } = readBlock(bytes)
  const replica = new PinMap({ store: new MemoryStore(), logger: silentLogger.forComponent('crdt') })
  await replica.open()
  await replica.merge([first, decodeBlock(cid, bytes)])
  expect((await collect(replica.pinset.pins())).map(({ name }) => name)).toEqual(['new'])
  expect([...replica.heads.values()].map((head) => head.cid.toString())).toEqual([cid.toString()])
  expect(await replica.block(cid)).toEqual(bytes)
})

it('decodes announced heads that carry a DAG name', () => {
  const heads = [1, 2].map((number) =>
    bytesField(1, concat([bytesField(1, testCid(number).bytes), textField(2, 'a-dag')]))
  )
  expect(decodeBroadcast(concat(heads)).map(String)).toEqual([testCid(1), testCid(2)].map(String))
})
