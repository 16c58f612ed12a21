/** Tests that uploads in a small cluster go to peers that respond, although the metrics of others are still valid. */
import { CarBufferWriter } from '@ipld/car'
import { describe, expect, it, vi } from 'vitest'
import type { AddEntry, AddOptions } from '../../../../src/content/adder/adder.ts'
import { defaultPinOptions, pinWith } from '../../../../src/model/pin/pin.ts'
import { decodeMetric } from '../../../../src/network/monitor/metric-codec.ts'
import { metricsTopic } from '../../../../src/network/monitor/pubsub-monitor.ts'
import { DialError } from '../../../../src/network/transport/errors.ts'
import type { PubSubMessage } from '../../../../src/network/transport/transport.ts'
import { each, rawBlock } from '../../../contract/ipfs-connector.ts'
import { collect } from '../../../contract/values.ts'
import type { Member as MemoryTransport } from '../../../doubles/memory-member.ts'
import { EditingCluster, factors, holdersOf, ids } from '../../features/editing/editing-cluster.ts'
import type { Member, MemberOptions } from '../test-cluster.ts'

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
const file = (bytes: Uint8Array): AsyncIterable<AddEntry> =>
  each([{ kind: 'file', path: 'file', content: each([bytes]) }])

const add = async ({ peer }: Member, bytes: Uint8Array, options: Partial<AddOptions> = {}): Promise<unknown> =>
  await collect(peer.add(file(bytes), { pin: defaultPinOptions, ...options }))

/** The ways to store new content with the default number of copies. */
const uploads: Record<string, (member: Member, text: string) => Promise<unknown>> = {
  'an add': async (member, text) => await add(member, bytesOf(text)),
  'an add of known size': async (member, text) => await add(member, bytesOf(text), { size: text.length }),
  'a sharded add': async (member, text) => await add(member, bytesOf(text), { shard: true }),
  'a CAR import': async (member, text) => {
    const block = await rawBlock(text)
    const car = CarBufferWriter.createWriter(new ArrayBuffer(1000), { roots: [block.cid] })
    return await add(member, car.write(block).close(), { format: 'car' })
  },
  'a publish': async ({ peer }, text) =>
    await peer.names?.publish(text, { kind: 'file', entries: file(bytesOf(text)) }),
  'a restore of a backup': async ({ peer }, text) => {
    const block = await rawBlock(text)
    return await peer.backup?.pinImport({ pin: pinWith(block.cid, {}), size: text.length, blocks: each([block]) })
  }
}

/** Starts an uploader, a spare server, and a server that allocations prefer for its free space. */
async function setUp (options: MemberOptions = {}) {
  const cluster = await EditingCluster.of({ ...factors(2), ...options }, {}, { storageMax: 10n ** 15n })
  const [uploader, spare, roomy] = [cluster.at(0), cluster.at(1), cluster.at(2)]
  const holders = async (): Promise<string[][]> =>
    (await collect(uploader.peer.pins())).map(holdersOf).filter(({ length }) => length > 0)
  const state = (): string | undefined => uploader.peer.members?.().find(({ id }) => id.equals(roomy.id))?.state

  /** Delivers the last ping of `roomy` only after the uploader has found that it is gone. */
  const stopAfterLastPing = async (): Promise<void> => {
    const pings: PubSubMessage[] = []
    spare.transport.pubsub.subscribe(metricsTopic, (message) => {
      if (message.from.equals(roomy.id) && decodeMetric(message.data).name === 'ping') pings.push(message)
    })
    await roomy.peer.announce()
    await cluster.network.settled()
    cluster.network.partition([roomy.id])
    await cluster.until(() => expect(state()).toBe('silent'))
    const transport = uploader.transport as MemoryTransport
    transport.receive('late', pings.at(-1) ?? expect.unreachable(), undefined)
    await cluster.until(() => expect(state()).toBe('present'))
  }

  /** Makes the dials between the uploader and `roomy` fail after 10 s. Pings still pass through `spare`. */
  const blockDials = (): void => {
    for (const [{ transport }, { id }] of [[uploader, roomy], [roomy, uploader]] as const) {
      const connect = transport.connect.bind(transport)
      vi.spyOn(transport, 'connect').mockImplementation(async (target, abort) => {
        if (String(target) !== String(id)) return await connect(target, abort)
        await cluster.clock.sleep(10_000, abort)
        throw new DialError('no response')
      })
    }
    cluster.network.disconnect(uploader.id, roomy.id)
  }
  return { cluster, uploader, spare, roomy, holders, state, stopAfterLastPing, blockDials }
}

