/** `POST /add`: streams the upload to the adder, with backpressure. */
import { Channel } from '../../base/async/bounded-queue.ts'
import type { Json } from '../../base/encoding/go/json.ts'
import { encodeJson } from '../../base/encoding/go/json.ts'
import { DecodeError } from '../../base/errors.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { Added, AddEntries, AddEntry, AddOptions } from '../../content/adder/adder.ts'
import { profileNames } from '../../content/adder/profiles.ts'
import { badRequest, statusOf } from '../errors.ts'
import { withKeepAlive } from '../http/keep-alive.ts'
import type { ApiRequest, ApiResponse, HeaderList } from '../http/response.ts'
import { failure, jsonText } from '../http/response.ts'
import { streamed } from '../http/stream.ts'
import { UploadResponse } from '../http/upload-response.ts'
import { addedTexts, addedToJson } from '../json/cluster.ts'
import { entryOf } from '../multipart/entries.ts'
import type { Part } from '../multipart/parser.ts'
import { boundaryOf, partGroups } from '../multipart/parser.ts'
import { choice, flag, integer, pinOptions } from '../query.ts'
import type { Handler, RestRoute } from './route.ts'

export const uploadHeaders: HeaderList = [['Cache-Control', 'no-cache'], ['Connection', 'close']]

function cidVersion (query: URLSearchParams): AddOptions['cidVersion'] {
  const text = query.get('cid-version') ?? ''
  if (text === '') return undefined
  if (text === '0') return 0
  if (text === '1') return 1
  throw badRequest(
    /^-?\d+$/.test(text) ? `bad CID Version: unknown CID version: ${text}` : 'parameter cid-version invalid'
  )
}

const nonEmpty = (text: string | null): string | undefined => text === null || text === '' ? undefined : text

/** Parses the add options from the query. `now` is in Unix ms. */
export function addOptions (
  query: URLSearchParams,
  now: number,
  signal: AbortSignal
): AddOptions & { readonly streamed: boolean } {
  for (const name of ['hidden', 'recursive'] as const) flag(query, name)
  if (flag(query, 'nocopy') === true) {
    throw badRequest('nocopy is not supported: blocks that reference local files cannot be sent to other machines')
  }
  if (flag(query, 'shard') === true && flag(query, 'no-pin') === true) {
    throw badRequest('no-pin cannot be combined with shard, because shards must be pinned')
  }
  return {
    signal,
    pin: { ...pinOptions(query, now), mode: 'recursive', pinUpdate: undefined },
    format: choice(query, 'format', ['unixfs', 'car']),
    profile: choice(query, 'profile', profileNames),
    layout: choice(query, 'layout', ['balanced', 'trickle']),
    chunker: nonEmpty(query.get('chunker')),
    hash: nonEmpty(query.get('hash'))?.toLowerCase(),
    cidVersion: cidVersion(query),
    rawLeaves: flag(query, 'raw-leaves'),
    wrapWithDirectory: flag(query, 'wrap-with-directory'),
    progress: flag(query, 'progress'),
    local: flag(query, 'local'),
    noPin: flag(query, 'no-pin'),
    shard: flag(query, 'shard'),
    keepOptions: flag(query, 'keep-options') ?? false,
    keepName: flag(query, 'keep-name'),
    keepCopies: flag(query, 'keep-copies'),
    preserveMode: flag(query, 'preserve-mode'),
    preserveMtime: flag(query, 'preserve-mtime'),
    size: integer(query, 'size', 0, Number.MAX_SAFE_INTEGER) || undefined,
    streamed: flag(query, 'stream-channels') ?? true
  }
}

/**
 * Converts the parts of a multipart upload to entries. `first` holds the parts that have already been read from
 * `parts`.
 */
function entriesOf (first: readonly Part[], parts: AsyncIterable<readonly Part[]>): AddEntries {
  const toEntries = async (group: readonly Part[]): Promise<readonly AddEntry[]> => {
    const entries: AddEntry[] = []
    for (const part of group) {
      const entry = entryOf(part)
      entries.push(entry instanceof Promise ? await entry : entry)
    }
    return entries
  }
  const groups = async function* (): AsyncGenerator<readonly AddEntry[]> {
    yield await toEntries(first)
    for await (const group of parts) yield await toEntries(group)
  }
  return {
    groups,
    async *[Symbol.asyncIterator] () {
      for await (const group of groups()) yield* group
    }
  }
}

/** Yields the results of an add operation, and then closes the upload. */
async function* closingUpload (added: AsyncIterable<Added>, close: () => void): AsyncGenerator<Added> {
  try {
    yield* added
  } finally {
    close()
  }
}

