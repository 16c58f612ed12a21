/** Parses the query of a Pinning Service API list request. */
import type { CID } from 'multiformats/cid'
import { decodeCid } from '../../base/encoding/content-name.ts'
import { parseJson } from '../../base/encoding/go/json.ts'
import { folded, unaccented } from '../../model/pin/name-matching.ts'
import type { PinConditions } from '../../model/pin/selection.ts'
import { meets } from '../../model/pin/selection.ts'
import { badRequest, orBadRequest } from '../errors.ts'
import { metadataOf } from '../json/status.ts'
import { parseCreated } from './created.ts'
import type { PinView, Status } from './status.ts'
import { statuses } from './status.ts'

export const maxNameLength = 255
/** Maximum number of results per response. Clients page to get more. */
export const maxLimit = 10_000
const defaultLimit = 10
/** Maximum number of CIDs in one list request. */
const maxCids = 1000

/** Checks whether a name exceeds the limit, counting Unicode code points. */
export const isLongName = (name: string): boolean =>
  name.length > maxNameLength && Array.from(name).length > maxNameLength

const attempt = <T>(what: string, parse: () => T): T => orBadRequest(parse, (reason) => `${what}: ${reason}`)
const truncated = (text: string): string => text.slice(0, 64)

/** Matches parameter names that are filters, or were probably meant as filters. */
const looksLikeFilter = /^(?:cids?|names?|match|status(?:es)?|before|after|limit|meta(?:data)?)(?![a-z])/i
const exactFilter = /^(?:name|match|before|after|limit|meta)$/
const listFilter = /^(cid|status)(?:\[\d*\])?$/
const metaEntry = /^meta\[([^[\]]+)\]$/

/**
 * Returns the filter parameters under their standard names, since some client libraries send `cid[]=…` or
 * `meta[key]=…`. Throws for an unrecognized parameter that looks like a filter. Ignoring it would list unrelated pins,
 * which is dangerous because some programs delete every pin in the result.
 */
function filtersOf (query: URLSearchParams): URLSearchParams {
  const filters = new URLSearchParams()
  for (const [name, value] of query) {
    const [, key] = metaEntry.exec(name) ?? []
    const [, list] = listFilter.exec(name) ?? []
    if (key !== undefined) filters.append('meta', JSON.stringify({ [key]: value }))
    else if (list !== undefined && (value !== '' || name === list)) {
      filters.set(list, [filters.get(list) ?? '', value].filter((text) => text !== '').join())
    } else if (exactFilter.test(name)) filters.append(name, value)
    else if (looksLikeFilter.test(name)) {
      throw badRequest(
        `query param '${
          truncated(name)
        }' is invalid: the supported filters are cid, name, match, status, before, after, limit and meta`
      )
    }
  }
  return filters
}

export interface ListOptions {
  /** The CIDs to list. Empty means all pins. */
  readonly cids: readonly CID[]
  readonly statuses: ReadonlySet<Status>
  readonly limit: number
  /** The filters that are passed down to the pinset query: exact name and metadata. */
  readonly conditions: PinConditions
  /** Checks whether a pin matches the request's filters other than `cid` and `status`. */
  readonly matches: (pin: PinView) => boolean
}

function cidsOf (query: URLSearchParams): readonly CID[] {
  const text = query.get('cid') ?? ''
  if (text === '') return []
  const texts = [...new Set(text.split(','))]
  if (texts.length > maxCids) throw badRequest(`more than ${maxCids} CIDs in 'cid' query param`)
  return texts.map((item) => attempt(`error decoding cid ${truncated(item)}`, () => decodeCid(item)))
}

/**
 * Parses the `status` filter, which defaults to all statuses. Unknown status names are ignored, but at least one name
 * must be valid.
 */
function statusesOf (query: URLSearchParams): ReadonlySet<Status> {
  const text = query.get('status') ?? ''
  if (text === '') return new Set(statuses)
  const names = text.replaceAll(' ', '').split(',')
  const found = statuses.filter((status) => names.includes(status))
  if (found.length === 0) throw badRequest("error decoding 'status' query param: no valid filter")
  return new Set(found)
}

function limitOf (query: URLSearchParams): number {
  const text = query.get('limit') ?? ''
  if (text === '') return defaultLimit
  if (!/^\d{1,20}$/.test(text)) {
    throw badRequest(`error parsing 'limit' query param: ${truncated(text)} is not a number`)
  }
  return Math.min(Number(text), maxLimit)
}

const timeOf = (query: URLSearchParams, name: string): string | undefined => {
  const text = query.get(name) ?? ''
  return text === '' ? undefined : attempt(`error decoding '${name}' query param`, () => parseCreated(text))
}

const nameMatchers: Readonly<Record<string, (name: string, wanted: string) => boolean>> = {
  iexact: (name, wanted) => name.normalize().toLowerCase() === wanted.normalize().toLowerCase(),
  partial: (name, wanted) => unaccented(name).includes(unaccented(wanted)),
  ipartial: (name, wanted) => folded(name).includes(folded(wanted))
}

function metadataWanted (query: URLSearchParams): PinConditions['metadata'] {
  const wanted = new Map<string, string>()
  const texts = query.getAll('meta').filter((text) => text !== '')
  for (const text of texts) {
    for (const [key, value] of Object.entries(
      attempt("error unmarshalling 'meta' query param", () => metadataOf(parseJson(text)))
    )) {
      if ((wanted.get(key) ?? value) !== value) {
        throw badRequest(`query param 'meta' has two values for ${truncated(key)}`)
      }
      wanted.set(key, value)
    }
  }
  return texts.length === 0 ? undefined : Object.fromEntries(wanted)
}

/** Parses the list options. Throws ApiError 400 for invalid parameters. */
export function listOptions (given: URLSearchParams): ListOptions {
  const query = filtersOf(given)
  const [cids, wanted, limit, before, after] = [
    cidsOf(query),
    statusesOf(query),
    limitOf(query),
    timeOf(query, 'before'),
    timeOf(query, 'after')
  ]
  const wantedName = query.get('name') ?? ''
  if (isLongName(wantedName)) throw badRequest(`error in 'name' query param: longer than ${maxNameLength} chars`)
  // `match` selects how `name` is compared with pin names. An unknown value means `exact`. `match` is ignored if no
  // name is given.
  const match = query.get('match') ?? ''
  const isPart = wantedName !== '' && Object.hasOwn(nameMatchers, match) ? nameMatchers[match] : undefined
  const conditions: PinConditions = {
    name: isPart === undefined && wantedName !== '' ? wantedName : undefined,
    metadata: metadataWanted(query)
  }
  return {
    cids,
    statuses: wanted,
    limit,
    conditions,
    matches: ({ created, name, meta }) =>
      (before === undefined || created < before)
      && (after === undefined || created > after) && isPart?.(name, wantedName) !== false
      && meets(conditions, { name, metadata: meta })
  }
}
