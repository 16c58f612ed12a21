/** A TCP proxy that limits the bandwidth and adds delay, like a network link. It needs no kernel support. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { AddressInfo, Socket } from 'node:net'
import { connect, createServer } from 'node:net'

/** 100 Mbit/s in each direction, with a round-trip time of 80 ms. */
export const bytesPerSecond = 12.5e6
const delay = 40
/** The sender is paused while the link's queue holds more data than it can send in this time, in ms. */
const queueTime = 100

/** One direction of the link. All connections share its bandwidth. */
class Direction {
  bytes = 0
  /** When the link will have sent all queued bytes. */
  #freeAt = 0
  readonly #queue: Array<{ readonly at: number, readonly deliver: () => void }> = []

  forward (from: Socket, to: Socket): void {
    from.on('data', (chunk: Buffer) => {
      const wait = this.#send(chunk.length, () => to.write(chunk)) - queueTime
      if (wait <= 0) return
      from.pause()
      setTimeout(() => from.resume(), wait)
    })
    from.on('error', () => {})
    from.on('close', () => this.#send(0, () => to.end()))
  }

  /** Queues a delivery, and returns the length of the queue in ms. */
  #send (length: number, deliver: () => void): number {
    const now = performance.now()
    this.bytes += length
    this.#freeAt = Math.max(now, this.#freeAt) + length / bytesPerSecond * 1000
    if (this.#queue.push({ at: this.#freeAt + delay, deliver }) === 1) this.#deliver()
    return this.#freeAt - now
  }

  #deliver (): void {
    const queue = this.#queue
    while (queue[0] !== undefined && queue[0].at <= performance.now()) queue.shift()?.deliver()
    if (queue[0] !== undefined) setTimeout(() => this.#deliver(), Math.max(1, queue[0].at - performance.now()))
  }
}

export interface Link {
  readonly port: number
  /** Returns the number of bytes that the server behind the link has sent. */
  readonly sent: () => number
  /** Throws if a connection reaches the server without passing the link. */
  readonly assertNoBypass: () => void
}

/** Returns the local ports of the established TCP connections to a port. */
const clientsOf = (port: number): number[] =>
  readFileSync('/proc/net/tcp', 'utf8').split('\n').flatMap((line) => {
    const [, local = '', remote = ''] = /:(\w{4}) \w{8}:(\w{4}) 01 /.exec(line) ?? []
    return parseInt(remote, 16) === port ? [parseInt(local, 16)] : []
  })

/** Opens a link to a port on loopback. It stays open until the process exits. */
export async function openLink (target: number): Promise<Link> {
  const [up, down] = [new Direction(), new Direction()]
  const sockets: Socket[] = []
  const server = createServer({ noDelay: true }, (client) => {
    const socket = connect({ host: '127.0.0.1', port: target, noDelay: true })
    sockets.push(socket)
    up.forward(client, socket)
    down.forward(socket, client)
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  return {
    port: (server.address() as AddressInfo).port,
    sent: () => down.bytes,
    assertNoBypass: () => {
      if (clientsOf(target).every((port) => sockets.some(({ localPort }) => localPort === port))) return
      throw new Error('a connection bypasses the link')
    }
  }
}
