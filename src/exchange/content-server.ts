/** Answers members that ask for blocks of the IPFS behind this peer. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { Semaphore } from '../async/semaphore.ts'
import { alarm, onAbort } from '../async/signals.ts'
import type { Clock, Logger } from '../component.ts'
import { asError } from '../component.ts'
import { framesOf } from '../encoding/frames.ts'
import { DecodeError } from '../errors.ts'
import type { LocalBlocks } from '../ipfs/block-exchange.ts'
import { maxBlockSize } from '../ipfs/block.ts'
import type { ByteStream } from '../transport/transport.ts'
import type { ContentAnswer, ContentRequest, Want } from './content-frames.ts'
import { decodeRequest, encodeAnswer, maxRequestLength } from './content-frames.ts'

/** Blocks read ahead of the one that is being sent. */
const readAhead = 4
/** Blocks in memory for one asker, and for all. */
const blocksPerPeer = 16
const blocksAtOnce = 64
/** How long an asker may take for so many bytes, in ms: many may share a slow line. */
const sendTimeout = 60_000
const partSize = 65_536

/** Places for blocks that are on their way to askers. */
export class Rooms {
  readonly #all = new Semaphore(blocksAtOnce)
  readonly #peers = new Map<string, Semaphore>()

  /** Waits for a place; undefined when the signal fires before. Call what is returned to leave it. */
  async enter (peer: PeerId, signal: AbortSignal): Promise<(() => void) | undefined> {
    const name = peer.toString()
    const own = this.#peers.get(name) ?? new Semaphore(blocksPerPeer)
    this.#peers.set(name, own)
    const leaveOwn = (): void => {
      own.release()
      if (own.isIdle && this.#peers.get(name) === own) this.#peers.delete(name)
    }
    if (!await own.acquire(signal)) return undefined
    if (!await this.#all.acquire(signal)) {
      leaveOwn()
      return undefined
    }
    return () => {
      this.#all.release()
      leaveOwn()
    }
  }
}

export interface ServeComponents {
  readonly blocks: LocalBlocks
  readonly rooms: Rooms
  readonly clock: Clock
  readonly log: Logger
  readonly signal: AbortSignal
  readonly penalize: (offence: string, points: number) => void
}

/**
 * Serves one stream until the asker closes it. Blocks are read only as fast as they are sent, so an asker that does not
 * read costs little memory.
 */
export async function serveContent (stream: ByteStream, components: ServeComponents): Promise<void> {
  const { log, signal, penalize } = components
  const leave = onAbort(signal, () => {
    stream.abort(stopping)
  })
  try {
    if (signal.aborted) throw stopping
    for await (const body of framesOf(stream.source, maxRequestLength)) {
      await answer(stream, decodeRequest(body), components)
    }
    await stream.closeWrite()
  } catch (error) {
    const reason = asError(error)
    log.debug('content stream of %s ended: %s', stream.remotePeer, reason.message)
    if (reason instanceof DecodeError) penalize(reason.message, 10)
    if (reason === tooSlow) penalize(reason.message, 20)
    stream.abort(reason)
  } finally {
    leave()
  }
}

const tooSlow = new Error('content that is asked for is not read')
const stopping = new Error('this peer is stopping')

async function answer (stream: ByteStream, { want, cids }: ContentRequest, components: ServeComponents): Promise<void> {
  const reading: Array<Promise<Answer>> = []
  try {
    for (let index = 0; index < cids.length; index++) {
      for (const cid of cids.slice(index + reading.length, index + readAhead)) {
        reading.push(read(stream, cid, want, components))
      }
      const next = await reading.shift()
      if (next === undefined) continue
      try {
        await send(stream, next.answer, components)
      } finally {
        next.leave()
      }
    }
  } finally {
    // What was read ahead of an asker that left.
    for (const next of reading) {
      void next.then(({ leave }) => {
        leave()
      })
    }
  }
}

async function send (stream: ByteStream, answer: ContentAnswer, { clock }: ServeComponents): Promise<void> {
  const bytes = encodeAnswer(answer)
  for (let start = 0; start < bytes.length; start += partSize) {
    await sendPart(stream, bytes.subarray(start, start + partSize), clock)
  }
}

async function sendPart (stream: ByteStream, bytes: Uint8Array, clock: Clock): Promise<void> {
  let late = false
  const stop = alarm(clock, sendTimeout, () => {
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

interface Answer {
  readonly answer: ContentAnswer
  readonly leave: () => void
}

/** Never rejects: an IPFS that fails has nothing. */
async function read (
  stream: ByteStream,
  cid: CID,
  want: Want,
  { blocks, rooms, log }: ServeComponents
): Promise<Answer> {
  const signal = stream.closed
  const leave = await rooms.enter(stream.remotePeer, signal)
  const absent: Answer = { answer: { here: false }, leave: leave ?? (() => {}) }
  if (leave === undefined) return absent
  try {
    const bytes = await blocks.get(cid, { signal })
    if (bytes === undefined || bytes.length > maxBlockSize) return absent
    return { answer: want === 'have' ? { here: true } : { here: true, bytes }, leave }
  } catch (error) {
    log.debug('could not read block %s for a member: %s', cid, error)
    return absent
  }
}
