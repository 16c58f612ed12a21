import { multiaddr } from '@multiformats/multiaddr'
import { expect, it } from 'vitest'
import { resolvedInvitation } from '../../../node/apis/invitation.ts'
import { readInvitation } from '../../../node/commands/service/join/invitation-text.ts'
import { configuredAddresses } from '../../../node/commands/service/join/join-links.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { testPeer } from '../../contract/values.ts'

const self = testPeer(1)
const config = defaultConfig({ peername: 'one', secret: 'ab'.repeat(32), ipfs: 'helia' })
const [name, found] = [
  `/dnsaddr/cluster.example/p2p/${self.toString()}`,
  `/dns4/one.cluster.example/tcp/443/wss/p2p/${self.toString()}`
].map((text) => multiaddr(text))
if (name === undefined || found === undefined) throw new Error('expected two addresses')

it('resolves announced dnsaddr names for join links, because a browser cannot resolve them', async () => {
  const lookups: string[] = []
  const resolve = async (address: typeof name): Promise<readonly [typeof found]> => {
    lookups.push(address.toString())
    return [found]
  }
  const announcing = { ...config, cluster: { ...config.cluster, announceMultiaddress: [name] } }
  expect((await resolvedInvitation(announcing, self, [name], resolve)).addresses.map(String)).toEqual([
    found.toString()
  ])
  expect(new Set(lookups)).toEqual(new Set([name.toString()]))
  // `configuredAddresses` is what the `invite` command calls when the peer is not running.
  expect((await configuredAddresses(announcing, self, {}, resolve)).map(String)).toEqual([found.toString()])
})

it('keeps addresses that need no DNS lookup, and omits dnsaddr names that do not resolve', async () => {
  const refuse = async (): Promise<never> => {
    throw new Error('no such name')
  }
  expect((await resolvedInvitation(config, self, [found], refuse)).addresses.map(String)).toEqual([found.toString()])
  expect((await resolvedInvitation(config, self, [name, found], refuse)).addresses.map(String)).toEqual([
    found.toString()
  ])
})

it('rejects an invitation address with a truncated peer ID, and quotes the address in the error', () => {
  const address = `/ip4/10.0.0.1/tcp/9096/p2p/${testPeer(1).toString()}`
  expect(readInvitation(address).addresses.map(String)).toEqual([address])
  expect(() => readInvitation(address.slice(0, -1))).toThrow(
    `the invitation: ${address.slice(0, -1)} does not end in a valid peer ID`
  )
})
