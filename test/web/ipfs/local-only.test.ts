/** Tests the tracking of content that was added in a page and is not yet stored on any server. */
import { expect, it, onTestFinished } from 'vitest'
import { createApi } from '../../../src/api/api.ts'
import { ClusterClient, localTransport } from '../../../src/api/client.ts'
import type { Member } from '../../../src/cluster/types.ts'
import { LocalOnlyContent } from '../../../web/ipfs/local-only.ts'
import { testCid } from '../../contract/values.ts'
import { alpha, beta, MemoryCluster } from '../../src/api/memory-cluster.ts'

const entries = [{ kind: 'file', path: 'note.txt', content: new Blob(['mine']) }] as const

/** Creates a cluster in which alpha is this tab and beta is another peer, by default a server. */
function setup ({ prompts = true, kind = 'server' }: { prompts?: boolean, kind?: Member['kind'] } = {}) {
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
  return { cluster, localOnly: new LocalOnlyContent(client, prompts) }
}

/** Returns true if the browser would ask for confirmation before closing the page. */
const promptsOnClose = (): boolean => !globalThis.dispatchEvent(new Event('beforeunload', { cancelable: true }))

async function all<T> (items: AsyncIterable<T>): Promise<readonly T[]> {
  const found: T[] = []
  for await (const item of items) found.push(item)
  return found
}

it('marks added content as not durable and asks before closing the page until a server stores it', async () => {
  const { cluster, localOnly } = setup()
  expect(promptsOnClose()).toBe(false)
  const added = await all(localOnly.add(entries, {}))
  expect(added.map(({ name, durable }) => [name, durable])).toEqual([['note.txt', false]])
  expect(cluster.pinset.size).toBe(1)
  expect(promptsOnClose()).toBe(true)
  cluster.statusOfPins = 'pinned'
  await expect.poll(promptsOnClose).toBe(false)
})

it('with `durable: true`, waits until a server has the content, and ignores copies in other tabs', async () => {
  const { cluster, localOnly } = setup()
  let isDone = false
  const adding = all(localOnly.add(entries, { durable: true })).then((added) => {
    isDone = true
    return added
  })
  await expect.poll(() => cluster.pinset.size).toBe(1)
  expect([isDone, promptsOnClose()]).toEqual([false, true])
  cluster.statusOfPins = 'pinned'
  expect((await adding).at(-1)?.durable).toBe(true)
  await expect.poll(promptsOnClose).toBe(false)

  const tabs = setup({ kind: 'tab' })
  tabs.cluster.statusOfPins = 'pinned'
  await expect(all(tabs.localOnly.add(entries, { durable: true, signal: AbortSignal.timeout(700) }))).rejects.toThrow()
})

it('yields the added entry and then throws if too few peers stored it, and still asks before closing', async () => {
  const { cluster, localOnly } = setup()
  const add = cluster.add.bind(cluster)
  cluster.add = async function* (...args) {
    yield* add(...args)
    throw new Error('stored on 1 of at least 2 peers')
  }
  const yielded: unknown[] = []
  await expect((async () => {
    for await (const { name, durable } of localOnly.add(entries, {})) yielded.push([name, durable])
  })()).rejects.toThrow('1 of at least 2')
  expect(yielded).toEqual([['note.txt', false]])
  expect(promptsOnClose()).toBe(true)
  cluster.statusOfPins = 'pinned'
  await expect.poll(promptsOnClose).toBe(false)
})

it('does not prompt on close if nothing was pinned, the add failed or prompts are disabled', async () => {
  const { localOnly, cluster } = setup()
  await all(localOnly.add(entries, { noPin: true }))
  await expect(all(localOnly.add(entries, { chunker: 'nope' }))).rejects.toThrow('chunker')
  await expect.poll(promptsOnClose).toBe(false)
  const silent = setup({ prompts: false })
  await all(silent.localOnly.add(entries, {}))
  expect(promptsOnClose()).toBe(false)
  expect([cluster.pinset.size, silent.cluster.pinset.size]).toEqual([0, 1])
})

it('is not durable if a server has only the last of several files', async () => {
  const { cluster } = setup()
  cluster.statusOfPins = 'pinned'
  const client = new ClusterClient({ transport: localTransport(createApi(cluster)) })
  const [a, b] = [testCid(1), testCid(2)]
  client.add = async function* () {
    yield { name: 'folder/inner', cid: testCid(3), allocations: [] }
    yield { name: 'folder', cid: a, allocations: [] }
    yield { name: 'b', cid: b, allocations: [] }
  }
  client.waitFor = async (cid) => {
    if (String(cid) !== String(b)) throw new Error(`no room for ${String(cid)}`)
    return undefined as never
  }
  const localOnly = new LocalOnlyContent(client, false)
  await expect(all(localOnly.add(entries, { durable: true }))).rejects.toThrow(`no room for ${String(a)}`)
  expect((await all(localOnly.add(entries, { durable: true, wrapWithDirectory: true }))).at(-1)?.durable).toBe(true)
})
