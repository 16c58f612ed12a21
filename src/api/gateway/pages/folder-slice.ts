/**
 * Selects the entries for one page of a folder. It reads only the names, and keeps only a page of them in memory,
 * however large the folder is.
 */
import type { FolderLink } from '../../../content/ipfs/dag/unixfs-node.ts'
import { contentTypeOf } from '../../http/media-types.ts'

/** The maximum number of previews on a page. The server does not scale images, so a browser downloads each one whole. */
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
  let [total, passed] = [0, 0]
  for await (const link of links) {
    const entry = { ...sortable(link.name), link }
    total++
    if (start !== undefined && direction * compare(entry, start) <= 0) passed++
    else if (farthest !== undefined && direction * compare(entry, farthest) > 0) continue
    else if (nearest.push(entry) === 2 * maxEntries) trim()
  }
  trim()
  return {
    links: nearest.sort(compare).map(({ link }) => link),
    offset: before === undefined ? passed : total - passed - nearest.length,
    total
  }
}
