/** Tests a tab's peer without a network: profile persistence and leader election. */
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it, onTestFinished, vi } from 'vitest'
import { checkPage } from '../../web/check-page.ts'
import { UnsupportedPageError } from '../../web/errors.ts'
import type { JoinLink, WebPeer, WebPeerOptions } from '../../web/index.ts'
import {
  createWebPeer,
  decodeJoinLink,
  joinedBefore,
  LeftError,
  NotJoinedError,
  OtherClusterError,
  SecretNeededError
} from '../../web/index.ts'
import { deleteDatabase } from '../../web/store/database.ts'

const newStore = (): string => `test-peer-${crypto.randomUUID()}`
const secretOf = (digit: string): string => digit.repeat(64)
const link = (change: Partial<JoinLink> = {}): JoinLink => ({
  // Nothing listens on this address.
  addresses: [multiaddr('/ip4/127.0.0.1/tcp/1/ws/p2p/12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X')],
  clusterName: 'ipfs-cluster',
  secret: secretOf('a'),
  role: 'member',
  trustedPeers: '*',
  allowLightPeers: false,
  ...change
})

async function create (options: WebPeerOptions): Promise<WebPeer> {
  const peer = await createWebPeer(options)
  onTestFinished(async () => {
    await peer.stop()
  })
  return peer
}

const cid = 'QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn'
async function pinsOf (peer: WebPeer): Promise<readonly string[]> {
  const cids: string[] = []
  for await (const pin of peer.client.pins()) cids.push(pin.cid.toString())
  return cids
}
const failureOf = async (peer: WebPeer): Promise<Error> =>
  await new Promise((resolve) => {
    peer.addEventListener('peer:failed', ({ detail }) => {
      resolve(detail)
    })
  })
const databases = async (store: string): Promise<readonly string[]> =>
  (await indexedDB.databases()).flatMap(({ name = '' }) => name.startsWith(store) ? [name] : [])

it('persists its identity, name, join link and, unless keepSecret is false, the secret', async () => {
  const store = newStore()
  await expect(createWebPeer({ store })).rejects.toThrow(NotJoinedError)
  await expect(createWebPeer({ store, join: link({ secret: undefined }) })).rejects.toThrow(SecretNeededError)
  const [first, second] = await Promise.all([
    create({ store, join: link(), name: 'red' }),
    create({ store, join: link() })
  ])
  expect(first.peerId.equals(second.peerId)).toBe(true)
  expect(first.joined).not.toHaveProperty('secret')
  const again = await create({ store })
  expect(again.peerId.equals(first.peerId)).toBe(true)
  await again.start()
  expect((await again.client.id()).peerName).toBe('red')
  await again.stop()

  expect(await joinedBefore(store)).toMatchObject({ hasSecret: true, link: { clusterName: 'ipfs-cluster' } })
  await create({ store, join: link(), keepSecret: false })
  expect(await joinedBefore(store)).toMatchObject({ hasSecret: false })
  await expect(createWebPeer({ store })).rejects.toThrow(SecretNeededError)
  await create({ store, secret: secretOf('a') })
})

it('never mixes the pinsets of two clusters', async () => {
  const store = newStore()
  const one = await create({ store, join: link() })
  await one.start()
  await one.client.pin(cid)
  await one.stop()
  const two = await create({ store, join: link({ secret: secretOf('b') }) })
  await two.start()
  expect(await pinsOf(two)).toEqual([])
  await two.stop()
  const back = await create({ store, join: link() })
  await back.start()
  expect(await pinsOf(back)).toEqual([cid])
})

it('two pages share one peer, and the second page keeps the same client object when it becomes the leader', async () => {
  const store = newStore()
  const first = await create({ store, join: link() })
  const second = await create({ store })
  const roles: string[] = []
  second.addEventListener('role:changed', ({ detail }) => {
    roles.push(detail)
  })
  await first.start()
  await second.start()
  expect([first.role, second.role]).toEqual(['leader', 'follower'])
  const { client } = second
  await client.pin(cid)
  expect(await pinsOf(first)).toEqual([cid])
  expect(decodeJoinLink((await client.invite()).fragment)).toEqual(link())

  const events: string[] = []
  const listening = (async () => {
    for await (const { type } of client.events({ types: ['pin:removed'] })) events.push(type)
  })()
  const outcome = listening.then(() => 'ended', String)
  await expect.poll(async () => {
    await client.pin(cid)
    await first.client.unpin(cid)
    return events.length
  }).toBeGreaterThan(0)
  await client.pin(cid)

  await first.stop()
  expect(await pinsOf(second)).toEqual([cid])
  await expect.poll(() => roles).toEqual(['follower', 'leader'])
  await expect.poll(() => events.at(-1)).toBe('events:dropped')
  await client.unpin(cid)
  await expect.poll(() => events.at(-1)).toBe('pin:removed')
  expect(second.client).toBe(client)
  expect((await client.id()).id.equals(first.peerId)).toBe(true)
  await expect(first.client.id()).rejects.toThrow('stopped')
  await second.stop()
  expect(await outcome).toMatch(/ended|stopped/)
})

it('can be stopped during startup and releases the leader lock', async () => {
  const store = newStore()
  const peer = await create({ store, join: link() })
  const starting = peer.start().then(() => 'started', String)
  await peer.stop()
  expect(await starting).toMatch(/started|stopped/)
  expect(peer.role).toBe('stopped')
  const next = await create({ store })
  await next.start()
  expect(next.role).toBe('leader')
})

