/**
 * Tests the states in the member list (`present`, `awaited`, `silent`, `gone`) as peers connect, disconnect and
 * restart.
 */
import type { PeerId } from '@libp2p/interface'
import { expect, it, vi } from 'vitest'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { decodeMember, encodeMember } from '../../../../src/cluster/members/member-records.ts'
import type { Member } from '../../../../src/cluster/types.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { testCid, testPeer } from '../../../contract/values.ts'
import type { Member as Running } from '../test-cluster.ts'
import { runningCluster, seeded, TestCluster } from '../test-cluster.ts'

const day = 24 * 3_600_000

/** Returns the name, state and kind of every other peer in the given peer's member list. */
const seenBy = (
  { peer, id }: Running
): ReadonlyArray<readonly [name: string, state: Member['state'], kind: Member['kind']]> =>
  (peer.members?.() ?? []).filter((member) => !member.id.equals(id)).map(({ name, state, kind }) =>
    [name, state, kind] as const
  ).toSorted(([one], [other]) => one.localeCompare(other))

function changesAt ({ peer }: Running): string[] {
  const changes: string[] = []
  peer.addEventListener('member:changed', ({ detail: { name, state } }) => {
    changes.push(`${name} ${state}`)
  })
  return changes
}

it('marks a disconnected server as "silent" with its last-seen time, and as "present" when it returns', async () => {
  const cluster = await runningCluster(3)
  const one = cluster.at(0)
  const lost = cluster.at(2)
  const changes = changesAt(one)
  await cluster.until(() => {
    expect(seenBy(one)).toEqual([['peer-2', 'present', 'server'], ['peer-3', 'present', 'server']])
  })
  const left = cluster.clock.now()
  cluster.network.partition([lost.id])
  await cluster.until(() => {
    expect(seenBy(one)).toContainEqual(['peer-3', 'silent', 'server'])
  }, 5_000)
  const { lastSeen } = (one.peer.members?.() ?? []).find(({ state }) => state === 'silent') ?? {}
  expect(lastSeen).toBeGreaterThan(left - 16_000)
  expect(lastSeen).toBeLessThanOrEqual(left)
  await cluster.clock.advance(40_000)
  // By now the peer is no longer in the peerset, which behaves as in Go, but it is still in the member list.
  expect((await one.peer.consensus.peerset.peers()).map(String)).not.toContain(lost.id.toString())
  expect(seenBy(one)).toContainEqual(['peer-3', 'silent', 'server'])
  cluster.network.heal()
  await cluster.until(() => {
    expect(seenBy(one)).toContainEqual(['peer-3', 'present', 'server'])
  }, 45_000)
  expect(changes.filter((change) => change.startsWith('peer-3'))).toEqual(['peer-3 silent', 'peer-3 present'])
})

it('does not remember a tab as a server because a pin was allocated to it before its first ping', async () => {
  const [cluster, store] = [new TestCluster(), new MemoryStore()]
  const [server, tab] = [
    cluster.create({ components: { store } }),
    cluster.create({ lightPeer: { keepEverywhere: false } })
  ]
  await server.peer.start()
  await cluster.clock.advance(10_000)
  await server.peer.consensus.log.put({ ...pinWith(testCid(1), {}), allocations: [tab.id] })
  await cluster.until(async () => expect(await store.has(`/member/${tab.id.toString()}`)).toBe(true))
  await tab.peer.start()
  await cluster.network.connectAll()
  await cluster.until(() => expect(seenBy(server)).toEqual([['peer-2', 'present', 'tab']]))
  await cluster.until(async () => expect(await store.has(`/member/${tab.id.toString()}`)).toBe(false))
})

it('removes a closed browser tab from the peer list', async () => {
  const cluster = new TestCluster()
  const [server, tab] = [cluster.create(), cluster.create({ lightPeer: { keepEverywhere: false } })]
  await cluster.start()
  const changes = changesAt(server)
  await cluster.until(() => {
    expect(seenBy(server)).toEqual([['peer-2', 'present', 'tab']])
  })
  await tab.peer.stop()
  await cluster.until(() => {
    expect(seenBy(server)).toEqual([])
  }, 45_000)
  expect(changes.at(-1)).toBe('peer-2 gone')
})

