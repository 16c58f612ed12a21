/** The page that shows one image or video of a folder, with links to the previous and the next one. */
import { formatBytes, formatCount } from '../../../base/encoding/format-number.ts'
import { escapeHtml } from '../../../base/encoding/html.ts'
import type { DirectoryEntry } from '../../../content/ipfs/dag/content-reader.ts'
import { urlPath } from '../target.ts'
import { type PreviewKind, previewKindOf, type PreviewPlace, queryOf } from './folder-slice.ts'
import { link, page, stepLinks } from './layout.ts'

/** The maximum size in bytes of an image that gets a preview. */
const maxPreviewSize = 32 * 2 ** 20

export function previewOf ({ name, kind, size }: DirectoryEntry): PreviewKind | undefined {
  const preview = kind === 'file' || kind === 'raw' ? previewKindOf(name) : undefined
  return preview === 'image' && size > maxPreviewSize ? undefined : preview
}

function media (entry: DirectoryEntry, url: string): string {
  const [src, name] = [escapeHtml(url), escapeHtml(entry.name)]
  const kind = previewOf(entry)
  if (kind === 'image') return `<a href="${src}"><img src="${src}" alt="${name}"></a>`
  if (kind === 'video') return `<video controls preload="metadata" src="${src}" aria-label="${name}"></video>`
  return `<p>There is no preview. ${link(url, 'Open it')}</p>`
}

export function previewPage (
  folder: { readonly name: string, readonly segments: readonly string[] },
  entry: DirectoryEntry,
  { previous, next, offset, total, listedAfter }: PreviewPlace
): string {
  const url = urlPath([...folder.segments, entry.name])
  const back = link(listedAfter === undefined ? './' : queryOf('after', listedAfter), `Back to ${folder.name}`)
  const download = link(`${url}?download=true`, 'Download')
  const size = entry.kind === 'directory' ? '' : ` · ${formatBytes(entry.size)}`
  const steps = stepLinks('Images and videos', `${formatCount(offset + 1)} of ${formatCount(total)}${size}`, {
    previous: previous && queryOf('view', previous),
    next: next && queryOf('view', next)
  })
  return page(
    entry.name,
    `<div class="viewer"><header><div><p class="trail">${back}</p><h1 dir="auto">${escapeHtml(entry.name)}</h1></div>
${entry.kind === 'directory' ? '' : `<p class="actions">${download}</p>`}</header>
<div class="media">${media(entry, url)}</div>
${steps}</div>`
  )
}
