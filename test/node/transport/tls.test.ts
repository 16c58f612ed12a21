/** Tests WebSocket over TLS, both with the peer's own certificate and behind a TLS proxy. */
import { multiaddr } from '@multiformats/multiaddr'
import { connect } from 'node:tls'
import { expect, it, onTestFinished, vi } from 'vitest'
import { stopAll } from '../../../src/base/component.ts'
import { certificate } from '../http/certificate.ts'
import { newMember } from './network.ts'

it.each(['/tls/ws', '/wss'])(
  'listens on %s with the given certificate and accepts a WebSocket upgrade',
  async (suffix) => {
    const tls = certificate()
    const member = await newMember({ listen: [multiaddr(`/ip4/127.0.0.1/tcp/0${suffix}`)] }, undefined, { tls })
    onTestFinished(() => stopAll([member]))
    await member.start()
    const [there] = member.addresses()
    expect(there?.toString()).toContain('/tls/ws/')
    const port = Number(there?.getComponents().find(({ name }) => name === 'tcp')?.value)
    const response = await new Promise<string>((resolve, reject) => {
      const socket = connect({ host: '127.0.0.1', port, servername: 'localhost', ca: tls.cert }, () => {
        socket.write(
          'GET / HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n'
        )
      })
      socket.once('data', (data) => {
        resolve(data.toString('latin1'))
        socket.destroy()
      })
      socket.once('error', reject)
    })
    expect(response).toMatch(/^HTTP\/1\.1 101 /)
  }
)

it('a peer behind a TLS proxy reports its announced address, both locally and to other peers', async () => {
  const proxied = multiaddr('/dns4/cluster.example/tcp/443/tls/ws')
  const announcing = await newMember({ listen: [multiaddr('/ip4/127.0.0.1/tcp/0/ws')], announce: [proxied] })
  const member = await newMember()
  onTestFinished(() => stopAll([announcing, member]))
  await announcing.start()
  await member.start()
  const expected = `${proxied.toString()}/p2p/${announcing.peerId.toString()}`
  expect(announcing.addresses().map(String)).toEqual([expected])
  await announcing.connect(member.addresses()[0] ?? proxied)
  await vi.waitFor(async () => {
    expect((await member.addressesOf([announcing.peerId])).map(String)).toContain(expected)
  })
})
