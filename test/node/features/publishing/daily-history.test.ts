/** Tests daily versions, and publishing at the limit of versions, on complete peers. */
import { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { scopedNames } from '../../../../src/api/auth/scoped-names.ts'
import { ClusterClient, localTransport } from '../../../../src/api/client.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import { day, keepEverything, settingsOf } from '../../../../src/content/versions/history.ts'
import type { NameVersion, PublishOptions, VersionRecord } from '../../../../src/content/versions/names.ts'
import { versionBlocks } from '../../../../src/content/versions/record.ts'
import { recordKey } from '../../../../src/content/versions/syntax.ts'
import { pinEditor } from '../../../../src/features/editing/pin-editor.ts'
import { checkLimits } from '../../../../src/features/publishing/publish-rules.ts'
import { SimBackup } from '../../../chaos/content/workloads/backup.ts'
import { namesOf } from '../../../chaos/content/workloads/names.ts'
import { added, folder, sampleRecord, versionPin } from '../../../src/content/versions/versions.ts'
import { EditingCluster, factors } from '../../../src/features/editing/editing-cluster.ts'

const [minute, hour] = [60_000, 3_600_000]
const jobDefaults = { keepFor: day, keepDaily: 30, keepMonthly: 0, allowsThinning: true }
const full = { errorCode: 'too_many_versions' }

async function start (servers = 1, replicationGracePeriod = hour) {
  const cluster = new EditingCluster()
  const { clock } = cluster
  const [ticking, linked] = [clock.now, new Set<string>()]
  let [skipped, count] = [0, 0]
  clock.now = () => ticking() + skipped
  const components = { pinEditor: pinEditor({ keepsVersion: (cid) => linked.has(cid) }) }
  for (let index = 0; index < servers; index++) {
    cluster.create({ ...factors(servers), replicationGracePeriod, components })
  }
  await cluster.start()
  const { peer } = cluster.at(0)
  const owner = namesOf(peer)
  const writer = scopedNames(peer, owner, { owner: 'ci', scopes: ['read', 'pin'] })
  const state = async () => await owner.get('docs') ?? expect.unreachable()

  /** Stores a version directly, which is faster than a publish and allows any record. Returns its CID. */
  async function store (fields: Partial<VersionRecord> & { readonly number: number }): Promise<string> {
    const [author, { cid, blocks }] = [peer.peerId.toString(), await added({ text: `${++count}` })]
    const seen = { [author]: fields.number - 1 }
    const record = { ...sampleRecord, name: 'docs', content: cid.toString(), author, seen, ...fields }
    const pin = { ...versionPin(record), ...factors(servers), allocations: cluster.members.map(({ id }) => id) }
    for (const block of [...blocks, ...Object.values(versionBlocks(pin.metadata[recordKey] ?? '', record))]) {
      for (const { connector } of cluster.members) connector.addBlock(block)
    }
    await peer.consensus.log.put(pin)
    return pin.cid.toString()
  }

  return {
    cluster,
    peer,
    linked,
    owner,
    state,
    store,
    cids: async () => (await state()).versions.map(({ cid }) => cid),
    /** Publishes new content with a token that lacks `unpin`. */
    publish: async (options?: PublishOptions, text = `${++count}`): Promise<NameVersion> =>
      (await writer.publish('docs', folder({ text }), { allowFewerCopies: true, ...options })).version,
    /** Stores 1,000 versions that end now, and returns their CIDs, oldest first. */
    fill: async (settings: Partial<VersionRecord>, interval: number): Promise<readonly string[]> => {
      const cids: string[] = []
      for (let left = 1000; left > 0; left--) {
        cids.push(await store({ ...settings, number: clock.now() - left * interval }))
      }
      await cluster.pinnedOn(servers, CID.parse(cids.at(-1) ?? ''))
      return cids
    },
    /** Lets time pass. Timers run only in its last 20 s, in which the servers renew their metrics. */
    wait: async (ms: number): Promise<void> => {
      skipped += ms - 20_000
      await clock.advance(20_000)
    }
  }
}

it('keeps every earlier day while a writer without unpin publishes 2,000 times in one day', async () => {
  const { publish, wait, cids } = await start(1, 2 * minute)
  const lasts: string[] = []
  for (let passed = 0; passed < 7; passed++) {
    await publish()
    lasts.unshift((await publish()).cid)
    await wait(day)
  }
  for (const lower of [{ keepDaily: 29 }, { keep: 9 }]) await expect(publish(lower)).rejects.toThrow('scope unpin')
  const today: string[] = []
  for (let round = 0; round < 200; round++) {
    for (let each = 0; each < 10; each++) today.unshift((await publish()).cid)
    await wait(7 * minute)
  }
  await wait(5 * minute)
  expect(await cids()).toEqual([...today.slice(0, 10), ...lasts])
})

it('sets the daily and monthly versions through the API, and inherits them', async () => {
  const { peer, publish, state } = await start()
  const { names } = new ClusterClient({ transport: localTransport(createApi(peer, { routes: nameRoutes })) })
  const created = async (name: string, options: PublishOptions) => (await names.publish(name, 'a', options)).version
  expect(await created('docs', { keepMonthly: 12 }))
    .toMatchObject({ keep: 10, keepFor: 0, keepDaily: 30, keepMonthly: 12 })
  expect((await created('a', { keep: 10 })).keepDaily).toBeUndefined()
  expect((await created('b', { keepFor: 0 })).keepDaily).toBeUndefined()
  expect((await created('c', { keepDaily: 0 })).keepDaily).toBeUndefined()
  expect(await publish({ keep: 20 })).toMatchObject({ keep: 20, keepDaily: 30, keepMonthly: 12 })
  await expect(publish({ keepMonthly: 11 })).rejects.toThrow('scope unpin')
  await expect(created('docs', { keepDaily: 968 })).rejects.toThrow('must add up to less than 1000')
  await expect(publish({ keepMonthly: 1.5 })).rejects.toThrow('keep-monthly')
  await created('docs', { keepDaily: 0, keepMonthly: 0 })
  await publish()
  expect(settingsOf(await state())).toMatchObject({ keepFor: 0, keepDaily: 0, keepMonthly: 0 })
})

describe('with versions of a 0.7.0 server', () => {
  async function mixed () {
    const server = await start(1, 2 * minute)
    const source = await server.publish({ keep: 1, keepDaily: 2 })
    const older: string[] = []
    for (const after of [1, 2, 3]) {
      older.unshift(await server.store({ keep: 1, keepFor: keepEverything, number: source.number + after }))
    }
    return { ...server, source, older }
  }

  it('keeps the version with the real settings, until a new one has them', async () => {
    const { publish, wait, cids, source, older } = await mixed()
    for (const _ of [1, 2]) await wait(5 * minute)
    expect(await cids()).toEqual([older[0], source.cid])
    const next = await publish()
    expect(next).toMatchObject({ keep: 1, keepFor: 0, keepDaily: 2 })
    for (const _ of [1, 2]) await wait(5 * minute)
    expect(await cids()).toEqual([next.cid])
  })

  it('restores that version from a backup', async () => {
    const { cluster, peer, owner, cids, source, older } = await mixed()
    const backup = new SimBackup()
    await cluster.run(backup.saveName(peer, 'pinswarm/names/docs'))
    await cluster.run(owner.remove('docs'))
    await cluster.run(backup.restoreName(peer, () => {}))
    expect(await cids()).toEqual([...older, source.cid])
  })

  it('reports that such a server has ignored the option', async () => {
    const { peer } = await start()
    const { publish } = namesOf(peer)
    const old = createApi(
      Object.create(peer, {
        names: {
          value: {
            ...namesOf(peer),
            publish: async (...[name, source]: Parameters<typeof publish>) => await publish(name, source, { keep: 10 })
          }
        }
      }) as typeof peer,
      { routes: nameRoutes }
    )
    const { names } = new ClusterClient({ transport: localTransport(old) })
    await expect(names.publish('docs', 'a', { keepMonthly: 3 })).rejects.toThrow('0.7.0 or earlier')
    await expect(names.publish('docs', 'b', { keepDaily: 0 })).resolves.toMatchObject({ changed: true })
  })
})

describe('at the limit of versions', () => {
  it('thins out the default day of a job, but not the daily, linked or newest versions', async () => {
    const { cluster, publish, fill, cids, linked, state, wait } = await start()
    await wait(10 * hour)
    const stored = await fill(jobDefaults, minute)
    const midnight = Math.floor(cluster.clock.now() / day) * day
    const yesterday = (await state()).versions.find(({ number }) => number < midnight)?.cid
    for (const cid of stored.slice(0, 20)) linked.add(cid)
    checkLimits(await state(), 1, {})
    const { cid } = await publish()
    expect(await cids()).toHaveLength(951)
    expect(await cids()).toEqual(expect.arrayContaining([cid, yesterday, ...linked, ...stored.slice(-10)]))
  })

  it("refuses new content if the user's keep-for keeps all versions, but accepts new settings", async () => {
    const { publish, owner, fill, cids, state } = await start()
    await fill({ ...jobDefaults, allowsThinning: undefined }, 1000)
    await expect(publish()).rejects.toMatchObject({ ...full, message: expect.stringContaining('--keep-for') as string })
    const { content } = (await state()).current
    for (const keepFor of [2 * day, minute]) await owner.publish('docs', { kind: 'path', path: content }, { keepFor })
    expect(await cids()).toHaveLength(1002)
    await publish()
    expect(await cids()).toHaveLength(951)
  })

  it("keeps a holder's newest complete version, and goes on while that holder is away", async () => {
    const { cluster, publish, store, cids, wait } = await start(2)
    const laptop = cluster.at(1)
    const spare = await store({ number: cluster.clock.now() - hour })
    await cluster.pinnedOn(2, CID.parse(spare))
    // The laptop is still fetching all later versions.
    const fetching = Promise.withResolvers<void>()
    laptop.connector.before('pin', async () => await fetching.promise)
    const stored: string[] = []
    for (let left = 999; left > 0; left--) stored.push(await store({ number: cluster.clock.now() - left * 1000 }))
    await cluster.pinnedOn(1, CID.parse(stored.at(-1) ?? ''))
    await cluster.run(publish())
    expect(await cids()).toHaveLength(951)
    expect(await cids()).toContain(spare)

    fetching.resolve()
    for (let left = 49; left > 0; left--) await store({ number: cluster.clock.now() + 50 - left })
    const known = await cids()
    await laptop.peer.stop()
    for (const ms of [minute, 2 * hour]) await wait(ms)
    for (let each = 0; each < 15; each++) await cluster.run(publish())
    expect(await cids()).toHaveLength(1011)
    expect(await cids()).toEqual(expect.arrayContaining(known))
  })
})
