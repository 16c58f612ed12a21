/**
 * Tests a Node peer's webrtc-direct listener without a cluster secret, and its persisted certificate. Refused
 * connections are tested in test/e2e/tabs/membership.spec.ts.
 */
import { multiaddr } from '@multiformats/multiaddr'
import { readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { directCertificate } from '../../../node/transport/direct-certificate.ts'
import { stopAll } from '../../../src/base/component.ts'
import type { Libp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { newMember, webRtcDirectListen } from './network.ts'

const address = (member: Libp2pTransport) => member.addresses()[0] ?? multiaddr('/ip4/127.0.0.1/tcp/1')

const stopping: Array<{ start: () => Promise<void>, stop: () => Promise<void> }> = []
afterAll(async () => {
  await stopAll(stopping)
})

async function start (...members: Libp2pTransport[]): Promise<void> {
  stopping.push(...members)
  for (const member of members) await member.start()
}

it('accepts a webrtc-direct connection without a secret in an open swarm', async () => {
  const [one, other] = [await newMember({ secret: '' }), await newMember({ secret: '', listen: webRtcDirectListen })]
  await start(one, other)
  expect((await one.connect(address(other))).equals(other.peerId)).toBe(true)
})

it('persists the certificate so that the address is stable, and reports a corrupt certificate file', async () => {
  const folder = await temporaryFolder()
  const path = join(folder, 'webrtc-direct.pem')
  const made = await directCertificate(path)
  expect(await directCertificate(path)).toEqual(made)
  expect((await stat(path)).mode & 0o777).toBe(0o600)
  const text = await readFile(path, 'utf8')
  await writeFile(path, text.replace(/[A-Za-z]{6}/, 'BROKEN'))
  await expect(directCertificate(path)).rejects.toThrow(/webrtc-direct\.pem is damaged\. Delete it/)

  const member = await newMember()
  const listening = await newMember({ listen: webRtcDirectListen }, undefined, { certificate: made })
  await start(member, listening)
  expect(address(listening).toString()).toContain(`/certhash/${made.certhash}/`)
  expect((await member.connect(address(listening))).equals(listening.peerId)).toBe(true)
})
