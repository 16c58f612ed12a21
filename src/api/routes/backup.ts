/** Routes for the `backup` and `restore` commands. This module is left out of the browser bundle. */
import { within } from '../../base/async/signals.ts'
import { DecodeError, InvalidValueError } from '../../base/errors.ts'
import { backupApi } from '../definitions/backup.ts'
import { ApiError, badRequest } from '../errors.ts'
import { rawType } from '../http/media-types.ts'
import { ApiResponse } from '../http/response.ts'
import { decodeImport } from '../pin-import.ts'
import { cidParameter } from '../query.ts'
import { blockBatch } from './block-batch.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

const unsupported = (): ApiError => new ApiError(404, 'this machine does not support backups')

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
    return blockBatch(context, wanted, async ({ cid, root }, options) => ({
      cid,
      bytes: await backup.block(root, cid, options)
    }))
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
