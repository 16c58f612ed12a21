import type { CID } from 'multiformats/cid'
import { expect, it, vi } from 'vitest'
import { GatewayAddress, httpsAddress } from '../../../../node/features/sharing/gateway-address.ts'
import type { GatewayConfig } from '../../../../src/config/sections/gateway.ts'
import { publicBlocks } from '../../../../src/features/sharing/public-blocks.ts'
import type { Serve } from '../../../../src/features/sharing/public-content.ts'
import { pinToJson } from '../../../../src/model/pin/pin-json.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { testCid } from '../../../contract/values.ts'
import { TestContent } from '../../../src/features/sharing/content.ts'

const host = 'files.ipfs.example.com'
const url = `https://${host}`

const shardedPin = (cid: CID, isShared: boolean): Pin => ({
  ...pinWith(cid, { metadata: isShared ? { [shareKey]: cid.toString() } : {} }),
  type: 'meta-pin',
  maxDepth: 0
})

function addressOf (test: TestContent, serve: Serve) {
  const log = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() }
  const onChange = vi.fn()
  const pinset = {
    async *listed () {
      yield [...test.pins.values()].map(pinToJson)
    }
  }
  return { address: new GatewayAddress({ gateway: () => test.config, pinset, onChange, log }, serve), log, onChange }
}

it.each([
  ['https://files.example.com/', '/dns/files.example.com/tcp/443/tls/http'],
  ['https://files.example.com.:8443', '/dns/files.example.com/tcp/8443/tls/http'],
  ['https://11.1.0.2', '/ip4/11.1.0.2/tcp/443/tls/http'],
  ['https://[2a00:1::2]', '/ip6/2a00:1::2/tcp/443/tls/http'],
  ['https://192.168.1.2', undefined],
  ['https://localhost', undefined],
  ['http://files.example.com', undefined],
  ['', undefined]
])('announces the gateway at %j as %s', (url, address) => {
  expect(httpsAddress(url)?.toString()).toBe(address)
})

const modes = ['shared', 'all'] as const
const hostSettings: ReadonlyArray<Partial<GatewayConfig>> = [
  {},
  { sites: { [host]: testCid(1).toString() } },
  { sites: { 'other.example.com': testCid(1).toString() } },
  { subdomainHost: 'example.com' },
  { subdomainHost: host },
  { siteHosts: [host], ipns: [host] }
]
const cases = modes.flatMap((network) =>
  modes.flatMap((serve) =>
    ['no', 'private', 'shared'].flatMap((sharded) =>
      hostSettings.map((settings) => [network, sharded, { ...settings, serve }] as const)
    )
  )
)

it.each(cases)(
  'announces exactly if the gateway serves all that Bitswap does: %s pins, %s sharded file, %j',
  async (network, sharded, settings) => {
    const test = new TestContent({ serve: network === 'all' ? 'all' : settings.serve })
    test.config = { ...test.config, ...settings, url }
    /** Stores a folder with one file, and returns its blocks from the root down. */
    const folder = async (text: string): Promise<readonly [CID, CID, CID]> => {
      const file = await test.file([text])
      return [await test.directory({ file }), file, await test.block(text)]
    }
    const [unshared, shared, named, large] = await Promise.all([folder('a'), folder('b'), folder('c'), folder('d')])
    test.pin(unshared[0])
    const version = test.publish('name', named[0])
    await test.share(shared[0])
    if (sharded !== 'no') test.pins.set(large[0].toString(), shardedPin(large[0], sharded === 'shared'))
    const blocks = [...unshared, ...shared, ...named, ...large, version.root, version.record]

    // The gateway is asked first, because Bitswap adds the blocks that it serves to the index that both use.
    const statuses = await Promise.all(
      blocks.map(async (cid) => (await test.get(`/ipfs/${cid}?format=raw`, { headers: { host } })).status)
    )
    const { content, connector, clock } = test
    const bitswap = publicBlocks({ content, connector, clock, members: { fetchNow: async () => undefined } }, network)
    let servesAll = true
    for (const [index, cid] of blocks.entries()) {
      if (await bitswap.get(cid) !== undefined && statuses[index] !== 200) servesAll = false
    }
    const { address } = addressOf(test, network)
    await address.load()
    expect(address.decide().address !== undefined).toBe(servesAll)
  }
)

it('follows the sharded files, and logs each change once', async () => {
  const { address, log, onChange } = addressOf(new TestContent({ url }), 'shared')
  const [one, two] = [testCid(1), testCid(2)]
  await address.load()
  address.changed(one, shardedPin(one, true))
  address.changed(two, shardedPin(two, true))
  address.report()
  address.changed(one, shardedPin(one, false))
  expect(address.decide().omission).toContain(two.toString())
  address.changed(two)
  expect(address.decide()).toEqual({ address: httpsAddress(url) })
  expect(log.warn.mock.calls).toEqual([one, two].map((cid) => [expect.stringContaining(cid.toString())]))
  expect(log.info).toHaveBeenCalledTimes(2)
  expect(onChange).toHaveBeenCalledTimes(4)
})

it('omits the address until the pinset is read, and prefers a change to the listing that it overtakes', async () => {
  const test = new TestContent({ url })
  const { address, log } = addressOf(test, 'all')
  test.config = { ...test.config, serve: 'all' }
  test.pins.set(testCid(1).toString(), shardedPin(testCid(1), false))
  const loading = address.load()
  address.changed(testCid(1))
  address.report()
  expect(address.decide().address).toBeUndefined()
  await loading
  expect(address.decide()).toEqual({ address: httpsAddress(url) })
  expect(log.warn).not.toHaveBeenCalled()
})
