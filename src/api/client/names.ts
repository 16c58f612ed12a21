/** Calls the routes of names. */
import type { AbortOptions } from '../../component.ts'
import { bytesOfName } from '../../encoding/file-names.ts'
import { asObject, asText } from '../../encoding/go/json.ts'
import { listOf } from '../../encoding/json-codec.ts'
import { errorCodeOf, parseErrorCode } from '../../error-codes.ts'
import type { Names, NameSource, PublishOptions, PublishResult } from '../../names/names.ts'
import { HeadsChangedError, nameNotFound } from '../../names/names.ts'
import { parseName } from '../../names/syntax.ts'
import { versionJson } from '../../names/version-json.ts'
import { namesApi } from '../definitions/names.ts'
import { ApiError } from '../errors.ts'
import type { UploadEntry } from '../multipart/writer.ts'
import { clientOf } from './client-of.ts'
import type { JsonClient } from './json-client.ts'
import { valueOf } from './responses.ts'
import { decoded, requestOf } from './route-call.ts'
import { uploadCall, type UploadEntries } from './upload.ts'

export interface PublishCallOptions extends PublishOptions {
  /** Receives the number of bytes that have been sent. */
  readonly onUpload?: ((bytes: number) => void) | undefined
}

export interface NameCalls extends Omit<Names, 'publish'> {
  publish: (name: string, source: NameSource<UploadEntries>, options?: PublishCallOptions) => Promise<PublishResult>
}

/** Returns the parts of the request body. An edit starts with the paths to remove, and a folder with its own entry. */
function partsOf (source: Exclude<NameSource<UploadEntries>, { readonly kind: 'path' }>): UploadEntries {
  const { entries } = source
  if (source.kind === 'file') return entries
  const first: UploadEntry = source.kind === 'edit'
    ? { kind: 'file', path: '', content: bytesOfName(source.remove?.join('\0') ?? '') }
    : { kind: 'directory', path: '' }
  const all = async function* (): AsyncGenerator<UploadEntry> {
    yield first
    yield* entries
  }
  return Symbol.asyncIterator in entries ? all() : [first, ...entries]
}

export function nameCalls (client: JsonClient): NameCalls {
  const routes = (options?: AbortOptions) => clientOf(namesApi, client, options)
  return {
    list: (options) => routes(options).names({ prefix: options?.prefix }),
    get: async (name, options) =>
      await routes(options).nameGet({ name: parseName(name) }).catch((error: unknown) => {
        if (errorCodeOf(error) === 'name_not_found') return undefined
        throw error
      }),
    publish: async (name, source, { signal, onUpload, ...options } = {}) => {
      const request = requestOf(namesApi.namePublish, {
        ...options,
        ...source.kind === 'path' ? { path: source.path } : { upload: source.kind },
        name: parseName(name),
        'keep-for': options.keepFor,
        'refuse-shrink': options.refuseShrink,
        'max-size': options.maxSize,
        'replication-min': options.replicationFactorMin,
        'replication-max': options.replicationFactorMax
      })
      const upload = source.kind === 'path' ? undefined : uploadCall(partsOf(source), onUpload)
      const response = await client.requestBytes(...request, { signal, ...upload }, 409)
      const body = asObject(await valueOf(response, 409), 'response')
      if (response.status !== 409) return decoded(namesApi.namePublish, body)
      if ('heads' in body) throw new HeadsChangedError(listOf(versionJson).decode(body['heads'], 'heads'))
      throw new ApiError(409, asText(body['message'], 'message'), { errorCode: parseErrorCode(body['error_code']) })
    },
    remove: async (name, options) => {
      // An empty parameter would be omitted, and the request would then remove every version.
      if (options?.version === '') throw nameNotFound(name, '')
      return await routes(options).nameRemove({ name: parseName(name), version: options?.version })
    },
    unshare: async (name, options) => await routes(options).nameUnshare({ name: parseName(name) })
  }
}