it('lists known peers as "awaited" after a restart, and as "silent" if no ping arrives', async () => {
  const cluster = new TestCluster()
  const store = new MemoryStore()
  const [first] = [cluster.create({ components: { store } }), cluster.create()]
  await cluster.start()
  await cluster.until(() => {
    expect(seenBy(first)).toHaveLength(1)
  })
  await first.peer.stop()

  const later = new TestCluster()
  const again = later.create({ components: { store } })
  await again.peer.start()
  await later.until(() => {
    expect(seenBy(again)).toEqual([['peer-2', 'awaited', 'server']])
  }, 10_000)
  await later.until(() => {
    expect(seenBy(again)).toEqual([['peer-2', 'silent', 'server']])
  }, 50_000)
})

it('a peer without other members scans the pinset on its first start, but not after a restart', async () => {
  const store = new MemoryStore()
  const reads = async (): Promise<number> => {
    const cluster = new TestCluster()
    const { peer } = cluster.create({ components: { store } })
    const listed = vi.spyOn(peer.consensus.log.pinset, 'listed')
    await peer.start()
    await cluster.clock.advance(5_000)
    await peer.stop()
    return listed.mock.calls.length
  }
  expect(await reads()).toBe(1)
  expect(await reads()).toBe(0)
})

it('forgets a server that was online only briefly after a week, unless pins are allocated to it', async () => {
  const cluster = new TestCluster()
  const store = new MemoryStore()
  const [idle, holder] = [testPeer(71), testPeer(72)]
  const lastSeen = cluster.clock.now() - 8 * day
  await store.batch(
    [idle, holder].map((peer) => ({
      type: 'put',
      key: `/member/${peer.toString()}`,
      value: encodeMember({
        name: peer.equals(idle) ? 'idle' : 'holder',
        lastSeen,
        firstSeen: lastSeen,
        isHolder: true
      })
    }))
  )
  const one = cluster.create({ components: { store } })
  await one.peer.start()
  await one.peer.consensus.log.put({
    ...pinWith(testCid(1), { replicationFactorMin: 1, replicationFactorMax: 1 }),
    allocations: [holder]
  })
  // Alone, the peer cannot tell a week from a wrong clock.
  await cluster.clock.advance(180_000)
  expect(seenBy(one).map(([name]) => name).toSorted()).toEqual(['holder', 'idle'])
  await cluster.start([cluster.create()])
  await cluster.until(() => {
    expect(seenBy(one)).toEqual([['holder', 'silent', 'server'], ['peer-2', 'present', 'server']])
  })
})

it('keeps a dead server until an operator removes it, except on peers that cannot act on it', async () => {
  const cluster = new TestCluster()
  const [server, dead] = [cluster.create(), cluster.create()]
  const others = [
    cluster.create({ followerMode: true }),
    cluster.create({ lightPeer: { keepEverywhere: false } }),
    cluster.create({ crdt: { trustedPeers: [server.id] } })
  ]
  await cluster.start()
  const skip = async (time: number): Promise<void> => {
    await cluster.clock.advance(60_000)
    const { now } = cluster.clock
    cluster.clock.now = () => now() + time
    await cluster.clock.advance(180_000)
  }
  const listsDead = (peer: Running): boolean => seenBy(peer).some(([name]) => name === 'peer-2')
  await skip(day)
  expect(others.map(listsDead)).toEqual([true, true, true])
  await dead.peer.stop()
  await skip(30 * day)
  expect(others.map(listsDead)).toEqual([false, false, false])
  expect(seenBy(server)).toContainEqual(['peer-2', 'silent', 'server'])
  await server.peer.peerRemove(dead.id)
  expect(listsDead(server)).toBe(false)
})

it('lets the last ping of a removed peer expire, and does not list it again', async () => {
  const cluster = await runningCluster(2)
  const [one, dead] = [cluster.at(0), cluster.at(1)]
  await cluster.clock.advance(2_000)
  cluster.network.partition([dead.id])
  await cluster.until(() => expect(seenBy(one)).toEqual([['peer-2', 'silent', 'server']]))
  expect(one.peer.metrics('ping')).toHaveLength(2)
  await one.peer.peerRemove(dead.id)
  await cluster.clock.advance(2_000)
  expect([one.peer.metrics('ping').length, seenBy(one)]).toEqual([1, []])
})

