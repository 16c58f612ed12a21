/** The page of a folder that has no `index.html`: its files, previews of its images and videos, and its archives. */
import type { CID } from 'multiformats/cid'
import { mapInOrder } from '../../../base/async/concurrently.ts'
import { toArray } from '../../../base/async/to-array.ts'
import { plural } from '../../../base/encoding/counts.ts'
import { formatBytes, formatCount } from '../../../base/encoding/format-number.ts'
import { escapeHtml } from '../../../base/encoding/html.ts'
import { type DirectoryEntry, directoryLinks, entryOf } from '../../../content/ipfs/dag/content-reader.ts'
import { type FolderLink, unixFsNode } from '../../../content/ipfs/dag/unixfs-node.ts'
import { headersFile } from '../../../content/sites/headers.ts'
import { contentTypeOf } from '../../http/media-types.ts'
import type { Mount, Visit } from '../mount.ts'
import type { Read } from '../reader.ts'
import { urlPath } from '../target.ts'
import { type FolderSlice, nameIn, placeOf, queryOf, sliceOf } from './folder-slice.ts'
import { link, page, stepLinks } from './layout.ts'
import { previewOf, previewPage } from './preview-page.ts'

interface Request extends Pick<Visit, 'host' | 'segments' | 'query' | 'signal'> {
  readonly mount: Pick<Mount, 'prefixLength' | 'title' | 'expiresAt'>
  readonly read: Read
}

const dateFormat = new Intl.DateTimeFormat('en-GB', { dateStyle: 'long', timeStyle: 'short', timeZone: 'UTC' })

/** Returns the name of the requested folder, for its heading and its archive. */
export function folderName ({ segments, mount: { prefixLength, title } }: Request): string {
  const isTop = segments.length <= prefixLength
  // The top folder of other mounts is selected by a CID, a key or a host name, which makes no useful heading.
  return (isTop ? title ?? (segments[0] === 'name' ? segments[1] : undefined) : segments.at(-1)) ?? 'Shared folder'
}

/** Returns the links to the folders above this one. A private link shows its title in place of its token. */
function trail ({ host, segments, mount: { prefixLength, title } }: Request): string {
  if (segments.length <= prefixLength && (title !== undefined || prefixLength === 0)) return ''
  const links = segments.map((name, at) =>
    at + 1 < prefixLength
      ? escapeHtml(name)
      : link(urlPath([...segments.slice(0, at + 1), '']), at + 1 === prefixLength ? title ?? name : name)
  )
  const top = prefixLength === 0 ? link('/', host) : ''
  const path = title === undefined ? `Index of ${top}/${links.join('/')}` : links.slice(prefixLength - 1).join(' / ')
  return `<nav class="trail" aria-label="Path">${path}</nav>\n`
}

function header (request: Request, { total, size }: FolderSlice): string {
  const { expiresAt } = request.mount
  const expiry = expiresAt === undefined
    ? ''
    : ` This link expires on <time datetime="${new Date(expiresAt).toISOString()}">${
      dateFormat.format(expiresAt)
    } UTC</time>.`
  const contents = plural(total, 'item') + (size === undefined ? '' : `, about ${formatBytes(size)} in total`)
  const actions = `<p class="actions">${link('?format=zip', 'Download all as ZIP')}${link('?format=tar', 'TAR')}</p>`
  return `<header><div><h1 dir="auto">${escapeHtml(folderName(request))}</h1>
<p class="muted">${total === 0 ? 'This folder is empty' : contents}.${expiry}</p></div>
${total === 0 ? '' : actions}</header>\n`
}

function fileList ({ segments, mount }: Request, entries: readonly DirectoryEntry[]): string {
  const folder = (path: readonly string[], name: string): string =>
    `<li class="folder">${link(urlPath([...segments, ...path]), name)}`
  const rows = [
    ...segments.length > mount.prefixLength ? [`${folder(['..'], '..')}<small>parent folder</small>`] : [],
    ...entries.filter(({ kind }) => kind === 'directory').map(({ name }) =>
      `${folder([name, ''], name)}<small>folder</small>`
    ),
    ...entries.filter(({ kind }) => kind !== 'directory')
      .map(({ name, size }) => `<li>${link(urlPath([...segments, name]), name)}<small>${formatBytes(size)}</small>`)
  ]
  return rows.length === 0 ? '' : `<ul class="files" aria-label="Files">\n${rows.join('\n')}</ul>\n`
}

function previewGrid ({ segments }: Request, entries: readonly DirectoryEntry[]): string {
  const tiles = entries.map((entry) => {
    const [url, name] = [escapeHtml(urlPath([...segments, entry.name])), escapeHtml(entry.name)]
    // Programs that mirror a listing need a direct link to each file.
    const caption = `<a href="${url}" title="${name}"><span dir="auto">${name}</span><small>${
      formatBytes(entry.size)
    }</small></a>`
    const source = contentTypeOf(entry.name) === 'image/jpeg' ? `${url}?format=thumbnail` : url
    const image = `<img loading="lazy" decoding="async" src="${source}" alt="View ${name}">`
    return previewOf(entry) === 'image'
      ? `<li><a href="${escapeHtml(queryOf('view', entry.name))}" rel="nofollow">${image}</a>${caption}`
      : `<li><video controls preload="none" src="${url}" aria-label="${name}"></video>${caption}`
  })
  return tiles.length === 0 ? '' : `<ul class="previews" aria-label="Images and videos">\n${tiles.join('\n')}</ul>\n`
}

function pageLinks ({ links, offset, total }: FolderSlice): string {
  if (links.length === total) return ''
  const [first, last] = [links[0], links.at(-1)]
  if (first === undefined || last === undefined) return `<p>${link('./', 'Go to the first page')}</p>`
  const end = offset + links.length
  return stepLinks('Pages', `${formatCount(offset + 1)} to ${formatCount(end)} of ${formatCount(total)}`, {
    previous: offset > 0 ? queryOf('before', first.name) : undefined,
    next: end < total ? queryOf('after', last.name) : undefined
  })
}

/** Omits the `_headers` file of a website, which the gateway does not serve. */
async function* served (links: AsyncIterable<FolderLink>, { segments }: Request): AsyncGenerator<FolderLink> {
  const isTopOfSite = segments.length === 0
  for await (const each of links) if (!isTopOfSite || each.name !== headersFile) yield each
}

/** Returns the HTML of the page that the parameters `view`, `after` and `before` select. */
export async function folderPage (cid: CID, request: Request): Promise<string> {
  const { query, read, segments, signal } = request
  const node = unixFsNode(cid, await read(cid))
  if (node.kind !== 'directory' && node.kind !== 'shard') throw new TypeError(`${cid} is not a folder`)
  const links = (): AsyncIterable<FolderLink> => served(directoryLinks(node, read, {}), request)
  const describe = async (each: FolderLink): Promise<DirectoryEntry> => await entryOf(each, read, { signal })
  const viewed = nameIn(query, 'view')
  const place = viewed === undefined ? undefined : await placeOf(links(), viewed)
  if (place !== undefined) {
    return previewPage({ name: folderName(request), segments }, await describe(place.link), place)
  }
  const slice = await sliceOf(links(), { after: nameIn(query, 'after'), before: nameIn(query, 'before') })
  const entries = await toArray(mapInOrder(slice.links, describe))
  const { previews = [], files = [] } = Object.groupBy(
    entries,
    (entry) => previewOf(entry) === undefined ? 'files' : 'previews'
  )
  return page(
    folderName(request),
    trail(request) + header(request, slice) + fileList(request, files) + previewGrid(request, previews)
      + pageLinks(slice)
  )
}
