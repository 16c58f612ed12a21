/** Tests whether another socket has bound a port. */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { codeOf } from './files.ts'

export interface Binding {
  readonly host: string
  readonly port: number
  readonly isUdp: boolean
}

/** Binds a port as a peer would, and releases it. Rejects if binding fails. */
async function probe ({ host, port, isUdp }: Binding): Promise<void> {
  const socket = isUdp
    ? createSocket(host.includes(':') ? 'udp6' : 'udp4').bind({ port, address: host, exclusive: true })
    : createServer().listen({ port, host, exclusive: true })
  // Close the socket on failure too, because even an unbound UDP socket keeps the process alive.
  try {
    await once(socket, 'listening')
  } finally {
    await once(socket.close(), 'close')
  }
}

export const isPortInUse = async (binding: Binding): Promise<boolean> =>
  binding.port !== 0 && await probe(binding).then(() => false, (error: unknown) => codeOf(error) === 'EADDRINUSE')
