/** `GET /archive/<cid>` downloads a directory as a ZIP archive. The route is not bundled for browser tabs. */
import { withTimeout } from '../../base/async/signals.ts'
import { downloadsApi } from '../definitions/downloads.ts'
import { ApiError } from '../errors.ts'
import { disposition } from '../http/disposition.ts'
import { ApiResponse } from '../http/response.ts'
import { contentSource, zipOf } from '../zip.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

/** How long the peer searches for the directory before it responds with 504, in ms. */
const rootTimeout = 20_000

const archive = handle(downloadsApi.archive, async ({ cluster, request: { signal }, clock }, input) => {
  const cid = input.cid.toString()
  const name = input.name || cid
  await withTimeout(clock, rootTimeout, { signal }, async (limited, onBytes) => {
    await cluster.content(`/ipfs/${cid}`, { ...limited, onBytes }).catch((error: unknown) => {
      throw limited.signal.aborted
        ? new ApiError(504, `${cid} was not found. Check that a machine with it is online`)
        : error
    })
  })
  const source = contentSource(async (each) => await cluster.content(`/ipfs/${each}`, { signal }))
  const { size, content } = await zipOf(cid, name, source)
  return new ApiResponse({
    status: 200,
    headers: [
      ['Content-Type', 'application/zip'],
      ['Content-Length', String(size)],
      ['Content-Disposition', disposition('attachment', `${name}.zip`)],
      ['X-Content-Type-Options', 'nosniff']
    ],
    body: content
  })
})

export const archiveRoutes: readonly RestRoute[] = [archive]
