/**
 * Tests that browser data survives upgrades. Uses database dumps from released versions, and a test-only migration that
 * simulates a future version.
 */
import { openDB } from 'idb'
import { expect, it, onTestFinished, vi } from 'vitest'
import { commands } from 'vitest/browser'
import type { Store } from '../../src/base/store/store.ts'
import { createWebPeer, type WebPeer } from '../../web/index.ts'
import type { DatabaseOptions } from '../../web/store/database.ts'
import { deleteDatabase } from '../../web/store/database.ts'
import { openIdbStore } from '../../web/store/idb-store.ts'
import { collect } from '../contract/values.ts'
import first from './stored/0.1.0.json' with { type: 'json' }
import second from './stored/0.2.0.json' with { type: 'json' }
import third from './stored/0.3.0.json' with { type: 'json' }
import fourth from './stored/0.4.0.json' with { type: 'json' }
import fifth from './stored/0.5.0.json' with { type: 'json' }
import sixth from './stored/0.6.0.json' with { type: 'json' }
import type { Interruption } from './stored/cut-off.ts'
import type { StoredDatabase } from './stored/databases.ts'
import { load, valueOf } from './stored/databases.ts'
import { secret, stored } from './stored/make.ts'
import { formatKey, nextVersion, prefixByte } from './stored/next.ts'

const latest = sixth as unknown as readonly StoredDatabase[]
const released: ReadonlyArray<[version: string, databases: readonly StoredDatabase[]]> = [
  ['0.1.0', first as unknown as readonly StoredDatabase[]],
  ['0.2.0', second as unknown as readonly StoredDatabase[]],
  ['0.3.0', third as unknown as readonly StoredDatabase[]],
  ['0.4.0', fourth as unknown as readonly StoredDatabase[]],
  ['0.5.0', fifth as unknown as readonly StoredDatabase[]],
  ['0.6.0', latest]
]
const stateOf = (databases: readonly StoredDatabase[]): StoredDatabase => {
  const found = databases.find(({ name }) => name.endsWith('-state'))
  if (found === undefined) throw new Error('the dump has no state database')
  return found
}

/** Loads the dumped state database of a released version under a unique name, and returns that name. */
async function copyOf (databases: readonly StoredDatabase[]): Promise<string> {
  const name = `test-stored-${crypto.randomUUID()}`
  await load(stateOf(databases), name)
  return name
}
async function open (name: string, options: DatabaseOptions = {}): Promise<Store> {
  const store = await openIdbStore(name, options)
  onTestFinished(() => store.close())
  return store
}
async function entriesOf (store: Store): Promise<ReadonlyMap<string, Uint8Array>> {
  const entries = new Map<string, Uint8Array>()
  for await (const rows of store.entries({})) for (const [key, value] of rows) entries.set(key, value)
  return entries
}
/** Returns the expected entries after the `nextVersion` migration. */
const rewritten = (databases: readonly StoredDatabase[]): ReadonlyMap<string, Uint8Array> =>
  new Map([
    [formatKey, new Uint8Array([prefixByte])],
    ...(stateOf(databases).stores['entries'] ?? []).map(([key, value]) =>
      [key, new Uint8Array([prefixByte, ...valueOf(value) as Uint8Array])] as const
    )
  ])

/** Starts a peer on the dumped databases. Without `join`, it uses the stored link, whose server does not exist. */
async function startPeer (databases: readonly StoredDatabase[], join?: string): Promise<WebPeer> {
  const store = databases.find(({ name }) => name.endsWith('-profile'))?.name.replace(/-profile$/, '') ?? ''
  for (const database of databases) await load(database)
  const peer = await createWebPeer({ store, join })
  onTestFinished(async () => {
    await peer.leave()
  })
  await peer.start()
  return peer
}

it.each(released)('a peer starts with the data stored by version %s', async (_, databases) => {
  const peer = await startPeer(databases)
  expect((await peer.client.id()).peerName).toBe('red')
  const pins = new Map<string, string>()
  for await (const { cid, name } of peer.client.pins()) pins.set(name, cid.toString())
  expect([...pins.keys()].sort()).toEqual(['', stored.name])
  expect(pins.get('')).toBe(stored.absent)
  const parts: string[] = []
  for await (const part of peer.client.cat(pins.get(stored.name) ?? '')) parts.push(new TextDecoder().decode(part))
  expect(parts.join('')).toBe(stored.text)
})

