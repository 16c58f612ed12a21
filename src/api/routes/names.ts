/** Routes that list, publish, download and remove names, which are stable addresses for content that changes. */
import { CID } from 'multiformats/cid'
import { bufferUpTo } from '../../base/async/buffer-up-to.ts'
import { within } from '../../base/async/signals.ts'
import { nameOfBytes } from '../../base/encoding/file-names.ts'
import { parseJson } from '../../base/encoding/go/json.ts'
import { struct } from '../../base/encoding/json-codec.ts'
import { DecodeError } from '../../base/errors.ts'
import type { AddEntry } from '../../content/adder/adder.ts'
import { segmentsOf } from '../../content/adder/tree.ts'
import { editFields, maxListBytes } from '../../content/versions/edit-json.ts'
import { headsOf } from '../../content/versions/history.ts'
import {
  HeadsChangedError,
  nameNotFound,
  type Names,
  type NameSource,
  type NameVersion
} from '../../content/versions/names.ts'
import { parseName } from '../../content/versions/syntax.ts'
import { versionJson } from '../../content/versions/version-json.ts'
import { inlineBlock, repeatedLinksOf } from '../../model/blocks/block.ts'
import { isUploadToken } from '../auth/scopes.ts'
import { nameContentApi } from '../definitions/name-content.ts'
import { namesApi } from '../definitions/names.ts'
import { ApiError, badRequest, orBadRequest } from '../errors.ts'
import { rawType } from '../http/media-types.ts'
import { ApiResponse, errorToJson, failure, json } from '../http/response.ts'
import { openUpload, uploadHeaders } from './add.ts'
import { serveContent } from './content.ts'
import { handle } from './handle.ts'
import { nameCheckRoute } from './name-check.ts'
import type { RestRoute, RouteContext } from './route.ts'

/** How long to wait for a block while no bytes of it arrive, in ms. */
const blockTimeout = 20_000
const editJson = struct(editFields)

type NamesOf = (context: RouteContext) => Names

export function clusterNames ({ cluster }: RouteContext): Names {
  if (cluster.names === undefined) throw new ApiError(404, 'this machine does not support names')
  return cluster.names
}

/**
 * Parses an upload that edits the content of a name. If the first entry is a file with an empty path, it lists the
 * paths to remove, separated by NUL. With `hasMoves`, that file is required, and has the fields of the edit as JSON.
 * All other entries are content to add.
 */
async function editOf (upload: AsyncIterable<AddEntry>, hasMoves: boolean): Promise<NameSource> {
  const iterator = upload[Symbol.asyncIterator]()
  const rest = { [Symbol.asyncIterator]: () => iterator }
  const first = (await iterator.next()).value as AddEntry
  if (first.kind !== 'file' || first.path !== '') {
    if (hasMoves) throw badRequest('the first part must be a file without a name that lists the moves')
    const entries = async function* (): AsyncGenerator<AddEntry> {
      yield first
      yield* rest
    }
    return { kind: 'edit', entries: entries() }
  }
  const list = await bufferUpTo(maxListBytes, first.content)
  if (!(list instanceof Uint8Array)) {
    throw new ApiError(409, 'the edit lists too many paths. Upload the whole folder', { errorCode: 'edit_refused' })
  }
  const text = nameOfBytes(list)
  const paths = hasMoves
    ? orBadRequest(
      () => editJson.decode(parseJson(text), 'moves', true),
      (reason) => `invalid list of moves: ${reason}`
    )
    : { remove: text.split('\0').filter((path) => path !== '') }
  return { kind: 'edit', entries: rest, ...paths }
}

const publishRoute = (namesOf: NamesOf): RestRoute =>
  handle(namesApi.namePublish, async ({ request, grant }, input, names) => {
    const { name, path = '', format } = input
    if (format === 'car' && (path !== '' || input.upload === 'edit' || input.upload === 'move')) {
      throw badRequest('format=car cannot be combined with path or an edit')
    }
    const kind = format === 'car' ? format : input.upload ?? 'folder'
    const upload = path === '' ? await openUpload(request) : undefined
    const headers = upload === undefined ? [] : uploadHeaders
    try {
      const source: NameSource = upload === undefined
        ? { kind: 'path', path }
        : kind === 'edit' || kind === 'move'
        ? await editOf(upload.entries, kind === 'move')
        : { kind, entries: upload.entries }
      const result = await names.publish(name, source, {
        signal: request.signal,
        keep: input.keep,
        keepFor: input['keep-for'],
        keepDaily: input['keep-daily'],
        keepMonthly: input['keep-monthly'],
        hidden: input.hidden,
        share: input.share,
        replaces: input.replaces,
        request: input.request,
        attempt: input.attempt,
        allowFewerCopies: input['allow-fewer-copies'],
        unattended: input.unattended,
        defaultKeepFor: input['default-keep-for'],
        allowThinning: input['allow-thinning'],
        merges: input.merges,
        allowKeys: input['allow-keys'],
        refuseShrink: input['refuse-shrink'],
        preserveMode: input['preserve-mode'],
        preserveMtime: input['preserve-mtime'],
        storesMode: input['stores-mode'],
        storesMtime: input['stores-mtime'],
        recipientsHash: input['recipients-hash'],
        changeRecipients: input['change-recipients'],
        nameKey: input['name-key'],
        replacesNameKey: input['replaces-name-key'],
        maxSize: input['max-size'],
        // If a caller with an upload token gives no size, use Content-Length. An upload that exceeds the quota can then
        // be refused up front, before it uses up the daily limit of the token's owner.
        size: input.size ?? (isUploadToken(grant) ? Number(request.headers.get('content-length')) : undefined),
        replicationFactorMin: input['replication-min'],
        replicationFactorMax: input['replication-max']
      })
      return json(namesApi.namePublish.response.encode(result)).with(headers)
    } catch (error) {
      if (error instanceof HeadsChangedError) {
        return json({ ...errorToJson(error), heads: error.heads.map(versionJson.encode) }, 409).with(headers)
      }
      return failure(error instanceof DecodeError ? badRequest(error.message, error) : error, headers)
    } finally {
      upload?.close()
    }
  }, namesOf)

