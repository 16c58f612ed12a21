/** Tests that `invite --phone` names every port in its link. */
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it } from 'vitest'
import { forPhones } from '../../../../node/commands/service/join/invite.ts'
import { joinLinks } from '../../../../node/commands/service/join/join-links.ts'
import { defaultConfig } from '../../../../src/config/config.ts'
import { testPeer } from '../../../contract/values.ts'

const self = testPeer(1)
const config = defaultConfig({ peername: 'server', secret: 'ab'.repeat(32), ipfs: 'helia' })
const at = (address: string): string => `${address}/p2p/${self.toString()}`
const direct = (host: string): string =>
  at(`/ip4/${host}/udp/4002/webrtc-direct/certhash/uEiDDq4_xNyDorZBH3TlGazyJdOWSwvo4PUo5YHFMrvDE8g`)
const site = {
  url: 'https://192.168.1.2:4001/webui/',
  address: at('/ip4/192.168.1.2/tcp/4001/tls/ws'),
  is_private: true
}

function printed (addresses: readonly string[], fingerprint: string | undefined): string {
  const options = {
    role: 'member',
    withSecret: false,
    joinPage: { enabled: true, sites: [site], fingerprint }
  } as const
  const links = joinLinks(config, self, addresses.map((each) => multiaddr(each)), {}, options)
  return forPhones(links, options, () => undefined).join(' ').replaceAll('\n', ' ')
}

it('names the TCP port of the page and the UDP port of WebRTC Direct', () => {
  expect(printed([direct('192.168.1.2')], 'AB:CD')).toContain(
    'TCP port 4001 (HTTPS) and UDP port 4002 (WebRTC) of 192.168.1.2.'
  )
})

it('advises WebRTC Direct if the host has no such address, unless its certificate is trusted', () => {
  expect(printed([direct('10.0.0.2')], 'AB:CD')).toMatch(/4001 \(HTTPS\) of 192\.168\.1\.2\. .*Add a webrtc-direct/)
  expect(printed([], undefined)).toMatch(/TCP port 4001 \(HTTPS\) of 192\.168\.1\.2\.$/)
})
