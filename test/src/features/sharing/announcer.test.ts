/** Tests the schedule of provider records, with a simulated DHT and a manual clock. */
import type { PeerId } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import { identity } from 'multiformats/hashes/identity'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import type { AnnouncerComponents, ProviderNetwork } from '../../../../src/features/sharing/announcer.ts'
import { Announcer } from '../../../../src/features/sharing/announcer.ts'
import { distance, positionOf, replication, sharedRadius } from '../../../../src/features/sharing/keyspace.ts'
import type { Serve } from '../../../../src/features/sharing/public-content.ts'
import { entryAnnouncer } from '../../../../src/features/sharing/public-entries.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { testCid, testPeers } from '../../../contract/values.ts'
import { TestContent } from './content.ts'

const hour = 3_600_000
const positionOfCid = ({ multihash }: CID): string => positionOf(multihash.bytes)

class SimulatedDht implements ProviderNetwork {
  readonly #servers = testPeers(200).map((id) => ({ id, position: positionOf(id.toMultihash().bytes) }))
  /** The servers that last received each key, by its position. */
  readonly records = new Map<string, readonly PeerId[]>()
  readonly lookups: string[] = []
  sent = 0
  confirmations = replication
  shortfall: string | undefined
  onLookup = (): void => {}

  closest (position: string): ReadonlyArray<{ id: PeerId, distance: bigint }> {
    return this.#servers.map((server) => ({ id: server.id, distance: distance(position, server.position) }))
      .sort((a, b) => a.distance < b.distance ? -1 : 1).slice(0, replication)
  }

  lookup: ProviderNetwork['lookup'] = async (key) => {
    this.lookups.push(positionOf(key))
    this.onLookup()
    const closest = this.closest(positionOf(key))
    return {
      servers: closest.map(({ id }) => id),
      radius: sharedRadius(closest.map((each) => each.distance)),
      shortfall: this.shortfall
    }
  }

  provide: ProviderNetwork['provide'] = async (servers, keys) => {
    for (const key of keys) this.records.set(positionOf(key), servers)
    this.sent += keys.length
    return this.confirmations
  }
}

class TestPeer extends TestContent {
  readonly dht = new SimulatedDht()
  addresses = [multiaddr('/ip4/11.1.0.2/tcp/4011')]
  announcer = this.#create('shared')
  clockOffset = 0

  #create (serve: Serve, list: 'roots' | 'entries' | 'no entries' = 'roots'): Announcer {
    const { content, connector } = this
    const common: Omit<AnnouncerComponents, 'candidates' | 'holds'> = {
      network: this.dht,
      addresses: () => this.addresses,
      store: this.store,
      clock: { now: () => this.clock.now() + this.clockOffset, sleep: this.clock.sleep },
      log: silentLogger.forComponent('announcer')
    }
    const announcer = list === 'roots'
      ? new Announcer({
        ...common,
        candidates: (options) => content.roots(serve, options),
        holds: async (cid, options) => await content.holds(cid, serve, options)
      })
      : entryAnnouncer({ ...common, content, connector }, list === 'entries' ? serve : undefined)
    onTestFinished(async () => await announcer.stop())
    return announcer
  }

  async restart (serve: Serve = 'shared', list?: 'entries' | 'no entries'): Promise<void> {
    await this.announcer.stop()
    this.announcer = this.#create(serve, list)
    await this.announcer.start()
    await this.idle()
  }

  /** Waits until the announcer's two loops and the indexer sleep. */
  async idle (): Promise<void> {
    await this.clock.advance(0)
    await vi.waitFor(() => expect(this.clock.waiting).toBe(3), { interval: 1 })
  }

  /** Lets time pass as if the machine had been suspended, and then waits for the next check. */
  async skip (ms: number): Promise<void> {
    this.clockOffset += ms - 600_000
    await this.clock.advance(600_000)
    await this.idle()
  }

  hold (number: number, isShared = true): CID {
    const cid = testCid(number)
    this.local.set(blockKey(cid), new Uint8Array())
    this.set(cid, isShared)
    return cid
  }

  set (cid: CID, isShared: boolean): void {
    this.pin(cid, { metadata: isShared ? { [shareKey]: cid.toString() } : {} })
    this.announcer.changed(cid)
  }
}

