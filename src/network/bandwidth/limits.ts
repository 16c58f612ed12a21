/** A server's upload and download limits, and the wrappers that apply them to each protocol that transfers content. */
import type { PeerId } from '@libp2p/interface'
import { replacing } from '../../base/collections/override-methods.ts'
import type { Clock } from '../../base/component.ts'
import type { ContentNetwork, MemberBlocks } from '../../model/blocks/block-sources.ts'
import { maxBlockSize } from '../../model/blocks/block.ts'
import { contentProtocol } from '../exchange/content-frames.ts'
import { rpcProtocol } from '../rpc/rpc.ts'
import type { ByteStream, Transport } from '../transport/transport.ts'
import { FetchGate } from './fetch-gate.ts'
import { pacedCall, pacedIncomingCall, pacedWrites } from './streams.ts'
import { Throttle } from './throttle.ts'

/** The bandwidth limits in bytes per second. 0 means no limit. */
export interface Rates {
  readonly uploadLimit: number
  readonly downloadLimit: number
}

/**
 * On each stream to an auditor, this many initial bytes are exempt from the upload limit. The exemption is meant for
 * audit challenges, each of which opens a new stream and reads only one path through a DAG. Later bytes are limited,
 * because an auditor may also fetch content to store copies of it.
 */
const auditBytes = maxBlockSize

export class BandwidthLimits {
  readonly upload: Throttle
  readonly #download: Throttle
  readonly #gates: FetchGate[] = []

  constructor (clock: Clock, { uploadLimit, downloadLimit }: Rates) {
    this.upload = new Throttle(clock, uploadLimit)
    this.#download = new Throttle(clock, downloadLimit)
  }

  set ({ uploadLimit, downloadLimit }: Rates): void {
    this.upload.rate = uploadLimit
    this.#download.rate = downloadLimit
  }

  async stop (): Promise<void> {
    await Promise.all(this.#gates.map(async (gate) => await gate.stop()))
  }

  /**
   * Wraps a transport to limit the responses of the content protocol, and the RPC calls in which `add` sends or
   * receives blocks.
   */
  transport (inner: Transport, isAuditor: (peer: PeerId) => boolean): Transport {
    const incoming = (protocol: string, stream: ByteStream): ByteStream => {
      if (protocol === rpcProtocol) return pacedIncomingCall(stream, this.#download)
      if (protocol !== contentProtocol) return stream
      return pacedWrites(stream, this.upload, isAuditor(stream.remotePeer) ? auditBytes : 0)
    }
    return replacing(inner, {
      handle: async (protocol, handler, options) =>
        await inner.handle(protocol, (stream) => handler(incoming(protocol, stream)), options),
      openStream: async (peer, protocol, options) => {
        const stream = await inner.openStream(peer, protocol, options)
        return protocol === rpcProtocol ? pacedCall(stream, this.upload) : stream
      }
    })
  }

  /** Limits an outgoing Bitswap stream. */
  readonly wrapStream = (stream: ByteStream): ByteStream => pacedWrites(stream, this.upload)

  /**
   * Limits the blocks that are fetched from cluster peers. Each call of this method creates a separate request queue.
   */
  members (inner: MemberBlocks): MemberBlocks {
    const gate = this.gate()
    return {
      fetchNow: async (cid, options = {}) => await gate.run(options, async () => await inner.fetchNow(cid, options)),
      // If no peer has the block, `fetch` keeps polling for it, which would hold up the queue. `fetch` therefore
      // bypasses the queue, and the block is deducted from the download budget when it arrives.
      fetch: async (cid, options) => gate.count(await inner.fetch(cid, options))
    }
  }

  /** Limits the blocks that are fetched from kubo nodes and the public network, over Bitswap or HTTP. */
  network (inner: ContentNetwork): ContentNetwork {
    const gate = this.gate()
    return replacing(inner, {
      fetch: async (cid, options) => await gate.run(options, async () => await inner.fetch(cid, options))
    })
  }

  /** Creates a gate that applies the download limit to the fetches that it runs. @internal */
  gate (): FetchGate {
    const gate = new FetchGate(this.#download)
    this.#gates.push(gate)
    return gate
  }
}
