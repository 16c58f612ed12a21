/**
 * `/pinswarm/parting/1.0.0`, with which a tab announces that it closes a connection but stays online. The remote peer
 * would otherwise dial it again at once, to find out whether it is alive. The stream carries no data: the remote peer
 * closes it when it has taken note.
 */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { AbortOptions, Startable } from '../../base/component.ts'
import type { ByteStream } from '../../network/transport/transport.ts'
import type { PeerContext } from '../components.ts'
import { profileOf } from '../members/peer-profile.ts'
import type { Reachability } from '../members/reachability.ts'

export const partingProtocol = '/pinswarm/parting/1.0.0'
const timeout = 5000
const ended = new Error('the announcement has ended')

interface Components extends Pick<PeerContext, 'transport' | 'monitor' | 'clock' | 'log'> {
  readonly reachability: Pick<Reachability, 'expectClose'>
}

export class Parting implements Startable {
  readonly #components: Components
  readonly #tasks: TaskGroup

  constructor (components: Components) {
    this.#components = components
    this.#tasks = new TaskGroup(components, 'debug')
  }

  async start (): Promise<void> {
    await this.#components.transport.handle(partingProtocol, (stream) => {
      this.#tasks.spawn('parting', async () =>
        await this.#use(stream, async (limited) => {
          if (profileOf(this.#components.monitor, stream.remotePeer).kind !== 'tab') throw ended
          await this.#release(stream.remotePeer)
          await stream.closeWrite(limited)
        }))
    }, { maxInboundStreams: 1 })
  }

  async stop (): Promise<void> {
    this.#tasks.abort()
    await this.#components.transport.unhandle(partingProtocol)
    await this.#tasks.idle()
  }

  /** Closes the connection to a peer. Rejects, and keeps it open, if the peer runs pinswarm and does not take note. */
  async from (peer: PeerId): Promise<void> {
    const { transport, monitor, clock } = this.#components
    // A Go peer does not react to a closed connection.
    if (profileOf(monitor, peer).kind !== 'go') {
      const open = async (limited: AbortOptions): Promise<ByteStream> =>
        await transport.openStream(peer, partingProtocol, limited)
      await this.#use(await within(clock, timeout, this.#tasks, open), async () => {})
    }
    await this.#release(peer)
    await transport.disconnect?.(peer)
  }

  async #release (peer: PeerId): Promise<void> {
    this.#components.reachability.expectClose(peer)
    await this.#components.transport.stopRedialing?.(peer)
  }

  /** Runs `work`, and waits until the remote peer has closed the stream. */
  async #use (stream: ByteStream, work: (options: AbortOptions) => Promise<void>): Promise<void> {
    await within(this.#components.clock, timeout, this.#tasks, async (limited) => {
      await work(limited)
      await stream.source[Symbol.asyncIterator]().next()
    }).finally(() => stream.abort(ended))
  }
}
