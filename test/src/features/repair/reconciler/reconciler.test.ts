import { expect, it } from 'vitest'
import type { PinReplication, ReplicationState } from '../../../../../src/features/repair/reconciler/report.ts'
import { responseTimeout } from '../../../../../src/network/rpc/rpc.ts'
import { Cluster } from '../../../../runs/repair/simulator/cluster.ts'
import { day, hour, minute } from '../../../../runs/repair/simulator/world.ts'
import { pinJson } from './fixtures.ts'

/** Starts the peers a to e, of which a and b are candidates, and lets the holders fetch `pins` pins. */
async function start (holders: string, { pins = 1, ...settings }: Partial<Cluster> & { pins?: number } = {}) {
  const cluster = Object.assign(new Cluster(1), settings)
  for (const id of 'abcde') cluster.join(id, { repairs: id < 'c', capacity: 1000 })
  for (let index = 0; index < pins; index++) {
    cluster.origins.set(`c${index}`, cluster.now + 2 * minute)
    cluster.pin(cluster.peer('a'), `c${index}`, holders.length, holders.length, holders.split(''))
  }
  await cluster.run(15 * minute)
  return cluster
}

const reportOf = (cluster: Cluster, id = 'a') => cluster.peer(id).reconciler?.findings
const holdersOf = (cluster: Cluster) => cluster.pinAt(cluster.peer('b'), 'c0')?.allocations ?? []

async function listed (cluster: Cluster, state: ReplicationState): Promise<readonly PinReplication[]> {
  const pins: PinReplication[] = []
  for await (const pin of cluster.peer('a').reconciler?.list(state) ?? []) pins.push(pin)
  return pins
}

it('a healthy cluster writes nothing for an hour, and sends one request per peer and scan', async () => {
  const cluster = await start('abcde', { pins: 3, rebalance: true })
  cluster.pin(cluster.peer('a'), 'c0', -1, -1, [])
  cluster.requests = 0
  await cluster.run(hour, 5000)
  expect(cluster.writes).toEqual([])
  // The daily check of a pin may fall into this hour.
  expect(cluster.requests).toBeLessThanOrEqual((12 + 3) * 5)
  expect(reportOf(cluster)).toMatchObject({ pins: 3, overdue: 0 })
  expect(Object.values(reportOf(cluster)?.counts ?? {})).toEqual([0, 0, 0, 0, 0])
  expect(reportOf(cluster, 'b')).toBeUndefined()
})

it('an 8-minute reboot copies nothing', async () => {
  const cluster = await start('de')
  cluster.stop(cluster.peer('e'))
  await cluster.run(8 * minute, 5000)
  cluster.start(cluster.peer('e'))
  await cluster.run(hour)
  expect(cluster.writes).toEqual([])
})

it('does not rest for the time that it has waited for the holders of a new pin', async () => {
  const cluster = await start('de')
  const { reconciler } = cluster.peer('a')
  cluster.pin(cluster.peer('a'), 'c0', 1, 1, ['d'])
  const before = cluster.now += 2 * minute
  cluster.onResponse = () => void (cluster.now += responseTimeout)
  reconciler?.requestScan()
  await reconciler?.tick()
  expect(cluster.now).toBeGreaterThan(before)
  expect(reconciler?.requestScan()).toBe(true)
})

it.for([['cde', 60], ['de', 10]] as const)(
  'a dead holder of %s is replaced after %i minutes',
  async ([holders, grace]) => {
    const cluster = await start(holders)
    cluster.stop(cluster.peer('e'))
    await cluster.run((grace - 1) * minute)
    expect(cluster.writes).toEqual([])
    await cluster.run(7 * minute)
    expect(cluster.writes[0]?.pin?.allocations).toHaveLength(holders.length + 1)
    await cluster.run(hour)
    expect(holdersOf(cluster)).toHaveLength(holders.length)
    expect(holdersOf(cluster)).not.toContain('e')
  }
)

