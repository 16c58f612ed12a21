/** Tests that clusters of real daemons keep their content through failures, full stores and new peers. */
import { expect, test } from 'vitest'
import type { Content, Server } from '../support/servers.ts'
import {
  add,
  allocations,
  createServers,
  eventually,
  factor,
  measured,
  peersWith,
  replicated,
  request,
  startServers,
  stores
} from '../support/servers.ts'
import { corrupt } from '../support/stored-bytes.ts'

const limit = { timeout: 900_000 }
const small = 5000

async function several<T> (count: number, make: (index: number) => Promise<T>): Promise<T[]> {
  const made: T[] = []
  for (let index = 0; index < count; index++) made.push(await make(index))
  return made
}
const kill = async (...servers: readonly Server[]): Promise<void> => {
  await Promise.all(servers.map(async (server) => await server.stop('SIGKILL')))
}
const heldBy = (all: ReadonlyMap<string, readonly string[]>, { id }: Server): number =>
  [...all.values()].filter((holders) => holders.includes(id)).length

test.concurrent(
  'one writer repairs its followers after rot, a death, its own outage and a power cut',
  limit,
  async (context) => {
    const follower = (zone: string) => ({ CLUSTER_FOLLOWERMODE: 'true', CLUSTER_TAGS_TAGS: `group:${zone}` })
    const { writer, a2, a3, b1, b2, b3 } = await createServers(
      context,
      { CLUSTER_REPLICATION_GRACEPERIOD: '12s' },
      {
        writer: { CLUSTER_TAGS_TAGS: 'group:a' },
        a2: { ...follower('a'), CLUSTER_REPLICATION_SCRUBINTERVAL: '3s' },
        a3: follower('a'),
        b1: follower('b'),
        b2: follower('b'),
        b3: follower('b')
      }
    )
    for (const { env } of [writer, a2, a3, b1, b2, b3]) env['CLUSTER_CRDT_TRUSTEDPEERS'] = writer.id
    await writer.start()
    await startServers(writer, [a2, a3, b1, b2, b3])
    const rotting = await several(20, async () => await add(writer, small, factor(2, [a2, b1])))
    const contents = [...rotting, ...await several(40, async () => await add(writer, small, factor(2)))]
    await replicated([writer, a2, a3, b1, b2, b3], contents, 2)
    await eventually(async () => {
      expect(await request(a2, '/pins?local=true&filter=pinned')).toHaveLength(heldBy(await allocations(writer), a2))
    })

    // The scrub repairs 20 rotten blocks, so they survive the death of the other holder.
    await Promise.all(rotting.map(async (content) => await corrupt(a2.folder, content)))
    await measured(context, 'rot to repair, scrub interval 3 s', async () =>
      await eventually(async () => {
        for (const content of rotting) expect(await stores(a2, content)).toBe(true)
      }))
    await kill(b1)
    const repaired = await measured(
      context,
      'death to repair, grace period 12 s',
      async () => await replicated([writer, a2, a3, b2, b3], contents, 2)
    )
    const inZoneB = (id: string): boolean => id === b2.id || id === b3.id
    expect([...repaired.values()].filter((holders) => holders.filter(inZoneB).length !== 1)).toEqual([])

    // A holder dies while the only writer is down.
    expect(heldBy(repaired, b2)).toBeGreaterThan(0)
    await writer.stop()
    await kill(b2)
    await writer.start()
    expect(heldBy(await replicated([writer, a2, a3, b3], contents, 2), a2)).toBeGreaterThan(0)

    // A holder does not return after a power cut.
    await kill(writer, a2, a3, b3)
    await Promise.all([writer, a3, b3].map(async (server) => await server.start()))
    await replicated([writer, a3, b3], contents, 2)
  }
)

