/** A single CRDT peer whose network is simulated by the test. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { onTestFinished } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import type { Measures } from '../../../../src/base/observations/measures.ts'
import { newMeasures } from '../../../../src/base/observations/measures.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { Store } from '../../../../src/base/store/store.ts'
import type { FetchOptions } from '../../../../src/model/blocks/block-exchange.ts'
import type { PubSubMessage } from '../../../../src/network/transport/transport.ts'
import type { CrdtConsensus, CrdtConsensusOptions } from '../../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { createCrdtConsensus } from '../../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import type { DeltaBlock } from '../../../../src/pinset/crdt/block.ts'
import { decodeBroadcast, encodeBroadcast } from '../../../../src/pinset/crdt/broadcast.ts'
import { ManualClock, testPeer } from '../../../contract/values.ts'

export interface LonePeer {
  readonly consensus: CrdtConsensus
  readonly clock: ManualClock
  readonly store: Store
  readonly measures: Measures
  /** The blocks available from other peers, by CID. */
  readonly network: Map<string, Uint8Array>
  /** The requested CIDs, in order. */
  readonly fetched: string[]
  /** The current and peak number of concurrent fetches. */
  readonly fetching: { now: number, most: number }
  /** The heads that this peer announced, one array per message. */
  readonly sent: string[][]
  readonly hookCalls: string[]
  /** Delivers another peer's announcement. Returns false if the message is rejected. */
  readonly receiveHeads: (heads: readonly CID[], from?: PeerId) => boolean
  readonly receiveBytes: (bytes: Uint8Array, from?: PeerId) => boolean
  /** Simulates a peer connecting. */
  readonly connectPeer: () => void
  readonly provide: (...blocks: readonly DeltaBlock[]) => void
}

export interface LoneOptions extends CrdtConsensusOptions {
  readonly store?: Store
  readonly random?: () => number
  /** Runs inside `publish`, before it resolves. */
  readonly onPublish?: (heads: readonly CID[]) => Promise<void>
}

export async function openLonePeer (
  { store = new MemoryStore(), random = () => 0.5, onPublish, ...options }: LoneOptions = {}
): Promise<LonePeer> {
  const clock = new ManualClock()
  const measures = newMeasures()
  const network = new Map<string, Uint8Array>()
  const fetched: string[] = []
  const fetching = { now: 0, most: 0 }
  const sent: string[][] = []
  const told: string[] = []
  let onConnect: ((peer: PeerId) => void) | undefined
  let subscription: {
    readonly handler: (message: PubSubMessage) => void,
    readonly validate: ((message: PubSubMessage) => boolean) | undefined
  } | undefined
  const consensus = createCrdtConsensus({
    store,
    onConnect: (listener) => {
      onConnect = listener
      return () => {
        onConnect = undefined
      }
    },
    exchange: {
      start: async () => {},
      stop: async () => {},
      fetch: async (cid, fetchOptions) => await fetch(cid, fetchOptions)
    },
    pubsub: {
      publish: async (_topic, data) => {
        const heads = decodeBroadcast(data)
        await onPublish?.(heads)
        sent.push(heads.map(String))
      },
      subscribe: (_topic, handler, validate) => {
        subscription = { handler, validate }
        return () => {
          subscription = undefined
        }
      }
    },
    monitor: { latestValid: () => [] },
    peerId: testPeer(1),
    hooks: {
      pinned: ({ name }) => {
        told.push(`pinned ${name}`)
      },
      unpinned: (cid) => {
        told.push(`unpinned ${cid}`)
      }
    },
    clock,
    measures,
    logger: silentLogger,
    random
  }, options)
  await consensus.start()
  onTestFinished(() => consensus.stop())

  async function fetch (cid: CID, { signal }: FetchOptions = {}): Promise<Uint8Array> {
    fetched.push(cid.toString())
    fetching.now++
    fetching.most = Math.max(fetching.most, fetching.now)
    try {
      await Promise.resolve()
      const bytes = network.get(cid.toString())
      if (bytes !== undefined) return bytes
      const { promise, reject } = Promise.withResolvers<never>()
      signal?.addEventListener('abort', () => {
        reject(signal.reason)
      }, { once: true })
      return await promise
    } finally {
      fetching.now--
    }
  }

  function hearBytes (data: Uint8Array, from: PeerId = testPeer(2)): boolean {
    const message = { from, topic: consensus.topic, data }
    if (subscription === undefined || subscription.validate?.(message) === false) return false
    subscription.handler(message)
    return true
  }

  return {
    consensus,
    clock,
    store,
    measures,
    network,
    fetched,
    fetching,
    sent,
    hookCalls: told,
    receiveBytes: hearBytes,
    receiveHeads: (heads, from) => hearBytes(encodeBroadcast(heads), from),
    connectPeer: () => {
      onConnect?.(testPeer(2))
    },
    provide: (...blocks) => {
      for (const { cid, bytes } of blocks) network.set(cid.toString(), bytes)
    }
  }
}
