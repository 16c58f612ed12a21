/** Tests that the gateway and the public node serve no denied content. */
import { CarBlockIterator } from '@ipld/car'
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import type { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { denialTarget } from '../../../../src/cluster/withdrawals/denials.ts'
import type { GatewayConfig } from '../../../../src/config/sections/gateway.ts'
import { publicBlocks } from '../../../../src/features/sharing/public-blocks.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import { denialHashOf } from '../../../../src/model/blocks/denial.ts'
import { collect } from '../../../contract/values.ts'
import { TestContent } from './content.ts'

/** Shares a folder as a pin, as a name and as a site. The file `sub/bad` has one chunk in common with `good`. */
async function setUp (config: Partial<GatewayConfig> = {}) {
  const peer = new TestContent({ ipns: ['linked.test'], siteHosts: ['site.test'], subdomainHost: 'gw.test', ...config })
  const [bad, good] = [await peer.file(['common', 'forbidden']), await peer.file(['common', 'allowed'])]
  const sub = await peer.directory({ bad, good })
  const root = await peer.share(await peer.directory({ sub, other: 'text' }))
  for (const name of ['album', 'site:site.test']) await peer.indexed(peer.publish(name, root).root)
  peer.resolveName.mockResolvedValue({ path: `/ipfs/${root}`, ttl: 1000, expiresAt: Infinity })
  const status = async (path: string, headers = {}): Promise<number> => (await peer.get(path, { headers })).status
  const { content, connector, clock } = peer
  const blocks = publicBlocks(
    { content, connector, clock, members: { fetchNow: async () => undefined } },
    peer.config.serve
  )
  return {
    peer,
    bad,
    sub,
    root,
    status,
    /** Returns the status of a path in the folder, for each kind of URL. */
    statuses: async (path: string) => [
      ...await Promise.all(
        [`/ipfs/${root}`, '/name/album', '/ipns/linked.test'].map(async (top) => await status(top + path))
      ),
      ...await Promise.all(
        ['site.test', 'linked.test', `${root}.ipfs.gw.test`].map(async (host) => await status(path, { host }))
      )
    ],
    isServed: async (cid: CID) => await blocks.get(cid) !== undefined
  }
}

it.each(['shared', 'all'] as const)('a denied file and its own chunks are not public with serve: %s', async (serve) => {
  const { peer, bad, root, status, statuses, isServed } = await setUp({ serve })
  const [common, forbidden] = [await peer.block('common'), await peer.block('forbidden')]
  const state = async () => ({
    bad: new Set([
      ...await statuses('/sub/bad'),
      await status(`/ipfs/${bad}?format=raw`),
      await status(`/ipfs/${bad}?format=car`)
    ]),
    good: new Set(await statuses('/sub/good')),
    chunks: [await status(`/ipfs/${common}`), await status(`/ipfs/${forbidden}`)],
    served: await Promise.all([root, common, bad, forbidden].map(isServed)),
    announced: await Promise.all([common, bad].map(async (cid) => await peer.content.holdsInside(cid, serve, {})))
  })
  const before = await state()
  expect([before.bad, before.served]).toEqual([new Set([200]), [true, true, true, true]])
  await peer.deny(`/ipfs/${bad}`)
  expect(await state()).toEqual({
    bad: new Set([410]),
    good: new Set([200]),
    chunks: [200, 404],
    served: [true, true, false, false],
    announced: [true, false]
  })
  expect(await status('/name/album/sub/bad', { 'if-none-match': `"${bad}"` })).toBe(410)
  await peer.deny(`/ipfs/${bad}`, `!/ipfs/${bad}`)
  expect(await state()).toEqual(before)

  // No list can allow what the cluster has denied.
  peer.records.withdraw(denialTarget([denialHashOf(root)], ''), 1)
  await peer.deny(`!/ipfs/${root}`)
  expect([new Set(await statuses('/other')), await peer.content.holds(root, serve, {})]).toEqual([
    new Set([410]),
    false
  ])
  expect(await isServed(common)).toBe(false)
})

it('applies a rule for a path to every URL that leads through its root, and to no other', async () => {
  const { peer, sub, bad, root, status, statuses } = await setUp()
  for (const rule of [`/ipfs/${root}/sub/bad`, `/ipfs/${sub}/bad`, `/ipfs/${root}/sub*\n!/ipfs/${root}/sub/good`]) {
    await peer.deny(rule)
    expect(
      [new Set(await statuses('/sub/bad')), new Set(await statuses('/sub/good')), await status(`/ipfs/${bad}`)],
      rule
    )
      .toEqual([new Set([410]), new Set([200]), 200])
  }
  await peer.deny('/ipns/linked.test/sub/*\n/ipns/site.test')
  expect(await statuses('/sub/good')).toEqual([200, 200, 410, 410, 410, 200])
  expect(await statuses('/other')).toEqual([200, 200, 200, 410, 200, 200])
})

it('omits denied entries from archives and CAR files', async () => {
  const { peer, bad, root } = await setUp()
  for (const rule of ['', `/ipfs/${bad}`, `/ipfs/${root}/sub/bad`]) {
    await peer.deny(rule)
    for (const url of ['/name/album/?format=zip', '/name/album/sub?format=tar', `/ipfs/${root}?format=car`]) {
      const text = await peer.text(url)
      expect([text.slice(0, 3), text.includes('allowed'), text.includes('forbidden')], `${rule} ${url}`)
        .toEqual(['200', true, rule === ''])
    }
    const car = await CarBlockIterator.fromBytes(await (await peer.get(`/ipfs/${root}?format=car`)).bytes())
    expect((await collect(car)).some(({ cid }) => cid.equals(bad))).toBe(rule === '')
  }
})

it('recognizes a denied file that is stored with a mode and a time', async () => {
  const { peer, bad, status, isServed } = await setUp()
  const { Links } = dagPb.decode(peer.local.get(blockKey(bad)) ?? new Uint8Array())
  const Data = new UnixFS({ type: 'file', blockSizes: [6n, 9n], mode: 0o600, mtime: { secs: 5n } }).marshal()
  const dated = await peer.block(dagPb.encode({ Data, Links }), dagPb.code)
  const root = await peer.share(await peer.directory({ dated }))
  await peer.share(dated)
  await peer.deny(`/ipfs/${bad}`)
  expect([await status(`/ipfs/${root}/dated`), await status(`/ipfs/${dated}`)]).toEqual([410, 410])
  expect([await isServed(dated), await isServed(await peer.block('forbidden'))]).toEqual([false, false])
  expect(await peer.text(`/ipfs/${root}?format=tar`)).not.toContain('forbidden')
})

it('ends a running download of a file that is denied meanwhile', async () => {
  const peer = new TestContent()
  const large = await peer.file(Array.from({ length: 40 }, (_, at) => `${at}`.padEnd(100_000)))
  const response = await peer.get(`/ipfs/${await peer.share(await peer.directory({ large }))}/large`)
  await peer.deny(`/ipfs/${large}`)
  await peer.clock.advance(1000)
  await expect(response.bytes()).rejects.toThrow('taken this content down')
})