async function started (roots: number): Promise<TestPeer> {
  const peer = new TestPeer()
  for (let number = 1; number <= roots; number++) peer.hold(number)
  await peer.restart()
  return peer
}

it('sends each root to its closest servers, with one lookup for many roots', async () => {
  const { dht, announcer } = await started(1200)
  expect(await announcer.counts()).toEqual({ roots: 1200, announced: 1200, error: '' })
  expect([dht.records.size, dht.sent]).toEqual([1200, 1200])
  expect(dht.lookups.length).toBeLessThan(50)
  const misplaced = [...dht.records].filter((_, at) => at % 5 === 0).filter(([position, servers]) =>
    dht.closest(position).slice(0, 10).some(({ id }) => !servers.includes(id))
  )
  expect(misplaced).toEqual([])
})

it('sends a record even if few of its closest servers respond, but repeats it', async () => {
  const peer = await started(0)
  peer.dht.shortfall = 'too few'
  peer.hold(1)
  await peer.idle()
  expect([peer.dht.records.size, await peer.announcer.counts()]).toEqual([1, {
    roots: 1,
    announced: 0,
    error: 'too few'
  }])
  peer.dht.shortfall = undefined
  await peer.skip(hour)
  expect(await peer.announcer.counts()).toEqual({ roots: 1, announced: 1, error: '' })
})

it('announces a root once it is shared and held, and never a private one', async () => {
  const peer = await started(0)
  const [secret, missing, inline] = [
    peer.hold(1, false),
    testCid(2),
    CID.createV1(0x55, identity.digest(Uint8Array.of(1)))
  ]
  peer.local.set(blockKey(inline), Uint8Array.of(1))
  for (const cid of [missing, inline]) peer.set(cid, true)
  await peer.skip(23 * hour)
  expect(peer.dht.lookups).toEqual([])
  peer.hold(2)
  await peer.idle()
  expect([...peer.dht.records.keys()]).toEqual([positionOfCid(missing)])
  await peer.restart('all')
  expect(peer.dht.records.has(positionOfCid(secret))).toBe(true)
  await peer.restart('shared')
  expect(await peer.announcer.counts()).toMatchObject({ roots: 1, announced: 1 })
})

it('stops announcing a root that is unshared, also during a lookup or while the peer is down', async () => {
  const peer = await started(3)
  peer.set(testCid(1), false)
  await peer.idle()
  expect(await peer.announcer.counts()).toMatchObject({ roots: 2, announced: 2 })
  await peer.announcer.stop()
  peer.pins.delete(testCid(2).toString())
  peer.dht.onLookup = () => peer.pin(testCid(3))
  peer.clockOffset += 23 * hour
  await peer.restart()
  expect(peer.dht.lookups.at(-1)).toBe(positionOfCid(testCid(3)))
  expect(peer.dht.sent).toBe(3)
  expect(await peer.announcer.counts()).toMatchObject({ roots: 0 })
})

it('announces all roots again after 22 hours, and not at each start', async () => {
  const peer = await started(5)
  await peer.skip(21 * hour)
  await peer.restart()
  expect(peer.dht.sent).toBe(5)
  await peer.skip(hour)
  expect(peer.dht.sent).toBe(10)
})

it('announces again when the clock is set back, and when the peer has a new address', async () => {
  const peer = await started(1)
  await peer.skip(-hour)
  expect(peer.dht.sent).toBe(2)
  peer.addresses = [multiaddr('/ip4/11.2.0.2/tcp/4011')]
  await peer.skip(hour / 2)
  expect(peer.dht.sent).toBe(3)
  peer.addresses = [multiaddr('/ip4/11.3.0.2/tcp/4011')]
  await peer.skip(hour / 2)
  expect(peer.dht.sent).toBe(3)
  await peer.skip(hour / 2)
  expect(peer.dht.sent).toBe(4)
})

