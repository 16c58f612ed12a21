/** The search, filters and sort order of the list, and their form in the URL. */
import type { Query } from '../route.ts'
import type { FileType } from './file-types.ts'
import { type HealthFilter, healthFilterNames } from './health.ts'

const sortKeys = ['added', 'name', 'size', 'copies'] as const
export type SortKey = typeof sortKeys[number]

const types: readonly FileType[] = ['folder', 'image', 'video', 'audio', 'document', 'archive', 'other', 'part']

/** An empty string selects all rows. Shards and cluster DAGs are listed only with the type `part`. */
export interface Criteria {
  /** Words that must all occur in the name, the metadata or the CID. */
  readonly search: string
  readonly filter: HealthFilter | 'shared' | ''
  readonly type: FileType | ''
  /** The ID of a peer that should hold the pin. */
  readonly peer: string
  readonly sort: SortKey
  readonly descending: boolean
}

export const unfiltered = { search: '', filter: '', type: '', peer: '' } as const
export const allPins: Criteria = { ...unfiltered, sort: 'added', descending: true }

/** The newest and the largest files come first, and so do the files with the fewest copies. */
export const startsDescending = (sort: SortKey): boolean => sort === 'added' || sort === 'size'

export const isFiltered = ({ search, filter, type, peer }: Criteria): boolean =>
  search.trim() + filter + type + peer !== ''

/** Ignores invalid values. */
export function criteriaOf (query: Query): Criteria {
  const sort = sortKeys.find((key) => key === query['sort']) ?? allPins.sort
  return {
    search: query['q'] ?? '',
    filter: [...healthFilterNames, 'shared' as const].find((name) => name === query['filter']) ?? '',
    type: types.find((type) => type === query['type']) ?? '',
    peer: query['peer'] ?? '',
    sort,
    descending: query['order'] === undefined ? startsDescending(sort) : query['order'] === 'desc'
  }
}

export const queryOf = ({ search, filter, type, peer, sort, descending }: Criteria): Query => ({
  q: search,
  filter,
  type,
  peer,
  sort: sort === allPins.sort ? '' : sort,
  order: descending === startsDescending(sort) ? '' : descending ? 'desc' : 'asc'
})
