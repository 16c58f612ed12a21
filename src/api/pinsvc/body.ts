/** Parses the pin in a request body: `cid`, and optionally `name`, `origins` and `meta`. */
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { errorText } from '../../base/component.ts'
import { decodeCid } from '../../base/encoding/content-name.ts'
import type { Json } from '../../base/encoding/go/json.ts'
import { asList, asObject, asText, parseJson } from '../../base/encoding/go/json.ts'
import { nilList, nilMap } from '../../base/encoding/go/nil.ts'
import { lowerFields } from '../../base/encoding/object-fields.ts'
import { addressOfText } from '../../base/encoding/parse-address.ts'
import type { PinOptions } from '../../model/pin/pin.ts'
import { ApiError, badRequest } from '../errors.ts'
import type { ApiRequest } from '../http/response.ts'
import { metadataOf } from '../json/status.ts'
import { isLongName, maxNameLength } from './query.ts'

/**
 * Maximum size of a request body, in bytes. This is enough for a thousand `meta` entries, and well below the size that
 * the pinset accepts.
 */
const maxBodyBytes = 256 * 1024

export interface PinBody {
  readonly cid: CID
  readonly options: Pick<PinOptions, 'name' | 'origins' | 'metadata'>
}

async function textOf (body: ApiRequest['body']): Promise<string> {
  const decoder = new TextDecoder('utf-8', { fatal: true })
  let text = ''
  let read = 0
  for await (const chunk of body ?? []) {
    read += chunk.byteLength
    if (read > maxBodyBytes) throw new ApiError(413, `request body exceeds the limit of ${maxBodyBytes} bytes`)
    text += decoder.decode(chunk, { stream: true })
  }
  return text + decoder.decode()
}

function originOf (value: Json): Multiaddr {
  const text = asText(value, 'origins')
  if (!text.startsWith('/')) {
    throw new Error(`origins: failed to parse multiaddr ${JSON.stringify(text.slice(0, 64))}: must begin with /`)
  }
  return addressOfText(text)
}

function decode (text: string): PinBody {
  const pin = lowerFields(asObject(parseJson(text), 'pin'))
  const cid = asText(pin['cid'], 'cid')
  if (cid === '') throw new Error('cid is missing')
  const name = asText(pin['name'], 'name')
  if (isLongName(name)) throw new Error(`pin name is over ${maxNameLength} chars`)
  const origins = asList(pin['origins'], 'origins').map(originOf)
  const metadata = metadataOf(pin['meta'])
  return {
    cid: decodeCid(cid),
    options: {
      name,
      origins: origins.length === 0 ? nilList : origins,
      metadata: Object.keys(metadata).length === 0 ? nilMap : metadata
    }
  }
}

/** Reads the pin from a request. Throws ApiError 400 if the body is invalid, or 413 if it is too large. */
export async function readPin ({ body }: ApiRequest): Promise<PinBody> {
  try {
    return decode(await textOf(body))
  } catch (error) {
    if (error instanceof ApiError) throw error
    throw badRequest(`error decoding request body: ${errorText(error)}`, error)
  }
}
