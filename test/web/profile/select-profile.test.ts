/**
 * Tests which stored profile a page uses if it does not set the `store` option. Two apps on one origin must get
 * separate profiles, and data from version 0.1.0 must stay intact.
 */
import { multiaddr } from '@multiformats/multiaddr'
import { beforeEach, expect, it, onTestFinished } from 'vitest'
import type { JoinLink, WebPeer, WebPeerOptions } from '../../../web/index.ts'
import { createWebPeer, joinedBefore, NotJoinedError, SecretNeededError } from '../../../web/index.ts'

const link = (digit: string, change: Partial<JoinLink> = {}): JoinLink => ({
  // Nothing listens on this address.
  addresses: [multiaddr('/ip4/127.0.0.1/tcp/1/ws/p2p/12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X')],
  clusterName: `cluster ${digit}`,
  secret: digit.repeat(64),
  role: 'member',
  trustedPeers: '*',
  allowLightPeers: false,
  ...change
})
const cids = [
  'QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn',
  'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy'
] as const

const { href } = location
/** Changes the page's URL to this path on the same origin. */
const visit = (path: string): void => {
  history.replaceState(null, '', path)
}
const databases = async (): Promise<readonly string[]> =>
  (await indexedDB.databases()).flatMap(({ name = '' }) => name.startsWith('pinswarm') ? [name] : [])

async function create (options: WebPeerOptions = {}): Promise<WebPeer> {
  const peer = await createWebPeer(options)
  onTestFinished(async () => {
    await peer.stop()
  })
  return peer
}

async function started (options?: WebPeerOptions): Promise<WebPeer> {
  const peer = await create(options)
  await peer.start()
  return peer
}

async function pinsOf (peer: WebPeer): Promise<readonly string[]> {
  const found: string[] = []
  for await (const pin of peer.client.pins()) found.push(pin.cid.toString())
  return found
}

beforeEach(async () => {
  expect(await databases()).toEqual([])
  onTestFinished(() => {
    visit(href)
  })
})

it('two apps on one origin get separate peers, and each rejoins its own cluster', async () => {
  visit('/a/')
  const one = await started({ join: link('a') })
  await one.client.pin(cids[0])
  visit('/b/')
  await expect(createWebPeer()).rejects.toThrow(NotJoinedError)
  await expect(createWebPeer({ join: '#/photos/7' })).rejects.toThrow('Other pages of this site joined cluster a')
  const two = await started({ join: link('b') })
  expect([one.role, two.role, one.peerId.equals(two.peerId), await pinsOf(two)]).toEqual([
    'leader',
    'leader',
    false,
    []
  ])

  // Reopen the peer from a subpath of the same app. The join link omits the secret, because the peer has already saved
  // it.
  visit('/a/photos/7')
  const again = await started({ join: '' })
  expect([again.role, again.joined.clusterName, again.peerId.equals(one.peerId), await pinsOf(again)]).toEqual([
    'follower',
    'cluster a',
    true,
    [cids[0]]
  ])
  expect((await joinedBefore())?.link.clusterName).toBe('cluster a')
  expect((await joinedBefore('pinswarm'))?.link.clusterName).toBe('cluster a')
  expect((await create({ join: link('b', { secret: undefined }) })).peerId.equals(two.peerId)).toBe(true)
  await expect(createWebPeer({ join: link('c', { secret: undefined }) })).rejects.toThrow(SecretNeededError)

  await again.stop()
  await one.leave()
  visit('/b/')
  expect([two.role, (await create()).peerId.equals(two.peerId)]).toEqual(['leader', true])
  await two.leave()
  expect(await databases()).toEqual([])
})

it('clusters joined with version 0.1.0 keep their identity and pins, and can run side by side', async () => {
  // Version 0.1.0 kept all clusters in the store named `pinswarm`, and ran only one cluster at a time.
  const [one, two] = [
    await started({ store: 'pinswarm', join: link('a') }),
    await create({ store: 'pinswarm', join: link('b') })
  ]
  await one.client.pin(cids[0])
  await one.stop()
  await two.start()
  await two.client.pin(cids[1])
  await two.stop()
  const before = await databases()

  // The most recently used cluster is opened, because version 0.1.0 did not record which page joined which cluster.
  const last = await started()
  expect([last.joined.clusterName, last.peerId.equals(one.peerId), await pinsOf(last)]).toEqual(['cluster b', true, [
    cids[1]
  ]])
  const first = await started({ join: link('a') })
  expect([first.role, last.role, first.peerId.equals(one.peerId), await pinsOf(first)]).toEqual([
    'leader',
    'leader',
    true,
    [cids[0]]
  ])
  expect(await databases()).toEqual(before)
  const third = await create({ join: link('c') })
  expect(third.peerId.equals(one.peerId)).toBe(false)

  await third.leave()
  await first.leave()
  expect([last.role, await pinsOf(last)]).toEqual(['leader', [cids[1]]])
  expect((await databases()).length).toBe(before.length - 3)
  await last.leave()
  expect(await databases()).toEqual([])
})