it('the next candidate takes over with the downtime that it measured, and pauses removals', async () => {
  const cluster = await start('cde')
  cluster.stop(cluster.peer('e'))
  await cluster.run(58 * minute)
  cluster.stop(cluster.peer('a'))
  await cluster.run(9 * minute)
  expect(cluster.writes.map(({ author }) => author.id)).toEqual(['b'])
  await cluster.run(6 * minute)
  expect(holdersOf(cluster).toSorted()).toEqual(['b', 'c', 'd'])
})

it('a write by another reconciler pauses removals', async () => {
  const cluster = await start('de')
  const pin = cluster.pinAt(cluster.peer('b'), 'c0')
  cluster.peer('b').reconciler = undefined
  cluster.commit(cluster.peer('b'), 'c0', pin && { ...pin, allocations: ['c', 'd', 'e'] }, true)
  await cluster.run(10 * minute)
  expect(holdersOf(cluster)).toHaveLength(3)
  await cluster.run(7 * minute)
  expect(holdersOf(cluster)).toHaveLength(2)
})

it('a refused candidate withdraws until its requests are accepted', async () => {
  const cluster = await start('de')
  for (const [isRefused, active] of [[true, 'b'], [false, 'a']] as const) {
    cluster.peer('a').isRefused = isRefused
    await cluster.run(7 * minute)
    expect(cluster.peer('c').reconciler?.active).toBe(active)
  }
})

it('a candidate with an incomplete pinset writes nothing, and then withdraws', async () => {
  const cluster = await start('de')
  cluster.peer('a').known |= 1n << 99n
  for (const peer of cluster.peers) peer.draining = new Set('e')
  await cluster.run(9 * minute)
  expect(cluster.writes).toEqual([])
  await cluster.run(3 * minute)
  expect(cluster.writes.map(({ author }) => author.id)).toEqual(['b'])
})

it('time without a connection is not downtime', async () => {
  const cluster = await start('abc')
  cluster.peer('b').repairs = false
  cluster.peer('a').side = 1
  await cluster.run(2 * hour)
  for (const id of 'bde') cluster.peer(id).side = 1
  await cluster.run(50 * minute)
  expect(cluster.writes).toEqual([])
})

it('writes 100 pins together, and then waits for a second', async () => {
  const cluster = await start('cde', { pins: 150 })
  for (let index = 0; index < 150; index++) cluster.pin(cluster.peer('a'), `c${index}`, 2, 2, ['c', 'd', 'e'])
  await cluster.run(10 * minute)
  const delays = cluster.writes.map(({ at }) => at - (cluster.writes[0]?.at ?? 0))
  expect(delays).toEqual([...Array<number>(100).fill(0), ...Array<number>(50).fill(990)])
})

it('a drain respects the transfer limit, and ends with no pin on the peer', async () => {
  const cluster = await start('abcd', { pins: 150 })
  cluster.peer('e').stallsUntil = Infinity
  cluster.peer('a').draining = new Set('d')
  await cluster.run(20 * minute)
  expect(cluster.writes).toHaveLength(100)
  cluster.peer('e').stallsUntil = 0
  await cluster.run(20_000, 5000)
  expect(cluster.peer('e').copies.size).toBe(150)
  await cluster.run(6 * minute)
  expect(reportOf(cluster)?.draining).toEqual(new Map([['d', 0]]))
})

it('pins with the fewest healthy replicas are repaired first', async () => {
  const cluster = await start('cd', { pins: 2 })
  cluster.pin(cluster.peer('a'), 'c0', 3, 3, ['c', 'd'])
  cluster.pin(cluster.peer('a'), 'c1', 3, 3, ['c'])
  await cluster.run(5 * minute)
  expect(cluster.writes.map(({ cid }) => cid)).toEqual(['c1', 'c0'])
})

/** Moves the pin from d to e, and then drains e, so that only d can take the pin. */
async function drainTwice (cluster: Cluster): Promise<void> {
  cluster.peer('a').draining = new Set('d')
  await cluster.run(10 * minute)
  expect(holdersOf(cluster).join('')).toBe('abce')
  cluster.peer('a').draining = new Set('e')
}

