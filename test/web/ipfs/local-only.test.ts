/** What was added in a page is its user's alone until a server has it. */
import { expect, it, onTestFinished } from 'vitest'
import { createApi } from '../../../src/api/api.ts'
import { ClusterClient, localTransport } from '../../../src/api/client.ts'
import type { Member } from '../../../src/cluster/types.ts'
import { Unshared } from '../../../web/ipfs/local-only.ts'
import { alpha, beta, MemoryCluster } from '../../api/memory-cluster.ts'

const entries = [{ kind: 'file', path: 'note.txt', content: new Blob(['mine']) }] as const

/** Alpha is this tab, beta the server. */
function setup ({ asks = true, kind = 'server' }: { readonly asks?: boolean, readonly kind?: Member['kind'] } = {}) {
  const cluster = new MemoryCluster()
  const member = (id: typeof alpha, kind: Member['kind']): Member => ({
    id,
    name: '',
    kind,
    state: 'present',
    lastSeen: 0
  })
  Object.assign(cluster, { members: () => [member(alpha, 'tab'), member(beta, kind)] })
  cluster.statusOfPins = 'pinning'
  onTestFinished(() => {
    cluster.statusOfPins = 'pinned'
  })
  const client = new ClusterClient({ transport: localTransport(createApi(cluster)) })
  return { cluster, unshared: new Unshared(client, asks) }
}

/** Whether the browser would ask its user. */
const wouldAsk = (): boolean => !globalThis.dispatchEvent(new Event('beforeunload', { cancelable: true }))

async function all<T> (items: AsyncIterable<T>): Promise<readonly T[]> {
  const found: T[] = []
  for await (const item of items) found.push(item)
  return found
}

it('says that only this browser has it, and asks before the page closes until a server has it, too', async () => {
  const { cluster, unshared } = setup()
  expect(wouldAsk()).toBe(false)
  const added = await all(unshared.add(entries, {}))
  expect(added.map(({ name, durable }) => [name, durable])).toEqual([['note.txt', false]])
  expect(cluster.pinset.size).toBe(1)
  expect(wouldAsk()).toBe(true)
  cluster.statusOfPins = 'pinned'
  await expect.poll(wouldAsk, { timeout: 10_000 }).toBe(false)
})

it('waits for a durable copy where that is wanted; that of another tab is none', async () => {
  const { cluster, unshared } = setup()
  let isDone = false
  const adding = all(unshared.add(entries, { durable: true })).then((added) => {
    isDone = true
    return added
  })
  await expect.poll(() => cluster.pinset.size).toBe(1)
  expect([isDone, wouldAsk()]).toEqual([false, true])
  cluster.statusOfPins = 'pinned'
  expect((await adding).at(-1)?.durable).toBe(true)
  await expect.poll(wouldAsk).toBe(false)

  const tabs = setup({ kind: 'tab' })
  tabs.cluster.statusOfPins = 'pinned'
  await expect(all(tabs.unshared.add(entries, { durable: true, signal: AbortSignal.timeout(700) }))).rejects.toThrow()
})

it('tells what is pinned here though too few others took it, then why, and asks', async () => {
  const { cluster, unshared } = setup()
  const add = cluster.add.bind(cluster)
  cluster.add = async function* (...args) {
    yield* add(...args)
    throw new Error('stored on 1 of at least 2 peers')
  }
  const told: unknown[] = []
  await expect((async () => {
    for await (const { name, durable } of unshared.add(entries, {})) told.push([name, durable])
  })()).rejects.toThrow('1 of at least 2')
  expect(told).toEqual([['note.txt', false]])
  expect(wouldAsk()).toBe(true)
  cluster.statusOfPins = 'pinned'
  await expect.poll(wouldAsk, { timeout: 10_000 }).toBe(false)
})

it('asks nobody where nothing was pinned, the adding failed, or the app does not want it', async () => {
  const { unshared, cluster } = setup()
  await all(unshared.add(entries, { noPin: true }))
  await expect(all(unshared.add(entries, { chunker: 'nope' }))).rejects.toThrow('chunker')
  await expect.poll(wouldAsk).toBe(false)
  const silent = setup({ asks: false })
  await all(silent.unshared.add(entries, {}))
  expect(wouldAsk()).toBe(false)
  expect([cluster.pinset.size, silent.cluster.pinset.size]).toEqual([0, 1])
})