it.each(released.slice(5))(
  'merges the deferred add of version %s into the pin of the cluster',
  async (_, databases) => {
    const join = await commands.startServer(secret)
    onTestFinished(async () => await commands.stopServer(join))
    const other = await createWebPeer({ store: `test-stored-${crypto.randomUUID()}`, join, askBeforeClose: false })
    onTestFinished(async () => await other.stop())
    await other.start()
    await other.connected()
    const pin = { name: 'earlier', metadata: { owner: 'ada' } }
    const [added] = await collect(
      other.add([{ kind: 'file', path: 'note.txt', content: new Blob([stored.text]) }], { pin })
    )
    // The two adds would be concurrent if the server did not have the first one yet.
    await expect.poll(async () =>
      [...(await other.client.status(String(added?.cid))).peerMap.values()].map(({ status }) => status)
    )
      .toEqual(['pinned', 'pinned'])

    await startPeer(databases, join)
    // An add that was part of the tab's history would replace the metadata, or lose its name.
    await expect.poll(async () => await collect(other.pins({ name: stored.name })))
      .toMatchObject([{ metadata: pin.metadata }])
  }
)

it.each(released)('migrates the data of version %s in batches', async (_, databases) => {
  const batches = vi.fn(async () => {})
  const name = await copyOf(databases)
  const store = await open(name, { steps: [nextVersion(batches)] })
  expect(await entriesOf(store)).toEqual(rewritten(databases))
  expect(batches.mock.calls.length).toBeGreaterThan(3)
  // The migration does not run a second time.
  batches.mockClear()
  expect(await entriesOf(await open(name, { steps: [nextVersion(batches)] }))).toEqual(rewritten(databases))
  expect(batches).not.toHaveBeenCalled()
})

it('applies several migrations in order, to both existing and new stores', async () => {
  const again: ReadonlyMap<string, Uint8Array> = new Map(
    [...rewritten(latest)].map(([key, value]) =>
      [key, key === formatKey ? value : new Uint8Array([prefixByte, ...value])] as const
    )
  )
  const steps = [nextVersion(), nextVersion()]
  expect(await entriesOf(await open(await copyOf(latest), { steps }))).toEqual(
    again
  )
  const created = await open(`test-stored-${crypto.randomUUID()}`, { steps })
  expect(await entriesOf(created)).toEqual(new Map([[formatKey, new Uint8Array([prefixByte])]]))
})

it.each<Interruption['at']>(['change', 0, 2])('resumes a migration interrupted by a closed tab: %s', async (at) => {
  const name = await copyOf(latest)
  const worker = new Worker(new URL('./stored/cut-off.ts', import.meta.url), { type: 'module' })
  await new Promise((resolve, reject) => {
    worker.addEventListener('message', resolve)
    worker.addEventListener('error', reject)
    worker.postMessage({ name, at } satisfies Interruption)
  })
  worker.terminate()
  const store = await open(name, { steps: [nextVersion()] })
  expect(await entriesOf(store)).toEqual(rewritten(latest))
})

it("waits for a page of an older version to close the database, and also migrates that page's last writes", async () => {
  const name = `test-stored-${crypto.randomUUID()}`
  const onClosed = vi.fn()
  const older = await open(name, { onClosed })
  const writing = older.batch([{ type: 'put', key: '/a', value: new Uint8Array([1]) }])
  const newer = await open(name, { steps: [nextVersion()] })
  await writing
  expect(await newer.get('/a')).toEqual(new Uint8Array([prefixByte, 1]))
  expect(onClosed.mock.calls).toEqual([[expect.objectContaining({ name: 'StoreError', reason: 'unavailable' })]])
  await expect(older.get('/a')).rejects.toThrow('another tab is deleting or upgrading it')
})

it('fails with reason "locked" and changes nothing if another page keeps the database open', async () => {
  const name = await copyOf(latest)
  const holding = await openDB(name)
  await expect(openIdbStore(name, { steps: [nextVersion()], openTimeout: 50 })).rejects.toMatchObject({
    name: 'StoreError',
    reason: 'locked',
    message: expect.stringContaining('another tab') as string
  })
  expect(await holding.count('entries')).toBe(stateOf(latest).stores['entries']?.length)
  holding.close()
  const store = await open(name, { steps: [nextVersion()] })
  expect(await entriesOf(store)).toEqual(rewritten(latest))
})

it('refuses a database from a newer version with a clear error and leaves it intact', async () => {
  const name = await copyOf(latest)
  const onClosed = vi.fn()
  const newer = await open(name, { steps: [nextVersion()], onClosed })
  await expect(openIdbStore(name)).rejects.toMatchObject({
    name: 'StoreError',
    reason: 'unavailable',
    message: expect.stringContaining('was written by a newer version of this app: reload the page') as string
  })
  expect(onClosed).not.toHaveBeenCalled()
  expect(await entriesOf(newer)).toEqual(rewritten(latest))
})

it('stays at the previous version if a migration fails', async () => {
  const name = await copyOf(latest)
  const broken = {
    change: (transaction: IDBTransaction) => {
      transaction.abort()
    }
  }
  await expect(openIdbStore(name, { steps: [broken] })).rejects.toMatchObject({ name: 'StoreError' })
  expect((await entriesOf(await open(name))).size).toBe(rewritten(latest).size - 1)
  await deleteDatabase(name)
})
