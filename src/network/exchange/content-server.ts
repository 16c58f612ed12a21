/** Serves blocks from the local IPFS node to other peers. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { Uint8ArrayList } from 'uint8arraylist'
import { Semaphore } from '../../base/async/semaphore.ts'
import { onAbort, startTimer } from '../../base/async/signals.ts'
import type { Clock, Logger } from '../../base/component.ts'
import { asError, timeSince } from '../../base/component.ts'
import { framesOf } from '../../base/encoding/frames.ts'
import { DecodeError } from '../../base/errors.ts'
import type { LocalBlocks } from '../../model/blocks/block-exchange.ts'
import { maxBlockSize } from '../../model/blocks/block.ts'
import type { ResolveOptions } from '../../model/blocks/connector.ts'
import { BatchWriter } from '../rpc/batch-writer.ts'
import type { ByteStream } from '../transport/transport.ts'
import type { ContentRequest, ContentResponse, Want } from './content-frames.ts'
import { decodeRequest, maxRequestLength, responseParts } from './content-frames.ts'

/** Number of blocks to read ahead of the one being sent. */
const readAhead = 8
/** Maximum number of blocks in memory, per requesting peer and in total. */
const blocksPerPeer = 16
const blocksAtOnce = 64
/** Timeout for sending one part of a response, in ms. It is generous because many peers may share a slow link. */
const sendTimeout = 60_000
const partSize = 65_536
/** Larger parts cost less CPU time. Their size grows up to this limit while each is sent within `fastTime` ms. */
const largePartSize = 300_000
const fastTime = 1000

/** Limits the number of blocks being sent, per peer and in total. */
export class SendSlots {
  readonly #all = new Semaphore(blocksAtOnce)
  readonly #peers = new Map<string, Semaphore>()

  /** Waits for a slot and returns a function that releases it, or undefined if the signal aborts first. */
  async acquire (peer: PeerId, signal: AbortSignal): Promise<(() => void) | undefined> {
    const name = peer.toString()
    const own = this.#peers.get(name) ?? new Semaphore(blocksPerPeer)
    this.#peers.set(name, own)
    const releaseOwn = (): void => {
      own.release()
      if (own.isIdle && this.#peers.get(name) === own) this.#peers.delete(name)
    }
    if (!await own.acquire(signal)) return undefined
    if (!await this.#all.acquire(signal)) {
      releaseOwn()
      return undefined
    }
    return () => {
      this.#all.release()
      releaseOwn()
    }
  }
}

export interface ServeComponents {
  readonly blocks: LocalBlocks
  readonly slots: SendSlots
  readonly clock: Clock
  readonly log: Logger
  readonly signal: AbortSignal
  readonly penalize: (offence: string, points: number) => void
}

/**
 * Serves one stream until the remote peer closes it. Blocks are read only as fast as they are sent, so a peer that does
 * not read uses little memory.
 */
export async function serveContent (stream: ByteStream, components: ServeComponents): Promise<void> {
  const { log, signal, penalize } = components
  const writer = responseWriter(stream, components.clock)
  const leave = onAbort(signal, () => {
    stream.abort(stopping)
  })
  try {
    if (signal.aborted) throw stopping
    for await (const body of framesOf(stream.source, maxRequestLength)) {
      await respond(stream, writer, decodeRequest(body), components)
    }
    await stream.closeWrite()
  } catch (error) {
    const reason = asError(error)
    log.debug('content stream of %s ended: %s', stream.remotePeer, reason.message)
    if (reason instanceof DecodeError) penalize(reason.message, 10)
    if (reason === tooSlow) penalize(reason.message, 20)
    stream.abort(reason)
  } finally {
    writer.discard()
    leave()
  }
}

const tooSlow = new Error('the peer is not reading the content it requested')
const stopping = new Error('this peer is stopping')

async function respond (
  stream: ByteStream,
  writer: BatchWriter,
  { want, cids }: ContentRequest,
  components: ServeComponents
): Promise<void> {
  const reading: Array<Promise<PendingResponse>> = []
  try {
    for (let index = 0; index < cids.length; index++) {
      // Do not read ahead on a bandwidth-limited stream. Each block occupies one of the `SendSlots` until it is sent,
      // so a slow stream would leave no slots for other peers.
      for (const cid of cids.slice(index + reading.length, index + (stream.isPaced ? 1 : readAhead))) {
        reading.push(read(stream, cid, want, components))
      }
      const next = await reading.shift()
      if (next === undefined) continue
      try {
        await writer.write(...responseParts(next.response))
      } finally {
        next.leave()
      }
    }
    await writer.end()
  } finally {
    // Release the blocks that were read ahead but not sent.
    for (const next of reading) {
      void next.then(({ leave }) => {
        leave()
      })
    }
  }
}

/** Returns a writer that joins small responses, and resets the stream if the peer reads too slowly. */
function responseWriter (stream: ByteStream, clock: Clock): BatchWriter {
  let size = partSize
  return new BatchWriter({
    write: async (bytes) => {
      const all = new Uint8ArrayList(bytes)
      for (let start = 0, end = 0; start < all.length; start = end) {
        end = Math.min(all.length, start + size)
        const before = clock.now()
        await sendPart(stream, all.sublist(start, end), clock)
        size = timeSince(clock, before) < fastTime ? Math.min(largePartSize, size + end - start) : partSize
      }
    }
  })
}

async function sendPart (stream: ByteStream, bytes: Uint8ArrayList, clock: Clock): Promise<void> {
  if (stream.isPaced) return await stream.write(bytes)
  let late = false
  const stop = startTimer(clock, sendTimeout, () => {
    late = true
    stream.abort(tooSlow)
  })
  try {
    await stream.write(bytes)
  } catch (error) {
    throw late ? tooSlow : error
  } finally {
    stop()
  }
}

interface PendingResponse {
  readonly response: ContentResponse
  readonly leave: () => void
}

/** Reads one block. Never rejects: an IPFS error is reported as a missing block. */
async function read (
  stream: ByteStream,
  cid: CID,
  want: Want,
  { blocks, slots, log }: ServeComponents
): Promise<PendingResponse> {
  const signal = stream.closed
  const leave = await slots.acquire(stream.remotePeer, signal)
  const absent: PendingResponse = { response: { here: false }, leave: leave ?? (() => {}) }
  if (leave === undefined) return absent
  try {
    // The requester hashes a block that it receives, but has to trust the response to `have`.
    const options: ResolveOptions = { signal, isServed: want === 'block' }
    const bytes = await blocks.get(cid, options)
    if (bytes === undefined || bytes.length > maxBlockSize) return absent
    return { response: want === 'have' ? { here: true } : { here: true, bytes }, leave }
  } catch (error) {
    log.debug('failed to read block %s requested by a peer: %s', cid, error)
    return absent
  }
}
