/** Requests the files and folders of a version by their plain paths, which stay on this side if its file names are hidden. */
import { LruMap } from '../../../base/collections/bounded-map.ts'
import { type NameCipher, namesHidden, withPlainNames } from '../../../content/encryption/hidden-names.ts'
import { nameNotFound, type NameVersion } from '../../../content/versions/names.ts'
import { ApiError } from '../../errors.ts'
import { cancelNode, type ContentOptions, type DirectoryEntry, nodeOf } from '../content.ts'
import { escapedPath, type JsonClient } from '../json-client.ts'
import { getName } from '../names.ts'
import type { ClientResponse } from '../requests/transport.ts'
import { plainEntries } from './plain-names.ts'

/** A version, or the part of it that an application has kept. */
export type ReadVersion = Pick<NameVersion, 'cid' | 'name' | 'recipientsHash' | 'nameKey'>

/** The options of `NameClient.ls`. */
export interface NamePathOptions extends ContentOptions {
  /** A path in a version that is a folder. */
  readonly path?: string | undefined
  /**
   * Decrypts the file names of a version that has a `nameKey`. Create it with `openNameCipher` from `pinswarm/age`. A
   * version with another key, or with visible file names, is then refused.
   * @default the file names are visible
   */
  readonly nameCipher?: NameCipher | undefined
}

interface PathRequest extends NamePathOptions {
  readonly readsByName: boolean
  /** True if the caller expects encrypted content. */
  readonly isEncrypted?: boolean
}

export function checkNameCipher (cipher: NameCipher | undefined): void {
  if (cipher === undefined || typeof cipher?.key?.id === 'string') return
  throw new TypeError('`nameCipher` must be the awaited result of createNameCipher or openNameCipher from pinswarm/age')
}

/** Throws unless `nameCipher` fits the file names of the version. */
async function requireCipher (
  client: JsonClient,
  given: ReadVersion,
  { nameCipher, isEncrypted, signal }: PathRequest
): Promise<void> {
  const { cid, name } = given
  // Only a whole version shows that it has no `nameKey`.
  const version = given.nameKey !== undefined || 'seen' in given
    ? given
    : (await getName(client, name, { signal }))?.versions.find((each) => each.cid === cid)
  if (version === undefined && (isEncrypted === true || (nameCipher ?? given.recipientsHash) !== undefined)) {
    throw nameNotFound(name, cid)
  }
  if (version?.nameKey?.id === nameCipher?.key.id) return
  if (nameCipher === undefined) throw namesHidden(name, 'Pass `nameCipher`, from `openNameCipher` of pinswarm/age')
  const problem = version?.nameKey === undefined ? 'visible file names' : 'another key for its file names'
  throw new ApiError(409, `that version of ${JSON.stringify(name)} has ${problem}, so \`nameCipher\` does not apply`, {
    errorCode: 'recipients_differ'
  })
}

async function requestStored (
  client: JsonClient,
  { cid, name }: ReadVersion,
  stored: readonly string[],
  { readsByName, nameCipher, timeout, details, signal }: PathRequest
): Promise<ClientResponse> {
  // Request content by its path within the version, and not by its own CID, so that the peer can find the version's
  // pin and its holders.
  const root = readsByName ? `/names/${encodeURIComponent(name)}` : `/ipfs/${encodeURIComponent(cid)}`
  const query = new URLSearchParams({
    ...readsByName && { version: cid },
    ...timeout !== undefined && { timeout: `${Math.ceil(timeout)}ms` },
    ...details === true && { details: 'true' }
  })
  try {
    const path = escapedPath(['content', ...stored].join('/'))
    return await client.requestBytes('GET', `${root}/${path}`, { signal, query })
  } catch (error) {
    throw nameCipher === undefined ? error : withPlainNames(nameCipher, error)
  }
}

/** The stored segments seen in listings, so that reading all files of a folder lists it only once. */
const listed = new WeakMap<NameCipher, LruMap<string, true>>()
const rememberedSegments = 200_000

function listedWith (cipher: NameCipher): LruMap<string, true> {
  const segments = listed.get(cipher) ?? new LruMap<string, true>(rememberedSegments)
  listed.set(cipher, segments)
  return segments
}

/** Yields the stored entries of a folder. Throws if `title` is not one. */
async function* storedEntries (
  response: ClientResponse,
  title: string,
  cipher: NameCipher | undefined
): AsyncGenerator<DirectoryEntry> {
  const node = await nodeOf(response)
  if (node.kind !== 'directory') {
    await cancelNode(node)
    throw new ApiError(404, `${title} is a ${node.kind}, not a folder`, { errorCode: 'path_not_found' })
  }
  for await (const entry of node.entries) {
    if (cipher !== undefined) listedWith(cipher).set(entry.name, true)
    yield entry
  }
}

/**
 * Requests the content at `options.path`. A writer of the name may have chosen the key for its file names, so a hidden
 * segment is sent only if it has appeared in a listing.
 */
export async function requestPath (
  client: JsonClient,
  version: ReadVersion,
  options: PathRequest & { readonly isListing?: boolean }
): Promise<ClientResponse> {
  const { path = '', nameCipher, isListing } = options
  if (typeof version.cid !== 'string') throw new TypeError('pass a version, such as `current` from the result of `get`')
  const segments = path.split('/').filter((segment) => segment !== '' && segment !== '.')
  if (segments.includes('..')) throw new TypeError('the path must not contain ".."')
  checkNameCipher(nameCipher)
  if (segments.length > 0 || isListing === true) await requireCipher(client, version, options)
  if (nameCipher === undefined) return await requestStored(client, version, segments, options)
  const stored = segments.map((segment) => nameCipher.encrypt(segment))
  for (const [depth, segment] of stored.entries()) {
    if (listedWith(nameCipher).get(segment) === true) continue
    const folder = await requestStored(client, version, stored.slice(0, depth), { ...options, details: false })
    let exists = false
    for await (
      const { name } of storedEntries(folder, segments.slice(0, depth).join('/') || version.name, nameCipher)
    ) {
      exists ||= name === segment
    }
    if (!exists) {
      const missing = JSON.stringify(segments.slice(0, depth + 1).join('/'))
      throw new ApiError(404, `that version of ${JSON.stringify(version.name)} has no ${missing}`, {
        errorCode: 'path_not_found'
      })
    }
  }
  return await requestStored(client, version, stored, options)
}

export async function* listVersion (
  client: JsonClient,
  version: ReadVersion,
  options: PathRequest
): AsyncGenerator<DirectoryEntry> {
  const { path, nameCipher } = options
  const response = await requestPath(client, version, { ...options, isListing: true })
  const entries = storedEntries(response, path || version.name, nameCipher)
  yield* nameCipher === undefined ? entries : plainEntries(entries, nameCipher.decrypt)
}
