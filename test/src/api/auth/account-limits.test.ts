/** Tests what an account is charged, which limits apply to it, and what its suspension refuses. */
import * as fc from 'fast-check'
import { describe, expect, test, vi } from 'vitest'
import type { ClusterClient, UploadEntry } from '../../../../src/api/client.ts'
import type { NameContent } from '../../../../src/api/client/name-client/content.ts'
import { carBytes } from '../../../../src/content/ipfs/dag/car-writer.ts'
import { stateOf } from '../../../../src/content/versions/history.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { addedAfter, addUsage, noUsage } from '../../../../src/features/publishing/usage.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect } from '../../../contract/values.ts'
import { sampleRecord } from '../../content/versions/versions.ts'
import { type Dag, folder as folderDag, leaf } from '../pinsvc/dags.ts'
import { startService } from '../pinsvc/service.ts'

const [name, least] = ['users/ana/a', 65_536]
const file = (path: string, size = 1): UploadEntry => ({
  kind: 'file',
  path,
  content: new Uint8Array(size).fill(path.length)
})
const folder = (...entries: UploadEntry[]) => ({ kind: 'folder', entries }) as const
const edit = (...entries: UploadEntry[]) => ({ kind: 'edit', entries }) as const
const move = (from: string, to: string) => ({ kind: 'edit', move: [{ from, to }] }) as const
const refusal = (errorCode: string, text = '') => ({ errorCode, message: expect.stringContaining(text) as string })

async function setUp (...args: Parameters<typeof startService>) {
  const service = await startService(...args)
  const { cluster, accounts } = service
  const ana = await service.customer('ana', { scopes: ['publish', 'share'] })
  const publish = async (content: NameContent, options = {}) =>
    (await cluster.run(ana.names.publish(name, content, options))).version
  return {
    ...service,
    ana,
    publish,
    used: async () => (await ana.account.get()).bytes,
    set: async (body: Parameters<typeof accounts.customerSet>[0]['body']) =>
      await accounts.customerSet({ owner: 'ana', body })
  }
}

describe('the charge', () => {
  test('of a later version is what it has added, until it is the oldest', async () => {
    const { ana, publish, used, cluster } = await setUp()
    const first = await publish(folder(file('large', 600_000), file('b')))
    for (const [from, to] of [['large', 'c'], ['c', 'd/e']] as const) await publish(move(from, to))
    expect(await used()).toBe(first.size + 2 * least)
    const added = await publish(edit(file('more', 100_000)))
    expect(await used() - first.size - 2 * least).toBeCloseTo(100_000, -3)
    for (const { cid } of (await ana.names.get(name))?.versions.slice(1) ?? []) {
      await cluster.run(ana.names.remove(name, { version: cid }))
    }
    expect(await used()).toBe(added.size)
  })

  test('counts repeated blocks, also if they are restored', async () => {
    const { publish, used, set, ana, cluster } = await setUp()
    await set({ maxBytes: 1e7 })
    const first = await publish(folder(file('repeats', 4 * 262_144), file('b')))
    await publish({ kind: 'edit', remove: ['repeats'] })
    await publish({ kind: 'edit', restore: [{ path: 'repeats', version: first.cid }] })
    await cluster.run(ana.names.remove(name, { version: first.cid }))
    expect(await used()).toBeGreaterThan(4 * 262_144)
  })

  test('of a rename in a sharded folder leaves out the unchanged shards', async () => {
    const { publish, used, set } = await setUp()
    await set({ maxBytes: 1e7 })
    const { size } = await publish(
      folder(...Array.from({ length: 2000 }, (_, at) => file(String(at).padEnd(200, 'x'))))
    )
    await publish(move('7'.padEnd(200, 'x'), 'renamed'))
    expect(await used()).toBe(size + least)
  })

  /** Returns versions of 1 MB, oldest first. Each is given as its author, its `added`, and the numbers that it replaces. */
  const stateWith = (...specs: ReadonlyArray<readonly [string, number | undefined, NameVersion['seen']]>) =>
    stateOf(specs.map(([author, added, seen], at) => ({
      ...sampleRecord,
      ancestry: undefined,
      cid: `v${at}`,
      shared: false,
      size: 1e6,
      number: at + 1,
      author,
      added,
      seen
    }))) ?? expect.unreachable()

  test.each([
    ['a conflict', stateWith(['a', 1e6, {}], ['b', 1.1e6, { a: 1 }], ['a', 1.2e6, { a: 1 }]), 2.2e6],
    ['a version of 0.7.0', stateWith(['a', 1e6, {}], ['a', undefined, { a: 1 }]), 2e6],
    ['a version that adds more than its size', stateWith(['a', 1e6, {}], ['a', 9e6, { a: 1 }]), 2e6],
    ['a version whose figure is lower', stateWith(['a', 5e6, {}], ['a', 1e6, { a: 1 }]), 2e6]
  ])('of %s is its size', (_, state, bytes) => expect(addUsage(noUsage, state).bytes).toBe(bytes))

  test('continues from a version of 0.7.0 only if that is the only one', () => {
    expect(addedAfter(stateWith(['a', undefined, {}]), 1e6, 5)).toBe(1e6 + 5)
    expect(addedAfter(stateWith(['a', 3e6, {}], ['a', undefined, { a: 1 }]), 1e6, 5)).toBe(4e6)
  })
})

