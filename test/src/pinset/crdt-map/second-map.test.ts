/** Tests a peer that runs a second CRDT map, such as a ledger, alongside its pinset. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger, stopAll, systemClock } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { bitswapExchange } from '../../../../src/network/exchange/bitswap.ts'
import { ServedBlocks } from '../../../../src/network/exchange/served-blocks.ts'
import { createCrdtConsensus } from '../../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { CrdtMap } from '../../../../src/pinset/crdt-map/crdt-map.ts'
import { encodeBlock } from '../../../../src/pinset/crdt/block.ts'
import { encodeBroadcast } from '../../../../src/pinset/crdt/broadcast.ts'
import { multihashKey } from '../../../../src/pinset/crdt/names.ts'
import type { View } from '../../../../src/pinset/records/view.ts'
import { linesOf, testPin } from '../../../contract/consensus.ts'
import { collect, testPeer } from '../../../contract/values.ts'
import { createMemoryNetwork, type MemoryNetwork } from '../../../doubles/memory-network.ts'
import { readItem, readParts } from './read-records.ts'

interface Entry {
  readonly author: string
  readonly amount: number
}

const encode = (amount: number): Uint8Array => new TextEncoder().encode(String(amount))
const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)

const entryView: View<Entry> = {
  version: 1,
  read: (key, value) => ({ author: key.split('/').at(-1) ?? '', amount: Number(text(value)) }),
  part: ({ author, amount }) => ({ tag: 0, bytes: new TextEncoder().encode(`${author} ${amount}`) }),
  entries: () => []
}

/** Opens a peer whose pinset and ledger share one store, one block exchange and one transport. */
async function openPeer (network: MemoryNetwork, number: number) {
  const transport = network.join(testPeer(number))
  const store = new MemoryStore()
  const served = new ServedBlocks()
  const exchange = bitswapExchange({ transport, blocks: served, logger: silentLogger })
  const shared = { store, exchange, pubsub: transport.pubsub, streams: transport, clock: systemClock }
  const pins = createCrdtConsensus({
    ...shared,
    monitor: { latestValid: () => [] },
    peerId: transport.peerId,
    hooks: { pinned: () => {}, unpinned: () => {} },
    logger: silentLogger
  })
  const changedKeys: string[] = []
  const ledger = new CrdtMap<Entry>({
    ...shared,
    isTrusted: () => true,
    logger: silentLogger.forComponent('ledger')
  }, {
    topic: 'ledger',
    namespace: '/c-ledger',
    syncProtocol: '/pinswarm/sync/1.0.0/ledger',
    view: entryView,
    rules: {
      refusal: async (_key, value) => {
        await Promise.resolve()
        if (value === undefined) return 'keys cannot be deleted'
        return Number.isSafeInteger(Number(text(value))) ? undefined : 'not an amount'
      }
    },
    onChange: (key) => {
      changedKeys.push(key)
    }
  })
  served.add(pins.blocks)
  served.add(ledger.blocks)
  const parts = [transport, exchange, pins, ledger]
  for (const part of parts) await part.start()
  onTestFinished(() => stopAll(parts))
  return { transport, store, pins, ledger, changedKeys }
}

const entriesOf = async (ledger: CrdtMap<Entry>): Promise<readonly string[]> =>
  (await collect(readParts(ledger.records))).flat().map(text)

it('a second map syncs independently of the pinset, although both use the same block exchange', async () => {
  const network = createMemoryNetwork()
  const one = await openPeer(network, 1)
  const other = await openPeer(network, 2)
  await one.ledger.write({ key: '/day/1/one', value: encode(5) })
  await one.pins.log.put(testPin(1, { name: 'a pin' }))
  await network.connectAll()
  await other.ledger.write({ key: '/day/1/other', value: encode(7) })
  await other.ledger.write({ key: '/day', value: encode(1) })
  for (const { ledger, pins } of [one, other]) {
    await vi.waitFor(async () => {
      expect(await entriesOf(ledger)).toEqual(['day 1', 'one 5', 'other 7'])
      expect(await linesOf(pins)).toHaveLength(1)
    })
    expect(await readItem(ledger.records, entryView, '/day/1/other')).toEqual({ author: 'other', amount: 7 })
  }
  expect((await collect(readParts(one.ledger.records, { prefix: '/day/' }))).flat().map(text)).toEqual([
    'one 5',
    'other 7'
  ])

  await one.pins.stop()
  await one.pins.clean()
  expect(await entriesOf(one.ledger)).toHaveLength(3)
  expect(one.ledger.records.count()).toBe(3)
})

it("a map's validation rules can refuse single changes, based only on their key and value", async () => {
  const network = createMemoryNetwork()
  const honest = await openPeer(network, 1)
  const hostile = await openPeer(network, 2)
  await honest.ledger.write({ key: '/kept', value: encode(1) })
  await expect(honest.ledger.write({ key: '/x', value: new TextEncoder().encode('much') })).rejects.toMatchObject({
    name: 'ChangeRefusedError',
    message: 'not an amount'
  })
  await expect(honest.ledger.write({ key: '/kept' })).rejects.toThrow('keys cannot be deleted')
  await expect(honest.ledger.write({ key: '/a//b', value: encode(1) })).rejects.toThrow('its normalized form is /a/b')
  await expect(honest.ledger.write({ key: '../x', value: encode(1) })).rejects.toThrow('its normalized form is none')

  const [head] = honest.ledger.stats().heads
  if (head === undefined) throw new Error('nothing was written')
  const evil = encodeBlock({
    elements: [{ key: '/bad', value: new TextEncoder().encode('much') }, { key: '/good', value: encode(2) }],
    tombstones: [{ key: '/kept', id: multihashKey(head.cid) }],
    priority: 2
  }, [head.cid])
  await hostile.store.batch([{ type: 'put', key: `/c-ledger/b${evil.id}`, value: evil.bytes }])
  await network.connectAll()
  await hostile.transport.pubsub.publish('ledger', encodeBroadcast([evil.cid]))
  await vi.waitFor(async () => {
    expect(await entriesOf(honest.ledger)).toEqual(['good 2', 'kept 1'])
  })
  expect(honest.changedKeys).toEqual(['/kept', '/good'])
  expect(await honest.ledger.blocks.get(evil.cid)).toEqual(evil.bytes)
})