/** Adds the content of an upload request. Rejects if the body is not a valid multipart upload. */
export async function addUpload (
  cluster: Pick<Cluster, 'add'>,
  request: ApiRequest,
  options: AddOptions
): Promise<AsyncIterable<Added>> {
  const { entries, close } = await openUpload(request)
  return closingUpload(cluster.add(entries, options), close)
}

/**
 * Starts to read a multipart upload, and returns its entries, of which there is at least one. The returned `close` does
 * not wait for the stream to close, because that could take forever if the client stops sending.
 */
export async function openUpload (
  request: ApiRequest
): Promise<{ readonly entries: AddEntries, readonly close: () => void }> {
  const contentType = request.headers.get('content-type')
  const boundary = boundaryOf(contentType)
  if (boundary === undefined) {
    throw badRequest(
      /^\s*multipart\//i.test(contentType ?? '')
        ? 'no multipart boundary param in Content-Type'
        : "request Content-Type isn't multipart/form-data"
    )
  }
  if (request.body === null) throw badRequest('multipart: the body has no parts')
  const parts = partGroups(request.body, boundary)
  const first = await parts.next().catch((error: unknown) => {
    throw badRequest(error instanceof Error ? error.message : 'multipart: unreadable', error)
  })
  if (first.done === true) throw badRequest('multipart: the body has no parts')
  return { entries: entriesOf(first.value, parts), close: () => void parts.return(undefined).catch(() => {}) }
}

/** Maximum number of added entries that are buffered for the response. */
const maxBatch = 256

/**
 * Yields the results of an add operation in batches. Results come both from the `added` iterator and from the
 * `reported` queue. Batching reduces the number of response writes when there are thousands of small files.
 */
async function* inBatches (added: AsyncIterable<Added>, reported: Channel<Added>): AsyncGenerator<readonly Added[]> {
  const passOn = async (): Promise<void> => {
    for await (const one of added) await reported.push(one)
  }
  passOn().then(() => {
    reported.end()
  }, (error: unknown) => {
    reported.end(error)
  })
  for await (const one of reported) {
    const batch: Added[] = []
    for (
      let next: Added | undefined = one;
      next !== undefined;
      next = batch.length < maxBatch ? reported.takeReady() : undefined
    ) batch.push(next)
    yield batch
  }
}

const add: Handler = async ({ cluster, clock, request, query }) => {
  const { streamed: asStream, ...parsed } = addOptions(query, clock.now(), request.signal)
  const reports: Json[] = []
  const options: AddOptions = flag(query, 'report-existing') === true
    ? {
      ...parsed,
      onExisting: ({ keptOwner, keptExpiry, endedExpiry, wasLost, ...existing }) =>
        void reports.push({
          existing: {
            ...existing,
            kept_owner: keptOwner,
            kept_expiry: keptExpiry,
            ended_expiry: endedExpiry,
            was_lost: wasLost
          }
        })
    }
    : parsed
  const errorResponse = (error: unknown): ApiResponse =>
    failure(
      error instanceof DecodeError && statusOf(error) === 500 ? badRequest(error.message, error) : error,
      uploadHeaders
    )
  if (asStream) {
    let failed: unknown
    const reported = new Channel<Added>(maxBatch)
    const onAdded = (one: Added): Promise<void> | undefined => {
      if (reported.ended) throw new Error('the response stream was closed')
      return reported.add(one)
    }
    const added = await addUpload(cluster, request, { ...options, onAdded })
    const textOf = addedTexts()
    const lines = async function* (): AsyncGenerator<string> {
      try {
        for await (const batch of inBatches(added, reported)) yield batch.map((each) => `${textOf(each)}\n`).join('')
      } catch (error) {
        throw failed = error
      } finally {
        // Report the pins that already existed even if the add fails. If it fails because too few copies were stored,
        // it has already replaced the existing pin.
        for (const report of reports) yield `${encodeJson(report)}\n`
      }
    }
    const answer = streamed(request, withKeepAlive(lines(), clock), {
      headers: [...uploadHeaders, ['X-Chunked-Output', '1']],
      emptyTrailer: false
    })
    return new UploadResponse({
      response: answer,
      isEarly: options.progress === true,
      errorResponse: (error = failed) => error === undefined ? undefined : errorResponse(error)
    })
  }
  const added = await addUpload(cluster, request, options)
  try {
    const all: Json[] = []
    for await (const each of added) all.push(addedToJson(each))
    return jsonText(encodeJson(all.length === 0 ? null : [...all, ...reports]), 200, uploadHeaders)
  } catch (error) {
    return errorResponse(error)
  }
}

export const addRoutes: readonly RestRoute[] = [['POST', '/add', add, 'add']]