describe('the limits', () => {
  test('always admit an edit that only moves or removes, within those of the day', async () => {
    const { publish, set, ana } = await setUp()
    await publish(folder(file('d/large', 900_000), file('d/b'), file('c')))
    await set({ maxBytes: least, maxEntries: 1, dailyBytes: 2e6, dailyUploads: 3 })
    await publish(move('d/large', 'new/folder/large'))
    for (
      const entry of [
        file('x'),
        { kind: 'directory', path: 'empty' },
        { kind: 'symlink', path: 'l', target: 'c' }
      ] as const
    ) {
      await expect(publish(edit(entry))).rejects.toMatchObject(refusal('quota_exceeded', 'exceeds the quota'))
    }
    await publish({ ...edit({ kind: 'directory', path: '' }, { kind: 'directory', path: 'd' }), remove: ['d/b'] })
    expect((await ana.account.get()).today.uploads).toBe(3)
    await expect(publish(move('c', 'e'))).rejects.toMatchObject(refusal('quota_exceeded', 'daily limit of 3 uploads'))
  })

  test('admit a restore over the quota, unless the name becomes larger than it was', async () => {
    const { publish, set } = await setUp()
    const { cid } = await publish(folder(file('large', 900_000), file('c')))
    const restore = { ...edit(), restore: [{ path: 'large', version: cid }] }
    await set({ dailyBytes: 9e6 })
    await publish({ ...edit(), remove: ['large'] })
    await publish(restore)
    await publish(move('large', 'moved'))
    await expect(publish(restore)).rejects.toMatchObject(refusal('quota_exceeded', 'exceeds the quota'))
  })

  test('of the account replace those of every token, until they are reset', async () => {
    const { publish, set, ana, customer, accounts } = await setUp()
    await expect(publish(new Uint8Array(1.5e6))).rejects.toMatchObject(refusal('quota_exceeded'))
    expect((await ana.account.get()).today).toMatchObject({ uploads: 0, bytes: 0 })
    await set({ maxBytes: 2e6, dailyUploads: 7 })
    await publish(new Uint8Array(1.5e6))
    for (const { account } of [ana, await customer('ana', { maxBytes: 9e6 })]) {
      expect(await account.get()).toMatchObject({ maxBytes: 2e6, today: { maxBytes: 4e6, maxUploads: 7 } })
    }
    expect(await set({ reset: ['max_bytes'] })).toMatchObject({ maxBytes: 9e6, settings: { dailyUploads: 7 } })
    expect(await ana.account.get()).toMatchObject({ maxBytes: 1e6, today: { maxUploads: 7 } })
    await expect(accounts.customerSet({ owner: 'anna', body: { maxBytes: 1e6 } })).rejects.toMatchObject({ code: 404 })
    for (const body of [{ maxBytes: 1 }, { maxEntries: -1 }]) {
      await expect(set(body)).rejects.toMatchObject({ code: 400 })
    }
  })

  test('on entries, depth and length apply to the folder that results from an edit', async () => {
    const { publish, set } = await setUp()
    await set({ maxEntries: 20 })
    await publish(folder(file(`${'d/'.repeat(15)}file`), file('many/0'), file('many/1')))
    for (
      const [source, message] of [
        [edit(file('a'), file('b')), 'at most 20 files and folders'],
        [edit(file('new/a')), 'at most 20 files and folders'],
        [move('d', 'many/d'), '16 levels'],
        [move('d', 'x'.repeat(1020)), '1,024 characters']
      ] as const
    ) await expect(publish(source)).rejects.toMatchObject(refusal('forbidden', message))
    expect(await publish({ ...edit(file('a'), file('b')), remove: ['many/0'] })).toMatchObject({ entries: 20 })
  })

  test('need only the folders that an edit changes, also in a shared name', async () => {
    const { publish, peer } = await setUp()
    await publish(folder(file('a/one'), ...Array.from({ length: 200 }, (_, at) => file(`others/${at}/file`))), {
      share: true
    })
    const reads = vi.spyOn(peer.context.connector, 'blockGet')
    await publish({ ...edit(file('a/new')), move: [{ from: 'a/one', to: 'a/two' }] }, { share: true })
    expect(reads.mock.calls.length).toBeGreaterThan(0)
    expect(reads.mock.calls.length).toBeLessThan(10)
    await expect(publish(move('a', '.a'), { share: true })).rejects.toMatchObject(refusal('hidden_file'))
  })

  async function countOf ({ names }: Pick<ClusterClient, 'names'>, version: NameVersion, path = ''): Promise<number> {
    let count = 0
    for (const { name: entry, type } of await collect(names.ls(version, { path }))) {
      count += 1 + (type === 'directory' ? await countOf({ names }, version, `${path}/${entry}`) : 0)
    }
    return count
  }

  test('count the entries exactly, whatever the edits', async () => {
    const { publish, ana, set, cluster } = await setUp()
    await set({ maxBytes: 1e9 })
    const path = fc.array(fc.constantFrom('a', 'b', 'c'), { minLength: 1, maxLength: 3 }).map((parts) =>
      parts.join('/')
    )
    const few = <T>(item: fc.Arbitrary<T>) => fc.array(item, { maxLength: 2 })
    const change = fc.record({
      add: few(path),
      remove: few(path),
      move: few(fc.record({ from: path, to: path })),
      restore: few(path)
    })
    let applied = 0
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 8 }), async (changes) => {
        const first = await publish(folder(file('a/a/a'), file('a/a/b'), file('a/b/c'), file('b/a'), file('c/c/c')))
        for (const { add, restore, ...rest } of changes) {
          const source = {
            ...edit(...add.map((each) => file(each))),
            ...rest,
            restore: restore.map((each) => ({ path: each, version: first.cid }))
          }
          for (const part of [
            { ...source, entries: [], restore: [], remove: [] },
            { ...source, move: [], remove: [] },
            { ...source, restore: [], move: [] }
          ]) {
            const version = await publish(part).catch(() => undefined)
            if (version === undefined) continue
            applied++
            expect(version.entries).toBe(await countOf(ana, version))
          }
        }
        await cluster.run(ana.names.remove(name))
      }),
      { numRuns: 25 }
    )
    expect(applied).toBeGreaterThan(20)
  }, 120_000)
})

