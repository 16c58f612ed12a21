/** Content added in a page exists only in that browser until a server has it. */
import { expect, it, onTestFinished } from 'vitest'
import { createApi } from '../../../src/api/api.ts'
import { ClusterClient, localTransport } from '../../../src/api/client.ts'
import type { Member } from '../../../src/cluster/types.ts'
import { LocalOnlyContent } from '../../../web/ipfs/local-only.ts'
import { alpha, beta, MemoryCluster } from '../../api/memory-cluster.ts'

const entries = [{ kind: 'file', path: 'note.txt', content: new Blob(['mine']) }] as const

/** Creates a cluster in which alpha is this tab and beta is another peer, by default a server. */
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
  return { cluster, unshared: new LocalOnlyContent(client, asks) }
}

/** Returns true if the browser would ask for confirmation before closing the page. */
const wouldAsk = (): boolean => !globalThis.dispatchEvent(new Event('beforeunload', { cancelable: true }))

async function all<T> (items: AsyncIterable<T>): Promise<readonly T[]> {
  const found: T[] = []
  for await (const item of items) found.push(item)
  return found
}

it('reports content as not durable and prompts on close until a server has it', async () => {
  const { cluster, unshared } = setup()
  expect(wouldAsk()).toBe(false)
  const added = await all(unshared.add(entries, {}))
  expect(added.map(({ name, durable }) => [name, durable])).toEqual([['note.txt', false]])
  expect(cluster.pinset.size).toBe(1)
  expect(wouldAsk()).toBe(true)
  cluster.statusOfPins = 'pinned'
  await expect.poll(wouldAsk, { timeout: 10_000 }).toBe(false)
})

it('waits for a durable copy on request, and does not count a copy in another tab', async () => {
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

it('yields the entry, throws, and still prompts on close if too few peers stored the content', async () => {
  const { cluster, unshared } = setup()
  const add = cluster.add.bind(cluster)
  cluster.add = async function* (...args) {
    yield* add(...args)
    throw new Error('stored on 1 of at least 2 peers')
  }
  const yielded: unknown[] = []
  await expect((async () => {
    for await (const { name, durable } of unshared.add(entries, {})) yielded.push([name, durable])
  })()).rejects.toThrow('1 of at least 2')
  expect(yielded).toEqual([['note.txt', false]])
  expect(wouldAsk()).toBe(true)
  cluster.statusOfPins = 'pinned'
  await expect.poll(wouldAsk, { timeout: 10_000 }).toBe(false)
})

it('does not prompt on close if nothing was pinned, the add failed or prompts are disabled', async () => {
  const { unshared, cluster } = setup()
  await all(unshared.add(entries, { noPin: true }))
  await expect(all(unshared.add(entries, { chunker: 'nope' }))).rejects.toThrow('chunker')
  await expect.poll(wouldAsk).toBe(false)
  const silent = setup({ asks: false })
  await all(silent.unshared.add(entries, {}))
  expect(wouldAsk()).toBe(false)
  expect([cluster.pinset.size, silent.cluster.pinset.size]).toEqual([0, 1])
})
