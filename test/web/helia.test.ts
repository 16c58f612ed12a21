/** Tests `peer.helia()` in the tab that runs the peer and in another tab, without a network. */
import { json } from '@helia/json'
import { unixfs } from '@helia/unixfs'
import { multiaddr } from '@multiformats/multiaddr'
import { Key } from 'interface-datastore'
import { afterAll, expect, it, onTestFinished, vi } from 'vitest'
import { putProtection } from '../../src/content/ipfs/embedded/app-records.ts'
import { callLeader } from '../../web/helia/calls.ts'
import type { JoinLink, WebPeer, WebPeerOptions } from '../../web/index.ts'
import { createWebPeer } from '../../web/index.ts'
import { bytesOf, drain, heliaContract, textOf } from '../contract/helia.ts'
import { rawBlock } from '../contract/ipfs-connector.ts'
import { collect } from '../contract/values.ts'

const join: JoinLink = {
  // Nothing listens on this address.
  addresses: [multiaddr('/ip4/127.0.0.1/tcp/1/ws/p2p/12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X')],
  clusterName: 'ipfs-cluster',
  secret: 'a'.repeat(64),
  role: 'member',
  trustedPeers: '*',
  allowLightPeers: false
}

const started: WebPeer[] = []
afterAll(async () => {
  for (const peer of started.toReversed()) await peer.stop()
})

/** Starts two tabs of one profile. The first runs the peer. */
async function twoTabs (options: WebPeerOptions = {}): Promise<readonly [WebPeer, WebPeer]> {
  const store = `test-helia-${crypto.randomUUID()}`
  const start = async (): Promise<WebPeer> => {
    const peer = await createWebPeer({ store, join, askBeforeClose: false, ...options })
    started.push(peer)
    await peer.start()
    return peer
  }
  const tabs = [await start(), await start()] as const
  expect(tabs.map(({ role }) => role)).toEqual(['leader', 'follower'])
  return tabs
}

/** Sets the clock to a time after the protection of all writes has ended. */
function endProtection (): void {
  const now = Date.now.bind(Date)
  const spy = vi.spyOn(Date, 'now').mockImplementation(() => now() + putProtection)
  onTestFinished(() => spy.mockRestore())
}

for (const [index, name] of [[0, 'the tab that runs the peer'], [1, 'another tab']] as const) {
  let tabs: ReturnType<typeof twoTabs> | undefined
  heliaContract(name, async () => await (await (tabs ??= twoTabs()))[index].helia())
}

it('adds and reads files through the Helia node, even after the application has stopped it', async () => {
  const [peer] = await twoTabs()
  const helia = await peer.helia()
  await helia.stop()
  const [putMany, get] = [vi.spyOn(helia.blockstore, 'putMany'), vi.spyOn(helia.blockstore, 'get')]
  const [added] = await collect(peer.add([{ kind: 'file', path: 'a.txt', content: new Blob(['hello']) }]))
  expect(String(added?.cid)).toBe('QmWfVY9y3xjsixTgbd9AorQxH7VtMpzfx2HaWtsoUYecaX')
  expect(await textOf(peer.client.cat(String(added?.cid)))).toBe('hello')
  expect([putMany.mock.calls.length > 0, get.mock.calls.length > 0]).toEqual([true, true])
})

it('keeps the node, its pins, its datastore and the protection of its writes after a takeover', async () => {
  const [first, second] = await twoTabs()
  const helia = await second.helia()
  const [pinned, loose, late] = [await rawBlock('pinned'), await rawBlock('loose'), await rawBlock('late')]
  await drain(helia.blockstore.putMany([pinned, loose]))
  await drain(helia.pins.add(pinned.cid))
  await helia.datastore.put(new Key('/note'), loose.bytes)
  // This pin waits for its block, so the takeover interrupts it.
  const pinning = collect(helia.pins.add(late.cid))
  // These are more writes than the leader accepts at once.
  const writing = Promise.all(Array.from({ length: 300 }, async (_, number) => await json(helia).add(number)))
  await helia.blockstore.has(late.cid)
  await first.stop()
  await expect(first.helia()).rejects.toThrow('stopped')

  await helia.blockstore.put(late.cid, late.bytes)
  expect(await pinning).toEqual([late.cid])
  const written = await writing
  expect([second.role, await second.helia() === helia]).toEqual(['leader', true])
  await helia.gc()
  expect(await Promise.all([loose.cid, ...written].map(async (cid) => await helia.blockstore.has(cid)))).not.toContain(
    false
  )
  expect(await textOf([await helia.datastore.get(new Key('/note'))])).toBe('loose')
  endProtection()
  await helia.gc()
  const kept = await Promise.all([pinned, late, loose].map(async ({ cid }) => await helia.blockstore.has(cid)))
  expect(kept).toEqual([true, true, false])
})

it("evicts unpinned blocks from a full store, but not the application's pins", async () => {
  const [peer] = await twoTabs({ storageMax: 1000n })
  const helia = await peer.helia()
  const [pinned, loose] = [await rawBlock('p'.repeat(400)), await rawBlock('l'.repeat(400))]
  await drain(helia.blockstore.putMany([pinned, loose]))
  await drain(helia.pins.add(pinned.cid))
  endProtection()
  await drain(peer.add([{ kind: 'file', path: 'new.txt', content: new Blob(['n'.repeat(400)]) }]))
  expect([await helia.blockstore.has(pinned.cid), await helia.blockstore.has(loose.cid)]).toEqual([true, false])
})

it('contacts no gateway, router, resolver or bootstrapper', async () => {
  const contacted: string[] = []
  vi.stubGlobal('fetch', async (url: URL | string) => {
    contacted.push(String(url))
    throw new Error('the test has no network')
  })
  vi.stubGlobal('WebSocket', function (url: string) {
    contacted.push(url)
    throw new Error('the test has no network')
  })
  onTestFinished(() => {
    vi.unstubAllGlobals()
  })
  for (const peer of await twoTabs()) {
    const helia = await peer.helia()
    await peer.client.pin(await unixfs(helia).addBytes(new Uint8Array([1])))
    const { cid } = await rawBlock('nobody has this')
    await expect(bytesOf(helia.blockstore.get(cid, { signal: AbortSignal.timeout(300) }))).rejects.toThrow()
    await expect(collect(helia.routing.findProviders(cid))).rejects.toThrow()
    await expect(helia.dns.query('name.invalid')).rejects.toThrow()
  }
  await vi.waitFor(() => expect([...new Set(contacted)]).toEqual(['ws://127.0.0.1:1']))
})

it('names the remedy if a tab with an older version runs the peer', async () => {
  const older = async () => ({ status: 404, header: () => null, body: (async function* () {})() })
  await expect(callLeader(older, 'pins', null, {})).rejects.toThrow('Reload or close that tab')
})