describe.each(Object.entries(uploads))('%s', (_, upload) => {
  it('replaces a server that stopped just after its last ping', async () => {
    const { uploader, spare, roomy, holders, stopAfterLastPing } = await setUp()
    await upload(uploader, 'before')
    expect((await holders()).flat()).toContain(String(roomy.id))
    await stopAfterLastPing()
    for (let number = 0; number < 5; number++) await upload(uploader, `after-${number}`)
    expect((await holders()).filter((each) => String(each) === String(ids(uploader, spare)))).toHaveLength(5)
  })
})

it('gives the next version of a name to another server if a holder has stopped', async () => {
  const { uploader, spare, holders, stopAfterLastPing } = await setUp()
  const publish = async (text: string): Promise<unknown> =>
    await uploader.peer.names?.publish('name', { kind: 'file', entries: file(bytesOf(text)) })
  await publish('first')
  await stopAfterLastPing()
  await publish('second')
  expect(await holders()).toContainEqual(ids(uploader, spare))
})

it('replaces a stopped server in an upload of a tab', async () => {
  const { cluster, uploader, spare, holders, stopAfterLastPing } = await setUp({
    ...factors(1),
    lightPeer: { keepEverywhere: false }
  })
  await stopAfterLastPing()
  await cluster.run(add(uploader, bytesOf('from a tab')))
  expect(await holders()).toEqual([ids(spare)])
})

it('keeps a stopped server as an extra holder if no other one is left', async () => {
  const { cluster, uploader, holders, stopAfterLastPing } = await setUp(factors(2, 3))
  await stopAfterLastPing()
  await add(uploader, bytesOf('two of three'))
  expect(await holders()).toEqual([ids(...cluster.members)])
})

it('opens no stream to a connected holder but that for the blocks', async () => {
  const { uploader, roomy } = await setUp(factors(1))
  const streams = vi.spyOn(uploader.transport, 'openStream')
  await add(uploader, bytesOf('connected'))
  expect(streams.mock.calls.map(([peer]) => String(peer))).toEqual(ids(roomy))
})

describe('a server that is heard only through gossip', () => {
  it('is used if it can be dialed', async () => {
    const { cluster, uploader, roomy, holders, state, blockDials } = await setUp(factors(1))
    blockDials()
    await cluster.clock.advance(40_000)
    vi.restoreAllMocks()
    expect([state(), ids(roomy)]).toEqual([
      'present',
      expect.not.arrayContaining(uploader.transport.connectedPeers().map(String))
    ])
    await add(uploader, bytesOf('dialed'))
    expect(await holders()).toEqual([ids(roomy)])
  })

  it.each([[2, 2], [2, 3]])('delays only the first uploads if it cannot, with %i to %i copies', async (min, max) => {
    const { cluster, uploader, roomy, holders, state, blockDials } = await setUp(factors(min, max))
    blockDials()
    await cluster.clock.advance(40_000)
    await cluster.run(add(uploader, bytesOf('first')))
    // A later ping does not show that the server can be dialed now.
    await roomy.peer.announce()
    await cluster.network.settled()
    // The clock stands still, so an upload that waited for a dial would never end.
    for (let number = 0; number < 5; number++) await add(uploader, bytesOf(`later ${number}`))
    expect((await holders()).map(({ length }) => length)).toEqual(Array<number>(6).fill(max))
    expect(state()).toBe('present')

    vi.restoreAllMocks()
    await cluster.clock.advance(60_000)
    const received = vi.spyOn(roomy.connector, 'blockPutStream')
    await add(uploader, bytesOf('reachable again'))
    expect(received).toHaveBeenCalled()
  })

  it('is looked up by a tab that does not know its addresses', async () => {
    const remember = vi.fn(async () => void vi.restoreAllMocks())
    const { cluster, uploader, roomy, holders } = await setUp({
      ...factors(1),
      lightPeer: { keepEverywhere: false },
      components: { addressBook: { remember } }
    })
    cluster.network.disconnect(uploader.id, roomy.id)
    const connect = uploader.transport.connect.bind(uploader.transport)
    vi.spyOn(uploader.transport, 'connect').mockImplementation(async (target, abort) => {
      if (String(target) === String(roomy.id)) throw new DialError('no known addresses')
      return await connect(target, abort)
    })
    await add(uploader, bytesOf('looked up'), { pin: { ...defaultPinOptions, userAllocations: [roomy.id] } })
    expect(await holders()).toEqual([ids(roomy)])
  })
})