it('can be stopped while it is checking whether another page is the leader', async () => {
  const store = newStore()
  const first = await create({ store, join: link() })
  await first.start()
  const second = await create({ store })
  const starting = second.start().then(() => 'started', String)
  await second.stop()
  expect(await starting).toContain('stopped')
  expect([first.role, second.role]).toEqual(['leader', 'stopped'])
})

it('completes a request made while there was no leader', async () => {
  const store = newStore()
  const first = await create({ store, join: link() })
  const second = await create({ store })
  await first.start()
  await second.start()
  await first.stop()
  expect(second.role).toBe('follower')
  await second.client.pin(cid)
  expect(second.role).toBe('leader')
  expect(await pinsOf(second)).toEqual([cid])
})

it('restarts after a stop with its pinset intact', async () => {
  const store = newStore()
  const [peer, other] = [await create({ store, join: link() }), await create({ store, join: link() })]
  await peer.start()
  await peer.client.pin(cid)
  await peer.stop()
  await other.start()
  await peer.start()
  expect([peer.role, other.role, await pinsOf(peer)]).toEqual(['follower', 'leader', [cid]])
  await other.stop()
  await Promise.all([peer.stop(), peer.start()])
  await expect.poll(() => peer.role).toBe('leader')
  expect(await pinsOf(peer)).toEqual([cid])
  await peer.leave()
  await expect(peer.start()).rejects.toThrow(LeftError)
})

it('connected() rejects when its signal aborts or the peer stops', async () => {
  const peer = await create({ store: newStore(), join: link() })
  await peer.start()
  await expect(peer.connected({ signal: AbortSignal.timeout(50) })).rejects.toThrow()
  const waiting = expect(peer.connected()).rejects.toThrow('stopped')
  await peer.stop()
  await waiting
})

it('reports storage usage even if the browser has no storage estimate', async () => {
  Object.defineProperty(navigator, 'storage', { configurable: true, value: undefined })
  onTestFinished(() => {
    Reflect.deleteProperty(navigator, 'storage')
  })
  const peer = await create({ store: newStore(), join: link() })
  await peer.start()
  expect(await peer.client.storage()).toMatchObject({ kind: 'tab', repoSize: 0n, persisted: false })
})

it('fails with OtherClusterError if a peer of another cluster is already running on the same store', async () => {
  const store = newStore()
  const one = await create({ store, join: link() })
  await one.start()
  const other = await create({ store, join: link({ secret: secretOf('b') }) })
  const failure = failureOf(other)
  await expect(other.start()).rejects.toThrow(OtherClusterError)
  expect(await failure).toBeInstanceOf(OtherClusterError)
  expect([one.role, other.role]).toEqual(['leader', 'stopped'])
})

it('leave() in any page stops all pages and deletes all databases', async () => {
  const store = newStore()
  const one = await create({ store, join: link() })
  const two = await create({ store })
  await one.start()
  await two.start()
  expect(await databases(store)).toHaveLength(4)
  const failure = failureOf(one)
  await two.leave()
  expect(await failure).toBeInstanceOf(LeftError)
  expect([one.role, two.role]).toEqual(['stopped', 'stopped'])
  expect(await databases(store)).toEqual([])
  await expect(createWebPeer({ store })).rejects.toThrow(NotJoinedError)
})

it('leave() removes the join link even if the secret was not saved', async () => {
  const store = newStore()
  const other = await create({ store, join: link({ clusterName: 'other', secret: secretOf('b') }) })
  const peer = await create({ store, join: link(), keepSecret: false })
  await peer.leave()
  expect(await joinedBefore(store)).toBeUndefined()
  await other.leave()
})

it('emits peer:failed when a database is deleted, and can start again', async () => {
  const store = newStore()
  const peer = await create({ store, join: link() })
  await peer.start()
  const failure = failureOf(peer)
  const [state = ''] = (await databases(store)).filter((name) => name.endsWith('-state'))
  await deleteDatabase(state)
  expect((await failure).message).toContain('is no longer available')
  expect(peer.role).toBe('stopped')
  const again = await create({ store })
  await again.start()
  expect(again.role).toBe('leader')
})

it('closes the other databases if one of them fails to open', async () => {
  const peer = await create({ store: newStore(), join: link() })
  const open = indexedDB.open.bind(indexedDB)
  const opening: Array<Promise<IDBDatabase>> = []
  // Make the state database fail to open immediately, so that the other two databases finish opening only after the
  // failure.
  const spy = vi.spyOn(indexedDB, 'open').mockImplementation((name, version) => {
    if (name.endsWith('-state')) throw new DOMException('simulated failure', 'UnknownError')
    const request = open(name, version)
    if (/-(pins|blocks)$/.test(name)) {
      opening.push(
        new Promise((resolve) => {
          request.addEventListener('success', () => {
            resolve(request.result)
          })
        })
      )
    }
    return request
  })
  onTestFinished(() => {
    spy.mockRestore()
  })
  await expect(peer.start()).rejects.toThrow(/-state cannot be opened: simulated failure/)
  const opened = await Promise.all(opening)
  expect(new Set(opened.map(({ name }) => name.split('-').at(-1)))).toEqual(new Set(['pins', 'blocks']))
  for (const database of opened) {
    expect(() => database.transaction([...database.objectStoreNames]), database.name).toThrow(
      /connection is closing|closed database/
    )
  }
})

it('checkPage lists the missing browser features', () => {
  checkPage()
  const bare = {
    isSecureContext: false,
    navigator: {},
    crypto: {},
    indexedDB,
    WebSocket,
    BroadcastChannel
  } as unknown as typeof globalThis
  expect(() => {
    checkPage(bare)
  }).toThrow(UnsupportedPageError)
  expect(() => {
    checkPage(bare)
  }).toThrow(/Web Locks, Web Crypto.*HTTPS or on localhost/)
})
