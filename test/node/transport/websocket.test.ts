/** Tests how WebSocket connections end. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { expect, it, onTestFinished, vi } from 'vitest'
import { newMember, webSocketListen } from './network.ts'
import { start } from './test-members.ts'

/** Returns a plain socket, which never closes by itself. */
async function openWebSocket (port: number): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1' }).on('error', () => {})
  onTestFinished(() => void socket.destroy())
  socket.write(
    'GET / HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n'
      + `Sec-WebSocket-Key: ${randomBytes(16).toString('base64')}\r\n\r\n`
  )
  expect(String(await once(socket, 'data'))).toContain('101 Switching Protocols')
  return socket.resume()
}

/** Returns a frame of a client, with a mask of zeros. */
const frame = (opcode: number, payload: Uint8Array): Buffer =>
  Buffer.concat([Buffer.of(0x80 | opcode, 0x80 | payload.length, 0, 0, 0, 0), payload])

it.each([
  ['sends the reserved close code 1006', frame(8, Buffer.of(0x03, 0xee))],
  ['sends an unknown opcode', frame(3, Buffer.of())]
])('closes the socket of a client that %s, and keeps serving', async (_, bytes) => {
  const [server, member] = [await newMember({ listen: webSocketListen }), await newMember()]
  await start(server, member)
  const [address = expect.unreachable()] = server.addresses()
  const socket = await openWebSocket(Number(address.getComponents()[1]?.value))
  await new Promise((resolve) => socket.on('close', resolve).write(bytes))
  expect(await member.connect(address)).toEqual(server.peerId)
})

it.each(['dialer', 'listener'] as const)('the other side notices if the %s aborts a connection', async (side) => {
  const members = { listener: await newMember({ listen: webSocketListen }), dialer: await newMember() }
  const { listener, dialer } = members
  await start(listener, dialer)
  await dialer.connect(listener.addresses()[0] ?? expect.unreachable())
  await vi.waitFor(() => expect(listener.connectedPeers()).toHaveLength(1))
  const connections = [listener, dialer].flatMap(({ node }) => node.getConnections())
  for (const connection of members[side].node.getConnections()) connection.abort(new Error('aborted'))
  // The connection monitor would take longer.
  await vi.waitFor(() => expect(connections.map(({ status }) => status)).not.toContain('open'), 15_000)
})