describe('a CAR file', () => {
  const car = ({ cid }: Dag, blocks: readonly Block[]) =>
    ({ kind: 'car', entries: [{ kind: 'file', path: 'a.car', content: carBytes([cid], blocks) }] }) as const

  test('keeps its CID in any order of blocks, and is private unless it asks to be shared', async () => {
    const { publish, ana, api } = await setUp()
    const dag = await folderDag({ a: await leaf('one'), b: await folderDag({ c: await leaf('two') }) })
    const version = await publish(car(dag, dag.blocks.toReversed()))
    expect(version).toMatchObject({ content: dag.cid.toString(), size: dag.size, entries: 3, shared: false })
    expect(await (await ana.names.read(version, { path: 'b/c' })).text()).toBe('two')
    const body = new FormData()
    body.set('file', new Blob([carBytes([dag.cid], dag.blocks) as Uint8Array<ArrayBuffer>]))
    const sent = new Response(body)
    const { response } = await api.fetch({
      method: 'POST',
      url: 'http://x/names/users%2Fana%2Fb?format=car&share=true',
      headers: new Headers([...sent.headers, ['authorization', `Bearer ${ana.token}`]]),
      body: each([new Uint8Array(await sent.arrayBuffer())]),
      signal: new AbortController().signal
    })
    expect(await response.json()).toMatchObject({ version: { content: dag.cid.toString(), shared: true } })
  })

  test("must be complete, even if the cluster has the rest in another customer's name", async () => {
    const { publish, customer, cluster, ana } = await setUp()
    await cluster.run((await customer('ben')).names.publish('users/ben/a', 'a secret'))
    for (const text of ['a secret', 'nowhere']) {
      const dag = await folderDag({ a: await leaf(text) })
      await expect(publish(car(dag, dag.blocks.slice(0, 1)))).rejects.toMatchObject(
        refusal('invalid_request', 'incomplete')
      )
    }
    expect(await collect(ana.names.list())).toEqual([])
  })

  test('is charged with its repeats, and has the limits and the checks of a folder', async () => {
    const { publish, set } = await setUp()
    const part = await leaf(new Uint8Array(400_000))
    let deep = await leaf('')
    for (let level = 0; level < 17; level++) deep = await folderDag({ a: deep })
    await set({ maxEntries: 20, dailyBytes: 1e9 })
    for (
      const [dag, message] of [
        [await folderDag({ a: part, b: part, c: part }), 'exceeds the quota'],
        [deep, '16 levels'],
        [await folderDag(Object.fromEntries(Array.from({ length: 21 }, (_, at) => [at, deep]))), 'at most 20 files'],
        [await folderDag({ '.env': part }), 'because it is hidden'],
        [await folderDag({ 'identity.json': await leaf('{"private_key": ""}') }), 'the private key in'],
        [await leaf(`AGE-SECRET-KEY-1${'Q'.repeat(58)}`), 'the age private key']
      ] as const
    ) await expect(publish(car(dag, dag.blocks), { share: true }), message).rejects.toThrow(message)
  })
})

