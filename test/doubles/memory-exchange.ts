/** An in-memory block exchange for tests, in which peers read each other's blocks directly. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { withAnySignal } from '../../src/base/async/signals.ts'
import type { Clock } from '../../src/base/component.ts'
import { systemClock } from '../../src/base/component.ts'
import type { BlockExchange, FetchOptions, LocalBlocks } from '../../src/model/blocks/block-exchange.ts'
import type { Transport } from '../../src/network/transport/transport.ts'

export interface MemoryExchangeOptions {
  readonly clock?: Clock | undefined
  /** Delay in ms before a fetch that found no block queries all peers again. @default 10 */
  readonly retryInterval?: number | undefined
  /** Latency of each response, in ms. @default 0 */
  readonly latency?: number | undefined
}

/** A registry through which the peers of one network exchange blocks. */
export interface MemoryExchange {
  /** Returns an exchange that serves `blocks` and fetches from the peers connected to `transport`. */
  join: (transport: Pick<Transport, 'peerId' | 'connectedPeers'>, blocks: LocalBlocks) => BlockExchange
}

export function createMemoryExchange (
  { clock = systemClock, retryInterval = 10, latency = 0 }: MemoryExchangeOptions = {}
): MemoryExchange {
  const serving = new Map<string, LocalBlocks>()

  async function request (peer: PeerId, cid: CID, options: FetchOptions): Promise<Uint8Array | undefined> {
    const blocks = serving.get(peer.toString())
    if (blocks === undefined) return undefined
    if (latency > 0) await clock.sleep(latency, options)
    return await blocks.get(cid, options)
  }

  return {
    join: (transport, blocks) => {
      const stopped = new AbortController()
      return {
        start: async () => {
          serving.set(transport.peerId.toString(), blocks)
        },
        stop: async () => {
          serving.delete(transport.peerId.toString())
          stopped.abort(new Error('exchange stopped'))
        },
        fetch: async (cid, options = {}) => {
          return await withAnySignal([options.signal, stopped.signal], async (signal) => {
            while (true) {
              signal.throwIfAborted()
              const connected = transport.connectedPeers()
              const preferred = (options.from ?? []).filter((peer) => connected.some((other) => other.equals(peer)))
              for (const peer of [...preferred, ...connected]) {
                const bytes = await request(peer, cid, { signal })
                signal.throwIfAborted()
                if (bytes !== undefined) return bytes
              }
              await clock.sleep(retryInterval, { signal })
            }
          })
        }
      }
    }
  }
}
