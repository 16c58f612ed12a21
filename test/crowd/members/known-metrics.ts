/** The latest metrics that the members know, which a real peer requests when it starts in a large cluster. */
import { RPC } from '@libp2p/gossipsub/message'
import type { PeerId } from '@libp2p/interface'
import { framesOf } from '../../../src/base/encoding/frames.ts'
import { decodeMetric } from '../../../src/network/monitor/metric-codec.ts'
import { isExpired } from '../../../src/network/monitor/metric-store.ts'
import {
  byUrgency,
  decodeScope,
  encodeEntry,
  encodeHeader,
  maxSyncFrame,
  type SyncEntry
} from '../../../src/network/monitor/metric-sync-protocol.ts'
import { largeClusterSize } from '../../../src/network/monitor/pace.ts'
import { decodeSignedMessage } from '../../../src/network/transport/signed-message.ts'
import type { ByteStream } from '../../../src/network/transport/transport.ts'
import type { Counts } from './counts.ts'

const entriesPerWrite = 64

export class KnownMetrics {
  readonly #counts: Counts
  readonly #server: PeerId
  /** The entries by author and name. */
  readonly #entries = new Map<string, SyncEntry>()

  constructor (counts: Counts, server: PeerId) {
    this.#counts = counts
    this.#server = server
  }

  store (signed: RPC.Message): void {
    const message = decodeSignedMessage(Uint8Array.from(RPC.Message.encode(signed)))
    const metric = decodeMetric(message.data)
    this.#entries.set(`${metric.peer.toString()} ${metric.name}`, { metric, message })
  }

  /** Serves one stream of the metric sync protocol. */
  async serve (stream: ByteStream): Promise<void> {
    const frames = framesOf(stream.source, maxSyncFrame)
    const request = await frames.next()
    if (request.done === true) return
    const scope = decodeScope(request.value)
    this.#counts.add(`request for metrics of ${scope}`)
    const valid = [...this.#entries.values()].filter(({ metric }) => !isExpired(metric, Date.now()))
      .sort((one, other) => byUrgency(one.metric, other.metric))
    const pings = valid.filter(({ metric }) => metric.name === 'ping')
    const isNamed = stream.remotePeer.equals(this.#server)
    await stream.write(encodeHeader({ online: pings.length, recognized: pings.length, isNamed }))
    const entries = scope === 'all' ? valid : pings.filter(({ metric }) => metric.peer.equals(this.#server))
    while (pings.length > largeClusterSize && entries.length > 0) {
      await stream.write(Buffer.concat(entries.splice(0, entriesPerWrite).map(encodeEntry)))
    }
    await stream.closeWrite()
    // Wait for the requester to close the stream, which it does after reading the response.
    await frames.next()
  }
}
