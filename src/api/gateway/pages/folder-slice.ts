/**
 * Selects the entries for one page of a folder, or the neighbors of one preview. It reads only the links, and keeps
 * only a page of them in memory, however large the folder is.
 */
import * as raw from 'multiformats/codecs/raw'
import { percentDecode, percentEncode } from '../../../base/encoding/file-names.ts'
import type { FolderLink } from '../../../content/ipfs/dag/unixfs-node.ts'
import { contentTypeOf } from '../../http/media-types.ts'

/** The maximum number of previews on a page. A browser downloads the whole of each image that embeds no smaller one. */
export const maxPreviews = 50
/** The maximum number of entries on a page, including the previews. */
export const maxEntries = 500

export type PreviewKind = 'image' | 'video'

/** Returns how browsers can show a file with this name, or undefined if they cannot. */
export function previewKindOf (name: string): PreviewKind | undefined {
  const type = contentTypeOf(name)
  return type.startsWith('image/') ? 'image' : type.startsWith('video/') ? 'video' : undefined
}

interface Sortable {
  readonly name: string
  readonly hasPreview: boolean
}

const sortable = (name: string): Sortable => ({ name, hasPreview: previewKindOf(name) !== undefined })
const collator = new Intl.Collator('en', { numeric: true })

/** Sorts entries without a preview first, so that the subfolders of a large album are on its first page. */
const compare = (one: Sortable, other: Sortable): number =>
  Number(one.hasPreview) - Number(other.hasPreview) || collator.compare(one.name, other.name)
  || Number(one.name > other.name) - Number(one.name < other.name)

type NameParameter = 'after' | 'before' | 'view'

/** Returns a query that selects an entry. The name is encoded twice, because a query must be valid UTF-8. */
export const queryOf = (parameter: NameParameter, name: string): string =>
  `?${parameter}=${encodeURIComponent(percentEncode(name))}`

/** Returns the name in a query from `queryOf`, or undefined if it is absent or malformed. */
export function nameIn (query: URLSearchParams, parameter: NameParameter): string | undefined {
  const text = query.get(parameter)
  return text === null ? undefined : percentDecode(text)
}

/** The page follows the entry `after`, or precedes the entry `before`. Without either, it is the first page. */
export interface Position {
  readonly after?: string | undefined
  readonly before?: string | undefined
}

export interface FolderSlice {
  readonly links: readonly FolderLink[]
  /** The number of entries on earlier pages. */
  readonly offset: number
  readonly total: number
  /**
   * The bytes that the links of all pages declare, which include subfolders and the overhead of the blocks. Undefined if
   * a link declares no size.
   */
  readonly size: bigint | undefined
}

export async function sliceOf (links: AsyncIterable<FolderLink>, { after, before }: Position): Promise<FolderSlice> {
  const direction = before === undefined ? 1 : -1
  const boundary = before ?? after
  const start = boundary === undefined ? undefined : sortable(boundary)
  let nearest: Array<Sortable & { readonly link: FolderLink }> = []
  const trim = (): void => {
    let previews = 0
    nearest.sort((one, other) => direction * compare(one, other))
    const end = nearest.findIndex(({ hasPreview }, index) =>
      index === maxEntries || (hasPreview && ++previews > maxPreviews)
    )
    if (end >= 0) nearest = nearest.slice(0, end)
    farthest = end >= 0 ? nearest.at(-1) : farthest
  }
  /** The last entry of a full page. Entries beyond it cannot be on the page. */
  let farthest: Sortable | undefined
  let [total, passed, size, isSized] = [0, 0, 0n, true]
  for await (const link of links) {
    const entry = { ...sortable(link.name), link }
    total++
    size += link.size
    // Only a raw block can be empty.
    isSized &&= link.size > 0n || link.cid.code === raw.code
    if (start !== undefined && direction * compare(entry, start) <= 0) passed++
    else if (farthest !== undefined && direction * compare(entry, farthest) > 0) continue
    else if (nearest.push(entry) === 2 * maxEntries) trim()
  }
  trim()
  return {
    links: nearest.sort(compare).map(({ link }) => link),
    offset: before === undefined ? passed : total - passed - nearest.length,
    total,
    size: isSized ? size : undefined
  }
}

/** The place of an image or video among those of its folder. */
export interface PreviewPlace {
  readonly link: FolderLink
  /** The names of its neighbors. */
  readonly previous: string | undefined
  readonly next: string | undefined
  /** The number of earlier previews. */
  readonly offset: number
  readonly total: number
  /** The `after` of a page that lists the entry. Undefined if the first page does. */
  readonly listedAfter: string | undefined
}

/** Returns undefined if the folder has no image or video with this name. */
export async function placeOf (links: AsyncIterable<FolderLink>, name: string): Promise<PreviewPlace | undefined> {
  const wanted = sortable(name)
  let found: FolderLink | undefined
  let previous: Sortable | undefined
  let next: Sortable | undefined
  let [earlier, offset, total] = [0, 0, 0]
  for await (const link of links) {
    const entry = sortable(link.name)
    const order = compare(entry, wanted)
    total += Number(entry.hasPreview)
    if (order === 0) found ??= link
    else if (order > 0) next = next === undefined || compare(entry, next) < 0 ? entry : next
    else {
      earlier++
      offset += Number(entry.hasPreview)
      if (previous === undefined || compare(entry, previous) > 0) previous = entry
    }
  }
  if (found === undefined || !wanted.hasPreview) return undefined
  return {
    link: found,
    previous: offset > 0 ? previous?.name : undefined,
    next: next?.name,
    offset,
    total,
    listedAfter: earlier < maxEntries && offset < maxPreviews ? undefined : previous?.name
  }
}
