/** Responds to a request for several blocks. */
import { mapConcurrently } from '../../base/async/concurrently.ts'
import { inPackets } from '../../base/async/packets.ts'
import { abortWith, restartableTimer, TimeoutError } from '../../base/async/signals.ts'
import { carStream } from '../../content/ipfs/dag/car-writer.ts'
import type { Block, ResolveOptions } from '../../model/blocks/connector.ts'
import { carType } from '../http/media-types.ts'
import { ApiResponse } from '../http/response.ts'
import type { RouteContext } from './route.ts'

/** How long the response waits for the next block, in ms. */
const batchTimeout = 2000
/** The number of blocks that are read concurrently, and therefore held in memory. */
const batchConcurrency = 16

type Read<Wanted> = (wanted: Wanted, options: Pick<ResolveOptions, 'signal' | 'onBytes'>) => Promise<Block>

async function* availableBlocks<Wanted> (
  { clock, request }: RouteContext,
  wanted: readonly Wanted[],
  read: Read<Wanted>
): AsyncGenerator<Block> {
  const ended = new AbortController()
  const unlink = abortWith(ended, request.signal)
  const [stop, onBytes] = restartableTimer(clock, batchTimeout, () => ended.abort(new TimeoutError()))
  const readOne = async (each: Wanted): Promise<Block> => {
    ended.signal.throwIfAborted()
    return await read(each, { signal: ended.signal, onBytes })
  }
  try {
    for await (const outcome of mapConcurrently(wanted, batchConcurrency, readOne, 'completion')) {
      if ('error' in outcome) continue
      onBytes()
      yield outcome.value
    }
  } finally {
    stop()
    unlink()
    ended.abort(null)
  }
}

/** Returns a CAR file with those of the blocks that can be read or fetched without a long search. */
export const blockBatch = <Wanted>(context: RouteContext, wanted: readonly Wanted[], read: Read<Wanted>): ApiResponse =>
  new ApiResponse({
    status: 200,
    headers: [['Content-Type', carType], ['X-Content-Type-Options', 'nosniff']],
    body: inPackets(carStream([], availableBlocks(context, wanted, read)))
  })