test('a suspension reaches every server, refuses only additions, and ends only through an admin', async () => {
  const { publish, ana, accounts, cluster } = await setUp([{}, {}])
  const version = await publish(folder(file('a'), file('b')), { share: true })
  const elsewhere = async () =>
    await cluster.run(
      cluster.at(1).peer.names?.publish(
        'users/ana/b',
        { kind: 'folder', entries: [] },
        { quota: { prefix: 'users/ana/', maxBytes: 1e6 } }
      ) ?? expect.unreachable()
    )
  expect(await cluster.run(accounts.customerSuspend({ owner: 'ana' }))).toEqual({ unconfirmed: [] })
  await cluster.clock.advance(5000)
  await expect(elsewhere()).rejects.toMatchObject(refusal('account_suspended'))
  for (const content of ['text', edit(file('c'))]) {
    await expect(publish(content, { share: true })).rejects.toMatchObject(refusal('account_suspended'))
  }
  expect((await ana.names.read(version, { path: 'a' })).size).toBe(1)
  expect(await publish({ kind: 'edit', remove: ['a'] }, { share: true })).toMatchObject({ shared: true })
  expect(await ana.account.get()).toMatchObject({ suspended: true })
  await expect(ana.client.json.request('DELETE', '/accounts/ana/suspension')).rejects.toMatchObject({ code: 403 })
  await cluster.run(accounts.customerResume({ owner: 'ana' }))
  await elsewhere()
})

test('the library reads the files, ranges and folders of its own versions by CID, and no others', async () => {
  const { publish, ana: { client }, customer, cluster } = await setUp()
  const { cid, content } = await publish([new File(['0123456789'], 'd/a'), new File([''], 'b')])
  const text = async (options = {}) =>
    await new Blob(await collect(client.cat(`${cid}/content/d/a`, options)) as BlobPart[]).text()
  expect([await text(), await text({ offset: 7 }), await text({ offset: 2, length: 3 }), await text({ length: 1 })])
    .toEqual(['0123456789', '789', '234', '0'])
  const node = await client.get(`${cid}/content`)
  expect(node.kind === 'directory' && await collect(node.entries)).toMatchObject([{ name: 'b' }, { name: 'd' }])
  const { version: other } = await cluster.run((await customer('ana2')).names.publish('users/ana2/a', 'a secret'))
  const refusals = new Set<string>()
  for (const path of [cid, `${cid}/record.json`, content, `${other.cid}/content`, other.content, 'bafkqaaa/content']) {
    refusals.add(await client.get(path).then(() => 'served', (error: unknown) => String(error)))
  }
  expect([...refusals]).toEqual([expect.stringContaining('cannot read by CID')])
})
