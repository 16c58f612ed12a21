/** Routes that list, publish, download and remove names, which are stable addresses for content that changes. */
import { bufferUpTo } from '../../base/async/buffer-up-to.ts'
import { nameOfBytes } from '../../base/encoding/file-names.ts'
import { parseJson } from '../../base/encoding/go/json.ts'
import { struct } from '../../base/encoding/json-codec.ts'
import { DecodeError } from '../../base/errors.ts'
import type { AddEntry } from '../../content/adder/adder.ts'
import { editFields, maxListBytes } from '../../content/versions/edit-json.ts'
import { headsOf } from '../../content/versions/history.ts'
import { HeadsChangedError, nameNotFound, type Names, type NameSource } from '../../content/versions/names.ts'
import { parseName } from '../../content/versions/syntax.ts'
import { versionJson } from '../../content/versions/version-json.ts'
import { isUploadToken } from '../auth/scopes.ts'
import { namesApi } from '../definitions/names.ts'
import { ApiError, badRequest, orBadRequest } from '../errors.ts'
import { errorToJson, failure, json } from '../http/response.ts'
import { openUpload, uploadHeaders } from './add.ts'
import { clusterNames } from './cluster-names.ts'
import { handle } from './handle.ts'
import { nameCheckRoute } from './name-check.ts'
import { nameContentRoutes } from './name-content.ts'
import type { RestRoute, RouteContext } from './route.ts'

const editJson = struct(editFields)

type NamesOf = (context: RouteContext) => Names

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
        chunker: input.chunker,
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
  handle(namesApi.nameLeaves, ({ request: { signal } }, { name, path, chunker, share, ...input }, names) => {
    const query = { path, chunker, share, recipientsHash: input['recipients-hash'], allowKeys: input['allow-keys'] }
    return names.leaves?.(name, { ...query, signal }) ?? []
  }, namesOf),
  handle(
    namesApi.nameCancel,
    async ({ request: { signal } }, { name, request = '' }, names) => await names.cancel?.(name, request, { signal }),
    namesOf
  ),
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

/** Creates the name routes of a tab. Its check always passes, because its `publish` checks before it sends content. */
export const nameRoutesFor = (namesOf: NamesOf): readonly RestRoute[] => [
  ...sharedRoutes(namesOf),
  handle(namesApi.nameCheck, () => {})
]

/** The name routes of a server: the routes shared with tabs, and the routes that download content. */
export const nameRoutes: readonly RestRoute[] = [
  ...sharedRoutes(clusterNames),
  nameCheckRoute(clusterNames),
  ...nameContentRoutes
]
