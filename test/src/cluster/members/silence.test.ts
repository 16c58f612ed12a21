/** Tests uploads to a holder whose connection stays open, although it has gone silent or is slow. */
import { describe, expect, it, vi } from 'vitest'
import type { AddEntry, AddOptions } from '../../../../src/content/adder/adder.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { FragileTransport } from '../../../chaos/simulation/fragile-transport.ts'
import { PeerClock } from '../../../chaos/simulation/peer-clock.ts'
import { ProcessState } from '../../../chaos/simulation/process-state.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect, testPeer } from '../../../contract/values.ts'
import { untilAborted } from '../../../contract/waiting.ts'
import { EditingCluster, factors, holdersOf, ids } from '../../features/editing/editing-cluster.ts'
import type { Member, MemberOptions } from '../test-cluster.ts'

const file = (text: string): AsyncIterable<AddEntry> =>
  each([{ kind: 'file', path: 'file', content: each([new TextEncoder().encode(text.padEnd(3000))]) }])

const add = async ({ peer }: Member, text: string, options: Partial<AddOptions> = {}): Promise<unknown> =>
  await collect(peer.add(file(text), { pin: defaultPinOptions, ...options }))

const uploads: Record<string, (member: Member, text: string) => Promise<unknown>> = {
  'an add': add,
  'a repeated add': async (member) => await add(member, 'old'),
  'an add without a pin': async (member, text) => await add(member, text, { noPin: true }),
  'a sharded add': async (member, text) =>
    await add(member, text, { shard: true, chunker: 'size-1000', pin: { ...defaultPinOptions, shardSize: 1500 } }),
  'a publish': async ({ peer }, text) => await peer.names?.publish('name', { kind: 'file', entries: file(text) })
}

/** Starts an uploader, a laptop that allocations prefer for its free space, and further servers. */
async function setUp (options: MemberOptions = {}, ...others: readonly MemberOptions[]) {
  const cluster = new EditingCluster()
  const { clock, network } = cluster
  const [uploaderLife, laptopLife] = [new ProcessState(), new ProcessState()]
  let heardAt: number | undefined
  const transport = network.join(testPeer(1))
  transport.silenceOf = (peer) =>
    peer.equals(transport.peerId) ? undefined : peer.equals(laptop.id) ? clock.now() - (heardAt ?? clock.now()) : 0
  const uploader = cluster.create({
    ...options,
    transport,
    components: { clock: new PeerClock(clock, () => uploaderLife), random: () => 0.5 }
  })
  const laptop = cluster.create({
    storageMax: 10n ** 15n,
    transport: new FragileTransport(network.join(testPeer(2)), laptopLife),
    components: { clock: new PeerClock(clock, () => laptopLife) }
  })
  for (const other of others) cluster.create(other)
  await cluster.start()
  await cluster.run(add(uploader, 'old'))
  const hear = (): void => void (heardAt = clock.now())
  const closeLid = (): void => {
    laptopLife.pause()
    hear()
  }
  const openLid = (): void => {
    laptopLife.resume()
    heardAt = undefined
  }
  /** Lets 10 s pass. The clock then stands still, so work that waits for any longer timeout never ends. */
  const withTenSeconds = async <T>(work: Promise<T>): Promise<T> => {
    work.catch(() => {})
    await vi.waitFor(() => expect(opened).toHaveBeenCalled())
    await clock.advance(10_000)
    return await work
  }
  const opened = vi.spyOn(transport, 'openStream')
  return { cluster, uploader, laptop, uploaderLife, hear, closeLid, openLid, withTenSeconds, [Symbol.dispose]: openLid }
}

describe.each(Object.entries(uploads))('%s', (_, upload) => {
  it('succeeds without a silent holder, and the next one does not wait for it', async () => {
    using world = await setUp()
    world.closeLid()
    await world.withTenSeconds(upload(world.uploader, 'first'))
    await upload(world.uploader, 'second')
  })
})

it('fails if the minimum needs the silent holder, and uses that holder as soon as it is heard again', async () => {
  using world = await setUp(factors(2))
  world.closeLid()
  await expect(world.withTenSeconds(add(world.uploader, 'first'))).rejects.toMatchObject({
    name: 'FewerCopiesError',
    message: expect.stringContaining('the machine has stopped responding') as string
  })
  world.openLid()
  await add(world.uploader, 'second')
})

it('chooses another server instead of a silent one', async () => {
  using world = await setUp(factors(2), {})
  const { cluster, uploader } = world
  world.closeLid()
  await cluster.clock.advance(1000)
  await world.withTenSeconds(add(uploader, 'new', { pin: { ...defaultPinOptions, name: 'new' } }))
  const pins = await collect(uploader.peer.pins())
  expect(holdersOf(pins.find(({ name }) => name === 'new'))).toEqual(ids(uploader, cluster.at(2)))
})

it('reserves the space of an upload while its holder is being contacted', async () => {
  using world = await setUp({ ...factors(1), replicationRepair: true }, { storageMax: 7n * 10n ** 14n })
  const { cluster, uploader, laptop } = world
  world.hear()
  await cluster.clock.advance(1000)
  const adding = ['one', 'two'].map(async (name) =>
    await add(uploader, name, { size: 6e14, pin: { ...defaultPinOptions, name } })
  )
  await cluster.clock.advance(0)
  world.openLid()
  await cluster.run(Promise.all(adding))
  const pins = (await collect(uploader.peer.pins())).filter(({ name }) => name !== '')
  expect(pins.flatMap(holdersOf).toSorted()).toEqual(ids(laptop, cluster.at(2)))
})

it('gives up a holder that goes silent while it stores the blocks', async () => {
  using world = await setUp()
  vi.spyOn(world.laptop.connector, 'blockPutStream').mockImplementation(async function* (blocks, options) {
    for await (const { cid } of blocks) {
      world.closeLid()
      await untilAborted(options)
      yield cid
    }
  })
  await world.withTenSeconds(add(world.uploader, 'new'))
})

it('keeps a holder that responds to no call, as long as data arrives from it', async () => {
  using world = await setUp(factors(2))
  world.closeLid()
  const adding = world.withTenSeconds(add(world.uploader, 'new'))
  const hearing = async (): Promise<void> => {
    for (let count = 0; count < 10; count++) await world.cluster.clock.sleep(6000).then(world.hear)
    world.openLid()
  }
  await world.cluster.run(Promise.all([adding, hearing()]))
})

it('does not count a pause of the uploader against the holder', async () => {
  using world = await setUp(factors(2))
  const { cluster: { clock }, uploader, uploaderLife } = world
  world.closeLid()
  await clock.advance(1000)
  const adding = add(uploader, 'new')
  await clock.advance(2000)
  uploaderLife.pause()
  await clock.advance(12_000)
  uploaderLife.resume()
  await clock.advance(1000)
  world.openLid()
  await world.cluster.run(adding)
})