it.each<[string, (peer: TestPeer) => unknown]>([
  ['only 9 of 20 DHT servers stored the records', ({ dht }) => dht.confirmations = 9],
  ['the machine has no public address', (peer) => peer.addresses = []],
  ['offline', ({ dht }) => dht.onLookup = () => expect.fail('offline')]
])('counts only confirmed records that have not expired, and retries: %s', async (error, breakIt) => {
  const peer = await started(1)
  const { addresses, announcer } = peer
  breakIt(peer)
  peer.hold(2)
  await peer.idle()
  expect(await announcer.counts()).toEqual({ roots: 2, announced: 1, error })
  await peer.skip(49 * hour)
  expect(await announcer.counts()).toEqual({ roots: 2, announced: 0, error })
  Object.assign(peer.dht, { confirmations: 10, onLookup: () => {} })
  peer.addresses = addresses
  await peer.skip(600_000)
  expect(await announcer.counts()).toEqual({ roots: 2, announced: 2, error: '' })
})

describe('the files and folders inside a root', () => {
  const expectAnnounced = async (peer: TestPeer, cids: readonly CID[]): Promise<void> =>
    await vi.waitFor(async () => {
      await peer.idle()
      expect(await peer.announcer.counts()).toMatchObject({ roots: cids.length, announced: cids.length })
      expect([...peer.dht.records.keys()].toSorted()).toEqual(cids.map(positionOfCid).toSorted())
    }, { timeout: 20_000 })

  async function withFolder (peer: TestPeer, text: string) {
    const [file, small] = [await peer.file([`${text} 1`, `${text} 2`]), await peer.block(text)]
    const inner = await peer.directory({ file, again: file })
    return { root: await peer.directory({ inner, small }), entries: [inner, file, small] }
  }

  it('are announced without their chunks, whether they were shared before or after the start', async () => {
    const peer = new TestPeer()
    const [before, after] = [await withFolder(peer, 'before'), await withFolder(peer, 'after')]
    await peer.share(before.root)
    await peer.restart('shared', 'entries')
    await expectAnnounced(peer, before.entries)
    await peer.share(after.root)
    await expectAnnounced(peer, [...before.entries, ...after.entries])
    await peer.restart('shared', 'no entries')
    expect(await peer.announcer.counts()).toMatchObject({ roots: 0 })
  })

  it('are never looked up for a private or direct pin, even if the gateway serves all', async () => {
    const peer = new TestPeer({ serve: 'all' })
    await peer.restart('shared', 'entries')
    const [hidden, direct] = [await withFolder(peer, 'private'), await withFolder(peer, 'direct')]
    peer.pin(hidden.root)
    peer.pin(direct.root)
    await Promise.all([peer.indexed(hidden.root), peer.indexed(direct.root)])
    await peer.share(direct.root, { mode: 'direct' })
    await peer.idle()
    await peer.skip(23 * hour)
    expect(peer.dht.lookups).toEqual([])
  })

  it('follow the current version of a name, and end with the last root that contains them', async () => {
    const peer = new TestPeer()
    await peer.restart('shared', 'entries')
    const [kept, old, added] = [await peer.block('kept'), await peer.block('old'), await peer.block('added')]
    peer.publish('site', await peer.directory({ kept, old }))
    await expectAnnounced(peer, [kept, old])
    peer.dht.records.clear()
    const { root } = peer.publish('site', await peer.directory({ kept, added }))
    await peer.indexed(root)
    const other = await peer.share(await peer.directory({ added }))
    peer.publish('site', await peer.directory({ kept }), { shared: false })
    await vi.waitFor(async () => expect(await peer.announcer.counts()).toMatchObject({ roots: 1 }))
    peer.dht.records.clear()
    await peer.skip(23 * hour)
    await expectAnnounced(peer, [added])
    peer.unpin(other)
    await vi.waitFor(async () => expect(await peer.announcer.counts()).toMatchObject({ roots: 0 }))
  })
})
