/** Routes for the `backup` and `restore` commands. This module is left out of the browser bundle. */
import type { CID } from 'multiformats/cid'
import { mapConcurrently } from '../../base/async/concurrently.ts'
import { abortWith, restartableTimer, TimeoutError, within } from '../../base/async/signals.ts'
import { DecodeError, InvalidValueError } from '../../base/errors.ts'
import { carStream } from '../../content/ipfs/dag/car-writer.ts'
import type { Block } from '../../model/blocks/connector.ts'
import type { BackupAccess } from '../../model/pin/editing.ts'
import { backupApi } from '../definitions/backup.ts'
import { ApiError, badRequest } from '../errors.ts'
import { carType, rawType } from '../http/media-types.ts'
import { ApiResponse } from '../http/response.ts'
import { decodeImport } from '../pin-import.ts'
import { cidParameter } from '../query.ts'
import { handle } from './handle.ts'
import type { RestRoute, RouteContext } from './route.ts'

const unsupported = (): ApiError => new ApiError(404, 'this machine does not support backups')

/** How long a request for several blocks waits for the next one, in ms. */
const batchTimeout = 2000
/** The number of blocks that such a request reads concurrently, and therefore holds in memory. */
const batchConcurrency = 16

/** Yields the blocks that can be read or fetched without a long search. */
async function* availableBlocks (
  backup: BackupAccess,
  wanted: ReadonlyArray<{ readonly cid: CID, readonly root: CID }>,
  { clock, request }: RouteContext
): AsyncGenerator<Block> {
  const ended = new AbortController()
  const unlink = abortWith(ended, request.signal)
  const [stop, onBytes] = restartableTimer(clock, batchTimeout, () => ended.abort(new TimeoutError()))
  const options = { signal: ended.signal, onBytes }
  const read = async ({ cid, root }: typeof wanted[number]): Promise<Block> => {
    ended.signal.throwIfAborted()
    return { cid, bytes: await backup.block(root, cid, options) }
  }
  try {
    for await (const outcome of mapConcurrently(wanted, batchConcurrency, read, 'completion')) {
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

export const backupRoutes: readonly RestRoute[] = [
  handle(backupApi.pinBlock, async ({ cluster: { backup }, request, clock }, { cid, root, timeout = 60_000 }) => {
    if (backup === undefined) throw unsupported()
    const body = await within(
      clock,
      timeout,
      request,
      async ({ signal }, onBytes) => {
        // Pass `onBytes`, which restarts the timeout whenever data arrives. Under a bandwidth limit, receiving the
        // whole block can take longer than the timeout.
        const options = { signal, onBytes }
        return await backup.block(cidParameter(root), cid, options)
      }
    )
    return new ApiResponse({
      status: 200,
      headers: [['Content-Type', rawType], ['X-Content-Type-Options', 'nosniff']],
      body
    })
  }),
  handle(backupApi.pinBlocks, (context, { body: { blocks } }) => {
    const { backup } = context.cluster
    if (backup === undefined) throw unsupported()
    const wanted = blocks.map(({ cid, root }) => ({ cid: cidParameter(cid), root: cidParameter(root) }))
    return new ApiResponse({
      status: 200,
      headers: [['Content-Type', carType], ['X-Content-Type-Options', 'nosniff']],
      body: carStream([], availableBlocks(backup, wanted, context))
    })
  }),
  handle(backupApi.pinImport, async ({ cluster: { backup }, request: { body, signal } }) => {
    if (backup === undefined) throw unsupported()
    if (body === null) throw badRequest('the request has no body')
    try {
      return await backup.pinImport(await decodeImport(body), { signal })
    } catch (error) {
      throw error instanceof DecodeError || error instanceof InvalidValueError
        ? badRequest(error.message, error)
        : error
    }
  })
]
