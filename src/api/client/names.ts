/** The REST API calls that list, read, publish and remove names. */
import { type AbortOptions, errorText } from '../../base/component.ts'
import { bytesOfName } from '../../base/encoding/file-names.ts'
import { asObject, asText } from '../../base/encoding/go/json.ts'
import { listOf } from '../../base/encoding/json-codec.ts'
import { errorCodeOf, parseErrorCode } from '../../base/error-codes.ts'
import { lacksEncryption, lacksHiddenNames, lacksMoves, lacksRestore } from '../../base/foreign-errors.ts'
import { withPlainNames } from '../../content/encryption/hidden-names.ts'
import { keepEverything, settingsOf } from '../../content/versions/history.ts'
import type {
  Names,
  NameSource,
  NameState,
  NameVersion,
  PublishOptions,
  PublishResult
} from '../../content/versions/names.ts'
import { HeadsChangedError, nameNotFound } from '../../content/versions/names.ts'
import { isRecipientsHash, parseName, usersPrefix } from '../../content/versions/syntax.ts'
import { versionJson } from '../../content/versions/version-json.ts'
import { encryptedPrefix, hiddenPrefix, namesApi, sparsePrefix } from '../definitions/names.ts'
import { ApiError, hasStatus } from '../errors.ts'
import type { UploadEntry } from '../multipart/writer.ts'
import { clientOf } from './client-of.ts'
import { hiddenSource } from './hidden-source.ts'
import type { JsonClient } from './json-client.ts'
import { checkedSource, encryptionUnsupported } from './name-check.ts'
import type { PublishCallOptions } from './publish-options.ts'
import { newRequestId } from './requests/request-id.ts'
import { valueOf } from './requests/responses.ts'
import { decoded, requestOf } from './requests/route-call.ts'
import { prepareUpload, type UploadCall, uploadCall, type UploadEntries } from './requests/upload.ts'
import { publishSparse, type SendUpload } from './sparse/sparse-upload.ts'

export interface NameCalls extends Omit<Names, 'publish'> {
  publish: (name: string, source: NameSource<UploadEntries>, options?: PublishCallOptions) => Promise<PublishResult>
}

/**
 * Returns true for an edit that moves or restores paths. It is sent as its own kind of upload, so that a server without
 * that feature refuses it instead of making only its other changes.
 */
const hasMoves = (source: NameSource<UploadEntries>): boolean =>
  source.kind === 'edit' && Boolean(source.move?.length || source.restore?.length)

/** Returns the list of the paths that an edit moves, removes and restores. */
const listOfPaths = (edit: Extract<NameSource<UploadEntries>, { readonly kind: 'edit' }>): string =>
  hasMoves(edit)
    ? JSON.stringify({ move: edit.move, remove: edit.remove, restore: edit.restore?.length ? edit.restore : undefined })
    : edit.remove?.join('\0') ?? ''

/**
 * Returns the parts of the multipart request body. For an edit, the first part lists the paths to move and remove. For
 * a folder, the first part is the folder itself.
 */
function partsOf (source: Exclude<NameSource<UploadEntries>, { readonly kind: 'path' }>): UploadEntries {
  const { entries } = source
  if (source.kind === 'file' || source.kind === 'car') return entries
  const first: UploadEntry = source.kind === 'edit'
    ? { kind: 'file', path: '', content: bytesOfName(listOfPaths(source)) }
    : { kind: 'directory', path: '' }
  const all = async function* (): AsyncGenerator<UploadEntry> {
    yield first
    yield* entries
  }
  return Symbol.asyncIterator in entries ? all() : [first, ...entries]
}

const probeLength = 16_384

/**
 * Returns a probe request that carries only the start of a large upload, to find out whether the server refuses the
 * upload. The probe is needed because Firefox reads a response only after it has sent the whole body, and so reports an
 * early refusal as a network error. The probe is harmless, because the server never publishes a truncated upload.
 */
function probeOf (
  source: NameSource<UploadEntries>
): { size: number, call: UploadCall } | undefined {
  if (source.kind === 'path') return undefined
  const { headers, body } = uploadCall(partsOf(source))
  const isLarge = body instanceof Blob && body.size > 2 * probeLength
  return isLarge ? { size: body.size, call: { headers, body: body.slice(0, probeLength) } } : undefined
}

/** Returns undefined if the name has no version. With `heads`, the server may omit the replaced versions. */
export async function getName (
  client: JsonClient,
  name: string,
  { heads, signal }: AbortOptions & { readonly heads?: true } = {}
): Promise<NameState | undefined> {
  return await clientOf(namesApi, client, { signal }).nameGet({ name: parseName(name), heads }).catch(
    (error: unknown) => {
      if (errorCodeOf(error) === 'name_not_found') return undefined
      throw error
    }
  )
}

/** Throws if the server has ignored `keepDaily` or `keepMonthly`, as those up to 0.7.0 do. */
async function requireCalendar (
  client: JsonClient,
  version: NameVersion,
  { keepDaily, keepMonthly, signal }: PublishOptions
): Promise<void> {
  if ((keepDaily ?? keepMonthly) === undefined || version.keepDaily !== undefined) return
  if (!keepDaily && !keepMonthly && version.keepFor !== keepEverything) return
  // A newer server returns such a version too, if it is current and nothing has changed.
  if (settingsOf(await getName(client, version.name, { signal })).keepDaily !== undefined) return
  throw new ApiError(
    501,
    'the content is published, but keep-daily and keep-monthly were ignored, because the server runs pinswarm 0.7.0 or earlier. Upgrade it',
    { errorCode: 'unknown_method' }
  )
}