/** Creates the name routes that servers and tabs share. `namesOf` returns the `Names` implementation to use. */
const sharedRoutes = (namesOf: NamesOf): readonly RestRoute[] => [
  handle(namesApi.names, ({ request: { signal } }, { prefix }, names) => names.list({ prefix, signal }), namesOf),
  handle(namesApi.nameGet, async ({ request: { signal } }, { name, heads }, names) => {
    const state = await names.get(name, { signal })
    if (state === undefined) throw nameNotFound(name)
    return heads === true ? { ...state, versions: headsOf(state) } : state
  }, namesOf),
  publishRoute(namesOf),
  handle(
    namesApi.nameProgress,
    (_, { name, request = '' }, names) => ({ bytes: names.progress?.(parseName(name), request) ?? 0 }),
    namesOf
  ),
  handle(
    namesApi.nameRemove,
    async ({ request: { signal } }, { name, version }, names) => await names.remove(name, { version, signal }),
    namesOf
  ),
  handle(
    namesApi.nameUnshare,
    async ({ request: { signal } }, { name }, names) => await names.unshare(name, { signal }),
    namesOf
  )
]

interface WantedVersion {
  readonly name: string
  /** @default the current version */
  readonly version?: string | undefined
}

/** Returns a version of a name that the caller may read. Throws if there is none. */
export async function requireVersion (context: RouteContext, { name, version }: WantedVersion): Promise<NameVersion> {
  const state = await clusterNames(context).get(name, { signal: context.request.signal })
  const found = version === undefined ? state?.current : state?.versions.find(({ cid }) => cid === version)
  if (found === undefined) throw nameNotFound(name, state && version)
  return found
}

/** Serves a block that is reached through links from the content of a version, and therefore belongs to it. */
async function nameBlock (
  context: RouteContext,
  { links, ...wanted }: WantedVersion & { readonly links?: string | undefined }
): Promise<ApiResponse> {
  const [{ cluster, clock, request }, version] = [context, await requireVersion(context, wanted)]
  const block = cluster.block?.bind(cluster)
  if (block === undefined) throw new ApiError(404, 'this machine cannot serve blocks')
  const root = CID.parse(version.cid)
  const read = async (cid: CID): Promise<Uint8Array> =>
    inlineBlock(cid) ?? await within(
      clock,
      blockTimeout,
      request,
      async ({ signal }, onBytes) => await block(cid, { signal, onBytes, root, isServed: true })
    )
  let cid = CID.parse(version.content)
  for (const position of links?.split('.') ?? []) {
    const next = repeatedLinksOf(cid, await read(cid))[Number(position)]
    if (next === undefined) throw new ApiError(404, `the version has no link ${links}`, { errorCode: 'path_not_found' })
    cid = next
  }
  return new ApiResponse({
    status: 200,
    headers: [['Content-Type', rawType], ['X-Content-Type-Options', 'nosniff'], ['Cache-Control', 'no-store']],
    body: await read(cid)
  })
}

/** Creates the name routes of a tab. Its check always passes, because its `publish` checks before it sends content. */
export const nameRoutesFor = (namesOf: NamesOf): readonly RestRoute[] => [
  ...sharedRoutes(namesOf),
  handle(namesApi.nameCheck, () => {})
]

async function nameContent (
  context: RouteContext,
  { name, path = '', version }: WantedVersion & { readonly path?: string }
): Promise<ApiResponse> {
  const found = await requireVersion(context, { name, version })
  const query = new URLSearchParams(context.query)
  // A version that is a single file has no file name. Use the last segment of the published name instead, so that its
  // extension determines the content type.
  if (path === '' && !query.has('filename') && !query.has('format')) query.set('filename', name.replace(/^.*\//s, ''))
  // Build the path from the version's root CID, not from the CID of its content. The root is the CID that is pinned, so
  // the peer needs it to find the holders.
  const target = ['/ipfs', found.cid, 'content', ...segmentsOf(path)].join('/')
  return (await serveContent(target, { ...context, query })).with([['Cache-Control', 'private, no-cache']])
}

/** The name routes of a server: the routes shared with tabs, and the routes that download content. */
export const nameRoutes: readonly RestRoute[] = [
  ...sharedRoutes(clusterNames),
  nameCheckRoute(clusterNames),
  handle(nameContentApi.nameContent, nameContent),
  handle(nameContentApi.nameContentPath, nameContent),
  handle(nameContentApi.nameBlock, nameBlock)
]
