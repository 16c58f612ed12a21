/** `GET /archive/<cid>` downloads a directory as a ZIP archive. The route is not bundled for browser tabs. */
import { withTimeout } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { bytesOfName } from '../../base/encoding/file-names.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { downloadsApi } from '../definitions/downloads.ts'
import { ApiError, badRequest } from '../errors.ts'
import { disposition } from '../http/disposition.ts'
import { ApiResponse } from '../http/response.ts'
import type { ZipSource } from '../zip.ts'
import { zipOf } from '../zip.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

const sourceOf = (cluster: Cluster, options: AbortOptions): ZipSource => ({
  async *list (cid) {
    const node = await cluster.content(`/ipfs/${cid}`, options)
    if (node.kind !== 'directory') throw badRequest(`${cid} is not a directory`)
    for await (const entry of node.entries()) {
      yield { name: entry.name, cid: entry.cid.toString(), size: entry.size, isDirectory: entry.kind === 'directory' }
    }
  },
  async *read (cid) {
    const node = await cluster.content(`/ipfs/${cid}`, options)
    if (node.kind === 'file') yield* node.content()
    else if (node.kind === 'symlink') yield bytesOfName(node.target)
    else throw new Error(`${cid} was listed as a file, but is a directory`)
  }
})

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
  const { size, content } = await zipOf(cid, name, sourceOf(cluster, { signal }))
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