export function nameCalls (client: JsonClient): NameCalls {
  const routes = (options?: AbortOptions) => clientOf(namesApi, client, options)
  const sendTo = (name: string): SendUpload => async (source, { nameCipher, ...all }, isSparse) => {
    if (nameCipher !== undefined) {
      return await sendTo(name)(hiddenSource(source, nameCipher), { ...all, nameKey: nameCipher.key }, isSparse)
        .catch((error: unknown) => {
          throw withPlainNames(nameCipher, error)
        })
    }
    const { signal, onUpload, ...options } = all
    const isEncrypted = options.recipientsHash !== undefined
    const kind = source.kind === 'path' ? undefined : hasMoves(source) ? 'move' : source.kind
    const input = {
      ...options,
      request: options.request ?? newRequestId(),
      path: source.kind === 'path' ? source.path : undefined,
      // The check may have reached another server, as behind a load balancer.
      upload:
        (isEncrypted ? encryptedPrefix : '') + (isSparse ? sparsePrefix : '') + (kind ?? (isEncrypted ? 'folder' : ''))
        || undefined,
      name: parseName(name),
      'keep-for': options.keepFor,
      'keep-daily': options.keepDaily,
      'keep-monthly': options.keepMonthly,
      'allow-thinning': options.allowThinning,
      'allow-fewer-copies': options.allowFewerCopies,
      'default-keep-for': options.defaultKeepFor,
      'allow-keys': options.allowKeys,
      'refuse-shrink': options.refuseShrink,
      'preserve-mode': options.preserveMode,
      'preserve-mtime': options.preserveMtime,
      // These are strings, because a parameter that is false would be omitted.
      merges: options.merges?.toString(),
      'stores-mode': options.storesMode?.toString(),
      'stores-mtime': options.storesMtime?.toString(),
      'recipients-hash': options.recipientsHash && (options.nameKey ? hiddenPrefix : '') + options.recipientsHash,
      'change-recipients': options.changeRecipients,
      'name-key': options.nameKey,
      'replaces-name-key': options.replacesNameKey,
      'max-size': options.maxSize,
      'replication-min': options.replicationFactorMin,
      'replication-max': options.replicationFactorMax
    }
    const upload = source.kind === 'path' ? undefined : await prepareUpload(partsOf(source), { onUpload, signal })
    const send = async (size = options.size, call = upload?.call) =>
      await client.requestBytes(...requestOf(namesApi.namePublish, { ...input, size }), { signal, ...call }, 409)
    const response = await send().catch(async (error: unknown) => {
      const text = errorText(error)
      const hidesNames = options.nameKey !== undefined && isRecipientsHash(options.recipientsHash)
      if ((isEncrypted && lacksEncryption(text)) || (hidesNames && lacksHiddenNames(text))) {
        throw encryptionUnsupported(error, options)
      }
      if (lacksMoves(text) || lacksRestore(text)) {
        const [release, verb] = source.kind === 'edit' && source.restore?.length
          ? ['0.7.0', 'restore']
          : ['0.5.0', 'move']
        throw new ApiError(
          501,
          `the server runs pinswarm ${release} or earlier, which cannot ${verb} paths. Upgrade it`,
          {
            cause: error,
            errorCode: 'unknown_method'
          }
        )
      }
      await upload?.explainFailure(error)
      const probe = hasStatus(error, 0) ? probeOf(source) : undefined
      if (probe === undefined) throw error
      return await send(probe.size, probe.call).catch((refusal: unknown) => {
        throw hasStatus(refusal, 401, 403, 404) ? refusal : error
      })
    })
    const body = asObject(await valueOf(response, 409), 'response')
    if (response.status !== 409) {
      const result = decoded(namesApi.namePublish, body)
      await requireCalendar(client, result.version, { ...options, signal })
      return result
    }
    if ('heads' in body) throw new HeadsChangedError(listOf(versionJson).decode(body['heads'], 'heads'))
    throw new ApiError(409, asText(body['message'], 'message'), { errorCode: parseErrorCode(body['error_code']) })
  }
  return {
    list: (options) => routes(options).names({ prefix: options?.prefix }),
    get: async (name, options) => await getName(client, name, { signal: options?.signal }),
    publish: async (name, given, { isPlainName, ...options } = {}) => {
      const nameKey = options.nameCipher?.key ?? options.nameKey
      // An upload token may require encryption, which only the check reveals.
      const source = isPlainName === true && options.recipientsHash === undefined && !name.startsWith(usersPrefix)
        ? given
        : await checkedSource(client, parseName(name), given, { ...options, nameKey })
      return await publishSparse(client, parseName(name), source, options, sendTo(name))
    },
    remove: async (name, options) => {
      // Reject an empty `version`. It would be omitted from the query, and the request would then remove every version.
      if (options?.version === '') throw nameNotFound(name, '')
      return await routes(options).nameRemove({ name: parseName(name), version: options?.version })
    },
    unshare: async (name, options) => await routes(options).nameUnshare({ name: parseName(name) })
  }
}
