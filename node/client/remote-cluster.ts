/** Connects backup and restore to the REST API of a peer. */
import { blocksIn } from '../../src/api/client/block-batches.ts'
import { clientOf } from '../../src/api/client/client-of.ts'
import type { JsonClient } from '../../src/api/client/json-client.ts'
import { valueOf } from '../../src/api/client/requests/responses.ts'
import { decoded, requestOf } from '../../src/api/client/requests/route-call.ts'
import { backupApi, maxBlocks } from '../../src/api/definitions/backup.ts'
import { healthApi } from '../../src/api/definitions/health.ts'
import { ApiError, hasStatus } from '../../src/api/errors.ts'
import { carType } from '../../src/api/http/media-types.ts'
import { encodeImport } from '../../src/api/pin-import.ts'
import { Semaphore } from '../../src/base/async/semaphore.ts'
import { toArray } from '../../src/base/async/to-array.ts'
import { systemClock } from '../../src/base/component.ts'
import { concat } from '../../src/base/encoding/bytes.ts'
import { asObject } from '../../src/base/encoding/go/json.ts'
import { type ErrorCode, errorCodeOf } from '../../src/base/error-codes.ts'
import { IncompleteFileError } from '../../src/features/backup/archive.ts'
import type { NameTarget } from '../../src/features/backup/restore-name.ts'
import { catchesUp } from '../../src/model/log-progress.ts'
import { pinFromJson } from '../../src/model/pin/pin-json.ts'
import { UsageError } from '../system/usage-error.ts'

/** The error codes that end the whole run, because every remaining file would fail in the same way. */
const fatalCodes = new Set<ErrorCode | undefined>([
  'conflict',
  'follower_mode',
  'no_leader',
  'stopping',
  'untrusted_peer'
])

/** Rethrows an error. An API error that affects only one file is wrapped in an IncompleteFileError. */
export function rethrow (cause: unknown, describe = (error: ApiError): string => error.message): never {
  if (!(cause instanceof ApiError)) throw cause
  // If the body of an upload could not be read from the backup, the client has wrapped that error. Unwrap it.
  if (cause.cause instanceof IncompleteFileError) throw cause.cause
  if (cause.code === 404) {
    throw new UsageError(
      'this machine runs Go IPFS Cluster or an older pinswarm, which have no backups. Use --host to contact another one',
      { cause }
    )
  }
  if ([0, 401, 403, 502, 503].includes(cause.code) || fatalCodes.has(cause.errorCode)) throw cause
  throw new IncompleteFileError(describe(cause), { cause })
}

export const stillReceiving = 'this machine is still receiving the pinset'

/** Waits a few seconds for the peer's pinset to catch up with the cluster. Returns false if it still lacks changes. */
export async function hasFileList (client: JsonClient, signal: AbortSignal): Promise<boolean> {
  const read = async () => await clientOf(healthApi, client, { signal }).sync().catch(rethrow)
  // Until a peer has learned the heads of the others, it counts no missing changes.
  const isAsking = ({ syncing, synced, known }: Awaited<ReturnType<typeof read>>): boolean =>
    syncing === true && synced >= known
  while (isAsking(await read())) await systemClock.sleep(250, { signal })
  return await catchesUp(read, systemClock, { signal })
}

/** Creates the adapter for a peer's REST API. `timeout` is how long the peer searches for each block, in ms. */
export function remoteCluster (
  client: JsonClient,
  signal: AbortSignal,
  timeout?: number
): NameTarget {
  const downloads = new Semaphore(16)
  const batchDownloads = new Semaphore(2)
  let hasBatches = true
  let catchingUp: Promise<boolean> | undefined
  return {
    pinsNamed: async (name) => {
      if (!await (catchingUp ??= hasFileList(client, signal))) {
        throw new UsageError(
          `${stillReceiving}. Try again when it has finished. If the machine that made the missing changes will not return, run "health sync --give-up"`
        )
      }
      return (await toArray(client.allocations({ name, filter: 'all', signal }))).map((pin) => pinFromJson(pin))
    },
    pinGet: async (cid) =>
      await client.allocation(cid, { signal }).then(pinFromJson, (error: unknown) => {
        if (errorCodeOf(error) === 'pin_not_found') return undefined
        throw error
      }),
    hasCopy: async (cid) => {
      const peers = asObject((await client.status(cid, { signal }))['peer_map'] ?? {}, 'peer_map')
      return Object.values(peers).some((peer) => asObject(peer, 'peer_map')['status'] === 'pinned')
    },
    block: async (root, cid) => {
      await downloads.acquire()
      try {
        const request = requestOf(backupApi.pinBlock, { cid, root: root.toString(), timeout })
        const chunks: Uint8Array[] = []
        for await (const chunk of (await client.requestBytes(...request, { signal })).body) chunks.push(chunk)
        return concat(chunks)
      } catch (error) {
        return rethrow(
          error,
          ({ errorCode, message }) =>
            errorCode === 'timeout' ? `no machine supplied block ${cid.toString()} in time` : message
        )
      } finally {
        downloads.release()
      }
    },
    async *blocks (wanted) {
      await batchDownloads.acquire()
      try {
        for (let at = 0; hasBatches && at < wanted.length; at += maxBlocks) {
          const blocks = wanted.slice(at, at + maxBlocks).map(({ cid, root }) => ({ cid: `${cid}`, root: `${root}` }))
          let count = 0
          const response = client.requestBytes(...requestOf(backupApi.pinBlocks), { signal, json: { blocks } })
          for await (const block of blocksIn(response)) {
            count++
            yield block
          }
          // Each further request for blocks that are lost would wait for its timeout.
          if (count === 0) return
        }
      } catch (error) {
        signal.throwIfAborted()
        // The caller requests each remaining block alone, which reports any error. Servers up to 0.4.0 lack this route.
        if (hasStatus(error, 404, 405)) hasBatches = false
      } finally {
        batchDownloads.release()
      }
    },
    pinImport: async (request) => {
      const call = { signal, headers: { 'Content-Type': carType }, body: encodeImport(request) }
      const response = await client.requestBytes(...requestOf(backupApi.pinImport), call).catch(rethrow)
      return decoded(backupApi.pinImport, await valueOf(response))
    }
  }
}
