/** Selects the response format from the `format` parameter, the Accept header and the codec of the block. */
import type { CID } from 'multiformats/cid'
import { ApiError, badRequest } from '../errors.ts'
import { mediaRanges } from '../routes/content-formats.ts'

export const formatTypes = {
  'raw': 'application/vnd.ipld.raw',
  'car': 'application/vnd.ipld.car',
  'tar': 'application/x-tar',
  'dag-json': 'application/vnd.ipld.dag-json',
  'dag-cbor': 'application/vnd.ipld.dag-cbor',
  'json': 'application/json',
  'cbor': 'application/cbor'
} as const
type FormatName = keyof typeof formatTypes
const names = Object.keys(formatTypes) as readonly FormatName[]

/** The formats in which a block can be served as it is, by codec. The first is the default. */
const codecFormats = new Map<number, readonly FormatName[]>([
  [0x0129, ['dag-json', 'json']],
  [0x71, ['dag-cbor', 'cbor']],
  [0x0200, ['json']],
  [0x51, ['cbor']]
])
const unixFsCodecs = [0x55, 0x70]

export interface Format {
  /** `unixfs` is the file or directory itself, and `preview` is a page that shows a block. */
  readonly name: FormatName | 'unixfs' | 'preview'
  /** The parameters of the format's entry in the Accept header. */
  readonly parameters: URLSearchParams
}

/** Returns true if the client wants blocks or a CAR file, which it can verify against the path. */
export const asksForBlocks = (query: URLSearchParams, accept: string | null): boolean =>
  (['raw', 'car'] as const).some((name) => query.get('format') === name || accept?.includes(formatTypes[name]) === true)

/** Returns the format in which to serve a block. Throws ApiError if that would need a conversion between codecs. */
export function formatFor ({ code }: CID, query: URLSearchParams, accept: string | null): Format {
  const ranges = mediaRanges(accept ?? '')
  if (query.get('format') === 'ipns-record') throw badRequest('format=ipns-record needs a path of the form /ipns/<key>')
  // An unknown value is ignored, as in kubo, because websites have URLs such as photo.jpg?format=webp.
  const given = names.find((name) => name === query.get('format'))
  const accepted = ranges.flatMap(({ type }) => names.find((name) => formatTypes[name] === type) ?? [])
  const wanted = given === undefined ? accepted : [given]

  const isUnixFs = unixFsCodecs.includes(code)
  const own = codecFormats.get(code) ?? []
  const possible: readonly FormatName[] = ['raw', 'car', ...isUnixFs ? ['tar'] as const : own]
  const name = wanted.find((each) => possible.includes(each))
  const parameters = ranges.find(({ type }) => name !== undefined && type === formatTypes[name])?.parameters
    ?? new URLSearchParams()
  if (name !== undefined) return { name, parameters }
  // Many clients accept JSON by default. They get the file, whatever it contains.
  if (isUnixFs && wanted.every((each) => each === 'json' || each === 'cbor')) return { name: 'unixfs', parameters }
  const acceptsAny = wanted.length === 0 || (given === undefined && ranges.some(({ type }) => type === '*/*'))
  const fallback = isUnixFs ? 'unixfs' : own[0]
  if (!acceptsAny || fallback === undefined) {
    throw new ApiError(406, `this block is available only with format=${possible.join(', format=')}`)
  }
  const hasPreview = fallback.startsWith('dag-') && ranges.some(({ type }) => type === 'text/html')
  return { name: hasPreview && query.get('download') !== 'true' ? 'preview' : fallback, parameters }
}