it('stores peer records and scans the pinset on schedule even if the clock is set back', async () => {
  const cluster = new TestCluster()
  const store = new MemoryStore()
  const silent = testPeer(71)
  const lastSeen = cluster.clock.now() - 10 * day
  const keyOf = (peer: PeerId): string => `/member/${peer.toString()}`
  await store.batch([{
    type: 'put',
    key: keyOf(silent),
    value: encodeMember({ name: 'silent', lastSeen, firstSeen: lastSeen, isHolder: true })
  }])
  const [one, other] = [cluster.create({ components: { store } }), cluster.create()]
  await cluster.start()
  const { log } = one.peer.consensus
  await log.put({ ...pinWith(testCid(1), { replicationFactorMin: 1, replicationFactorMax: 1 }), allocations: [silent] })
  await cluster.until(() => {
    expect(seenBy(one)).toContainEqual(['silent', 'silent', 'server'])
  })
  await cluster.clock.advance(5_000)
  await log.delete(testCid(1))
  const { now } = cluster.clock
  cluster.clock.now = () => now() - 2 * day
  await cluster.until(async () => {
    expect(seenBy(one)).toEqual([['peer-2', 'present', 'server']])
    const record = await store.get(keyOf(other.id))
    expect(record && decodeMember(record)?.lastSeen).toBeLessThan(now() - day)
  })
})

it('lists peers that are known only from pin allocations, and lets an operator remove them', async () => {
  const cluster = await runningCluster(1)
  const one = cluster.at(0)
  const changes = changesAt(one)
  await one.peer.consensus.log.put({
    ...pinWith(testCid(1), { replicationFactorMin: 1, replicationFactorMax: 1 }),
    allocations: [testPeer(77)]
  })
  await cluster.until(() => {
    expect(seenBy(one)).toEqual([['', 'awaited', 'server']])
  })
  await cluster.until(() => {
    expect(seenBy(one)).toEqual([['', 'silent', 'server']])
  })
  await one.peer.peerRemove(testPeer(77))
  expect(seenBy(one)).toEqual([])
  expect(changes).toEqual([' awaited', ' silent', ' gone'])
})

it('soon forgets the former holders that it knows only from the history of the pinset', async () => {
  const cluster = await runningCluster(2)
  const one = cluster.at(0)
  const { log } = one.peer.consensus
  await cluster.until(() => expect(seenBy(one)).toHaveLength(1))
  const changes = changesAt(one)
  const allocate = async (holder: PeerId): Promise<void> =>
    await log.put({
      ...pinWith(testCid(1), { replicationFactorMin: 1, replicationFactorMax: 1 }),
      allocations: [holder]
    })
  await allocate(testPeer(77))
  await allocate(one.id)
  await cluster.clock.advance(60_000)
  expect(changes.splice(0)).toEqual([' awaited', ' gone'])

  // In a long history, the change that replaces a holder arrives later.
  const scans = vi.spyOn(log.pinset, 'listed')
  await allocate(testPeer(78))
  await cluster.clock.advance(300_000)
  await allocate(one.id)
  await cluster.clock.advance(300_000)
  expect(changes).toEqual([' awaited', ' silent', ' gone'])
  expect(scans.mock.calls.length).toBeLessThan(10)
})

it('decodes stored peer records and tolerates corrupt ones', () => {
  const random = seeded(7)
  expect(decodeMember(encodeMember({ name: 'é"', lastSeen: 5, isHolder: true }))).toEqual({
    name: 'é"',
    lastSeen: 5,
    isHolder: true,
    isRemoved: false
  })
  const good = encodeMember({ name: 'one', lastSeen: 1_700_000_000_000, isHolder: false, isRemoved: true })
  for (let round = 0; round < 2_000; round++) {
    const bytes = good.slice(0, Math.floor(random() * good.length) + 1)
    bytes[Math.floor(random() * bytes.length)] = Math.floor(random() * 256)
    const read = decodeMember(bytes)
    if (read !== undefined) expect([typeof read.name, typeof read.isHolder]).toEqual(['string', 'boolean'])
  }
})

it('expires pins without a restart after it has failed to load its member records', async () => {
  const store = new MemoryStore()
  const entries = store.entries.bind(store)
  const failing = vi.spyOn(store, 'entries').mockImplementation((range) => {
    if (JSON.stringify(range).includes('/member/')) throw new Error('too many open files')
    return entries(range)
  })
  const cluster = await runningCluster(1, { components: { store }, stateSyncInterval: 10_000 })
  const { peer } = cluster.at(0)
  await peer.pin(testCid(1), { expireAt: cluster.clock.now() + 5000 })
  await cluster.clock.advance(100_000)
  expect(peer.consensus.log.pinset.count()).toBe(1)
  failing.mockRestore()
  await cluster.until(() => expect(peer.consensus.log.pinset.count()).toBe(0), 100_000)
})
