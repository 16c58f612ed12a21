/** The only route between two peers: a TCP proxy that can be cut, delayed, throttled or silently stalled. */
import { once } from 'node:events'
import type { AddressInfo, Server, Socket } from 'node:net'
import { connect, createServer } from 'node:net'
import { Transform } from 'node:stream'
import { pipeline } from 'node:stream/promises'

/** `cut` closes and refuses connections. `silent` stalls all traffic without closing them. */
export type LinkState = 'open' | 'cut' | 'silent'

export class Link {
  /** Added latency in ms, in each direction. */
  delay = 0
  /** Bytes per second, in each direction. */
  bandwidth = Infinity
  /** The bytes that have passed, in both directions together. */
  bytes = 0
  /** The link is cut once `bytes` has reached this value. */
  cutAt = Infinity
  readonly #target: () => number
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  #state: LinkState = 'open'
  #opened = Promise.withResolvers<void>()

  private constructor (target: () => number) {
    this.#target = target
    this.#server = createServer((socket) => {
      this.#accept(socket)
    })
  }

  /** Opens a link. `target` returns the destination port. */
  static async open (target: () => number): Promise<Link> {
    const link = new Link(target)
    link.#server.listen(0, '127.0.0.1')
    await once(link.#server, 'listening')
    return link
  }

  get port (): number {
    return (this.#server.address() as AddressInfo).port
  }
  get state (): LinkState {
    return this.#state
  }

  set state (state: LinkState) {
    if (state === this.#state) return
    this.#state = state
    if (state === 'cut') { for (const socket of this.#sockets) socket.destroy() }
    if (state === 'silent') this.#opened = Promise.withResolvers<void>()
    else this.#opened.resolve()
  }

  async close (): Promise<void> {
    this.state = 'cut'
    this.#server.close()
    await once(this.#server, 'close')
  }

  #accept (near: Socket): void {
    if (this.#state === 'cut') {
      near.destroy()
      return
    }
    const far = connect(this.#target(), '127.0.0.1')
    for (const socket of [near, far]) {
      this.#sockets.add(socket)
      socket.on('error', () => {})
      socket.once('close', () => {
        this.#sockets.delete(socket)
      })
    }
    for (const [from, to] of [[near, far], [far, near]] as const) {
      pipeline(from, this.#shaper(), to).catch(() => {
        from.destroy()
        to.destroy()
      })
    }
  }

  #shaper (): Transform {
    return new Transform({
      transform: (chunk: Buffer, _encoding, done) => {
        void this.#pass(chunk.length).finally(() => {
          done(null, chunk)
        })
      }
    })
  }

  async #pass (bytes: number): Promise<void> {
    if ((this.bytes += bytes) >= this.cutAt) this.state = 'cut'
    if (this.#state === 'silent') await this.#opened.promise
    const wait = this.delay + 1000 * bytes / this.bandwidth
    if (wait > 0) {
      await new Promise((resolve) => {
        setTimeout(resolve, wait)
      })
    }
  }
}