it('a removed holder is not added again for a day if it has not applied its removal', async () => {
  const cluster = await start('abcd')
  const [gossip, late] = [cluster.gossip.bind(cluster), cluster.peer('d')]
  cluster.gossip = (peer) => {
    if (peer !== late) gossip(peer)
  }
  await drainTwice(cluster)
  await cluster.run(23 * hour, hour)
  expect(await listed(cluster, 'blocked')).toMatchObject([{ cid: 'c0', reason: 'no eligible peer' }])
  cluster.gossip = gossip
  await cluster.run(3 * hour, hour)
  expect(holdersOf(cluster).join('')).toBe('abcd')
})

it('a holder that has applied its removal is added again if a repair needs it', async () => {
  const cluster = await start('abcd')
  await drainTwice(cluster)
  await cluster.run(30 * minute)
  expect(holdersOf(cluster).join('')).toBe('abcd')
})

it('new peers reach their share, and no replica moves twice', async () => {
  const cluster = await start('ab', { pins: 100, rebalance: true })
  await cluster.run(hour)
  for (const id of 'cde') expect(cluster.peer(id).copies.size).toBeGreaterThanOrEqual(36)
  expect(cluster.tally['move']).toBe(200 - cluster.peer('a').copies.size - cluster.peer('b').copies.size)
})

it('the daily check finds a replica that is missing without an error', async () => {
  const cluster = await start('de')
  cluster.peer('e').copies.clear()
  cluster.peer('e').stallsUntil = Infinity
  await cluster.run(day + 90 * minute, 5 * minute)
  expect(cluster.tally['repair']).toBe(1)
})

it('a replica that fails an audit is replaced', async () => {
  const failing = new Set<string>()
  const cluster = await start('de', { overrides: { audit: (peer) => failing.has(peer) ? 'failed' : undefined } })
  // The invariants do not model audits.
  cluster.invariants.checkWrite = () => {}
  failing.add('e')
  await cluster.run(7 * minute)
  expect(holdersOf(cluster)).toHaveLength(2)
  expect(holdersOf(cluster)).not.toContain('e')
})

it('meta pins and expired pins are skipped', async () => {
  const cluster = await start('d')
  const expired = { ...pinJson('c0', 2, 2, ['d']), expire_at: '2029-01-01T00:00:00Z' }
  cluster.commit(cluster.peer('a'), 'c0', expired)
  cluster.commit(cluster.peer('a'), 'c1', { ...pinJson('c1', 2, 2, []), type: 'meta-pin' })
  await cluster.run(hour)
  expect(cluster.writes).toEqual([])
  expect(reportOf(cluster)?.pins).toBe(0)
})

it('the report counts and lists each state', async () => {
  const cluster = await start('e', { pins: 3 })
  const a = cluster.peer('a')
  cluster.pin(a, 'c1', 1, 1, ['d'])
  cluster.commit(a, 'c2', undefined)
  cluster.commit(a, 'c2', pinJson('c2', 1, 1, ['c']), true)
  cluster.origins.set('c2', Infinity)
  cluster.pin(a, 'nowhere', -1, -1, [])
  cluster.peer('d').refuses = true
  cluster.stop(cluster.peer('e'))
  await cluster.run(70 * minute)
  const short = ['c0', 'c1', 'nowhere']
  const expected = {
    under_replicated: short,
    unavailable: short,
    blocked: ['c0'],
    unverified: ['c1', 'nowhere'],
    reappeared: ['c2']
  }
  for (const state of Object.keys(expected) as ReplicationState[]) {
    expect((await listed(cluster, state)).map(({ cid }) => cid), state).toEqual(expected[state])
    expect(reportOf(cluster)?.counts[state], state).toBe(expected[state].length)
  }
  expect(reportOf(cluster)?.overdue).toBe(3)
})

it('without a candidate, nothing is requested or written', async () => {
  const cluster = await start('de', { overrides: { mayReconcile: () => false } })
  cluster.stop(cluster.peer('e'))
  await cluster.run(2 * hour)
  expect([reportOf(cluster), cluster.requests, cluster.writes.length]).toEqual([undefined, 0, 0])
})