test.concurrent('bursts of pins fill unequal stores, and a full holder keeps its pin', limit, async (context) => {
  const large = 200_000
  const sized = (pins: number) => ({ CLUSTER_HELIA_STORAGEMAX: String(pins * large) })
  const space = 27.4 * large
  const shared = { CLUSTER_REPLICATION_GRACEPERIOD: '12s', CLUSTER_DISK_METRICTTL: '6s' }
  const { source, ...others } = await createServers(context, shared, {
    // Without a group, this peer gets no allocations.
    source: { CLUSTER_TAGS_TAGS: 'role:source' },
    s1: sized(3.25),
    s2: sized(5.25),
    s3: sized(6.25),
    s4: sized(6.25),
    s5: sized(6.4)
  })
  const { s1, s2, s3, s4, s5 } = others
  const holders = [s1, s2, s3, s4, s5] as const
  await source.start()
  await startServers(source, holders)
  const pin = async ({ cid }: Content, query: string): Promise<unknown> =>
    await eventually(async () => await request(source, `/pins/${cid}?${query}`, { method: 'POST' }))

  for (const [size, filled] of [[large, 0.73], [large / 10, 0.8]] as const) {
    const contents = await several(
      Math.round(filled * space / size / 2),
      async () => await add(source, size, 'no-pin=true&local=true&replication=1')
    )
    await measured(
      context,
      `${contents.length} pins at once to 2 replicas, ${100 * filled}% of the space`,
      async () => {
        await Promise.all(contents.map(async (content) => await pin(content, factor(2))))
        await replicated(holders, contents, 2)
      }
    )
    await Promise.all(contents.map(async ({ cid }) => await request(source, `/pins/${cid}`, { method: 'DELETE' })))
    await eventually(async () => {
      await request(source, '/ipfs/gc', { method: 'POST' })
      for (const holder of holders) for (const content of contents) expect(await stores(holder, content)).toBe(false)
      const metrics = await request<{ peer: string, value: string }>(source, '/monitor/metrics/freespace')
      expect(metrics.reduce((sum, { peer, value }) => peer === source.id ? sum : sum + Number(value), 0)).toBe(space)
    })
  }

  // These pins fill s1 to the last byte.
  const contents = await several(4, async () => await add(source, 3.25 * large / 4, factor(2, [s1, s2])))
  await replicated([s1, s2], contents, 2)
  await eventually(async () => expect(await peersWith(source, 'freespace')).not.toContain(s1.id))
  await kill(s2)
  for (const content of contents.slice(0, 2)) await pin(content, factor(2))
  expect(heldBy(await replicated([s1, s3, s4, s5], contents, 2), s1)).toBe(4)
})

test.concurrent(
  'an empty peer gets its share from peers that are 94% full, and a reboot copies nothing',
  limit,
  async (context) => {
    // No load makes a restart last for the grace period. The reconciler starts to rebalance after a sixth of it.
    const shared = {
      CLUSTER_REPLICATION_GRACEPERIOD: '3m',
      CLUSTER_REPLICATION_REBALANCE: 'true',
      CLUSTER_HELIA_STORAGEMAX: String(Math.round(30 * small / 0.94))
    }
    const passive = { CLUSTER_REPLICATION_REPAIR: 'false', CLUSTER_REPLICATION_REBALANCE: 'false' }
    const { a, b, c, d, empty } = await createServers(context, shared, {
      a: {},
      b: passive,
      c: passive,
      d: passive,
      empty: passive
    })
    const old = [a, b, c, d] as const
    await a.start()
    await startServers(a, [b, c, d])
    const contents = await several(40, async (index) => await add(a, small, factor(3, old.toSpliced(index % 4, 1))))
    const before = await replicated(old, contents, 3)
    expect(old.map((server) => heldBy(before, server))).toEqual([30, 30, 30, 30])

    /** Makes the reconciler scan, and returns its report. */
    const scan = async (): Promise<unknown> => (await request(a, '/health/replication'))[0]
    const idle = { reconciler: { id: a.id }, basis: 'statuses', transfers: [], queued: 0 }
    await startServers(a, [empty])
    const after = await eventually(async () => {
      expect(await scan()).toMatchObject(idle)
      const all = await allocations(a)
      expect(heldBy(all, empty)).toBeGreaterThanOrEqual(0.9 * 24)
      expect([...all.values()].flat()).toHaveLength(120)
      return all
    })
    await context.annotate(
      `replicas per peer, share 24: ${[...old, empty].map((server) => heldBy(after, server)).join()}`
    )
    await replicated([...old, empty], contents, 3)

    // Former holders may have collected their copies. No other peer may have received one.
    const expectOnlyTheseMoves = async (): Promise<void> => {
      expect(await allocations(a)).toEqual(after)
      for (const content of contents) {
        for (const server of [...old, empty]) {
          const [held, holds] = [before, after].map((all) => all.get(content.cid)?.includes(server.id))
          if (holds === true || held === false) expect(await stores(server, content)).toBe(holds)
        }
      }
    }
    for (const [cid, holders] of after) {
      expect([...before.get(cid) ?? [], empty.id]).toEqual(expect.arrayContaining([...holders]))
    }
    await expectOnlyTheseMoves()

    await kill(b)
    // The second scan starts after the writes that the first one would have caused.
    for (let count = 0; count < 2; count++) {
      await eventually(async () => expect(await scan()).toMatchObject({ ...idle, offline: [{ id: b.id }] }))
    }
    await b.start()
    await eventually(async () => expect(await scan()).toMatchObject({ ...idle, offline: [] }))
    await expectOnlyTheseMoves()
  }
)
