/** Handles pipelined HTTP requests on a connection one at a time, in order. */
import type { Duplex } from 'node:stream'
import { setImmediate as turn } from 'node:timers/promises'

/**
 * Maximum number of queued requests per connection. Beyond this limit, the socket is paused. While it is paused, the
 * server cannot detect that the client has disconnected.
 */
const maxWaiting = 100

interface Queue {
  last: Promise<void> | undefined
  waiting: number
}

export class PipelineQueue {
  readonly #queues = new WeakMap<Duplex, Queue>()

  /**
   * Runs `respond` after all earlier requests on this connection are complete. Does not call `respond` if the
   * connection was lost or the previous response closed it.
   */
  async run (socket: Duplex, respond: () => Promise<void>): Promise<void> {
    const queue = this.#queues.get(socket) ?? { last: undefined, waiting: 0 }
    const own = queue.last === undefined ? respond() : this.#after(queue.last, queue, socket, respond)
    queue.last = own
    this.#queues.set(socket, queue)
    await own
    if (queue.last === own) this.#queues.delete(socket)
  }

  async #after (before: Promise<void>, queue: Queue, socket: Duplex, respond: () => Promise<void>): Promise<void> {
    if (++queue.waiting > maxWaiting) {
      // Node's parser resumes the socket at the end of each request, so pause it on the next event loop turn.
      await turn()
      socket.pause()
    }
    await before
    if (--queue.waiting === 0) socket.resume()
    if (socket.writable) await respond()
  }
}
