/** Tests that a fresh kubo can fetch everything that a peer with `announce_gateway` serves over libp2p. */
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { Internet } from '../../network/internet.ts'
import { gatewayAddress, gatewayHost, HttpsProvider } from '../../network/public-ipfs/https-provider.ts'
import { has, needs } from '../../prerequisites.ts'
import { editConfig } from '../../processes.ts'

interface Added {
  readonly cid: string
  readonly path: string
}

async function start () {
  const internet = await Internet.create()
  onTestFinished(async () => await internet.remove())
  const provider = await HttpsProvider.start(internet)
  const { peer } = provider
  return {
    provider,
    peer,
    add: async (name: string, query = ''): Promise<Added> => {
      const path = join(internet.folder, name)
      await writeFile(path, randomBytes(1_000_000))
      const output = await peer.host.run(['curl', '-fsSF', `file=@${path}`, `http://127.0.0.1:9094/add?${query}`])
      const added = output.trim().split('\n').map((line) => JSON.parse(line) as { name: string, cid: string })
      return { path, cid: added.find((each) => each.name === name)?.cid ?? '' }
    },
    /** Lets a fresh kubo fetch a file, and returns the statuses of its HTTPS requests for blocks. */
    fetched: async ({ cid, path }: Added): Promise<readonly string[]> => {
      const visitor = await provider.visitor()
      await visitor.shell(`ipfs --timeout=60s cat ${cid} | cmp - ${path}; ipfs shutdown`)
      return Object.keys(await provider.responsesTo(visitor))
    },
    /** Expects that the address is omitted, and that the log and the status give the reason. */
    expectOmitted: async (reason: RegExp): Promise<void> => {
      await expect.poll(() => peer.log.split('\n').findLast((line) => line.includes('address of the gateway')))
        .toMatch(reason)
      const status = await peer.ctl('share', '--status')
      expect(status).toMatch(reason)
      expect(status).not.toContain(gatewayAddress)
    }
  }
}

describe.runIf(has('network', 'kubo', 'caddy'))(`announce_gateway${needs('network', 'kubo', 'caddy')}`, () => {
  it('leaves kubo on libp2p if the gateway serves only the shared files among those announced', async () => {
    const { provider, peer, add, fetched, expectOmitted } = await start()
    await peer.stop()
    await editConfig(peer, 'ipfs_connector.helia', { serve: 'all' })
    await peer.start()
    const file = await add('private')
    const addresses = await provider.addressesInDht(file.cid)
    expect(await fetched(file)).toEqual([])
    expect(addresses).not.toContain(gatewayAddress)
    await expectOmitted(/serves only shared files.*helia\.serve/)
  })

  it('withdraws the address while a sharded file is shared, and follows reloads', async () => {
    const { provider, peer, add, fetched, expectOmitted } = await start()
    const [plain, sharded] = [await add('plain'), await add('sharded', 'shard=true&shard-size=600000')]
    await peer.ctl('share', plain.cid)
    expect(await provider.addressesInDht(plain.cid)).toContain(gatewayAddress)
    expect(await fetched(plain)).toEqual(['200'])

    await peer.ctl('share', sharded.cid)
    // The DHT server keeps the address from the earlier announcement.
    expect(await provider.addressesInDht(sharded.cid)).toContain(gatewayAddress)
    expect(await fetched(sharded)).toEqual([])
    await expectOmitted(new RegExp(`sharded files, such as ${sharded.cid}.*unshare`))
    await peer.stop()
    await peer.start()
    await expectOmitted(/sharded files/)
    await peer.ctl('unshare', sharded.cid)
    await expect.poll(async () => (await provider.announcements())?.addresses).toContain(gatewayAddress)

    await editConfig(peer, 'gateway', { sites: { [gatewayHost]: plain.cid } })
    await expectOmitted(/serves a website/)
    await editConfig(peer, 'gateway', { listen_multiaddress: [] })
    await expectOmitted(/no gateway runs/)
  })
})
