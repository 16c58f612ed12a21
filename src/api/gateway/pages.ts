/** The HTML pages that the gateway generates: directory listings, previews of blocks, and the page of an invalid link. */
import * as dagJson from '@ipld/dag-json'
import { escapeHtml } from '../../base/encoding/html.ts'
import type { ContentNode } from '../../content/ipfs/dag/content-reader.ts'
import type { Block } from '../../model/blocks/connector.ts'
import type { Mount } from './mount.ts'
import { decodeIpld, urlPath } from './target.ts'

/** Part of the ETag of generated pages. Raise it when their HTML changes. */
export const pagesVersion = 3

const encoder = new TextEncoder()
const link = (href: string, text: string): string => `<a href="${escapeHtml(href)}">${escapeHtml(text)}</a>`

const style = `:root{color-scheme:light dark}
body{font:16px/1.5 system-ui,sans-serif;max-width:56rem;margin:2rem auto;padding:0 1rem;overflow-wrap:anywhere}
h1{font-size:1.25rem}a{text-decoration:none}a:hover{text-decoration:underline}pre{white-space:pre-wrap}
table{width:100%;border-collapse:collapse}td{padding:0;border-top:1px solid #8884}td a{display:block;padding:.625rem 0}
td+td{padding-left:1rem;text-align:right;white-space:nowrap}`

const opening = (
  title: string
): string => `<!doctype html>\n<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>${escapeHtml(title)}</title><style>${style}</style>\n`

function sizeText (size: bigint): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB']
  const power = Math.min(units.length - 1, Math.floor((size.toString().length - 1) / 3))
  return `${(Number(size) / 1000 ** power).toFixed(power === 0 ? 0 : 1)} ${units[power] ?? ''}`
}

/** Yields the HTML listing of a directory. `segments` is the directory's URL path, split into segments. */
export async function* directoryPage (
  directory: Extract<ContentNode, { readonly kind: 'directory' }>,
  segments: readonly string[],
  { prefixLength: rootLength, title }: Pick<Mount, 'prefixLength' | 'title'>
): AsyncGenerator<Uint8Array> {
  const names = title === undefined ? segments : segments.with(rootLength - 1, title)
  const trail = names.map((name, at) => at + 1 < rootLength ? name : link(urlPath(segments.slice(0, at + 1)), name))
  const pathOf = (parts: readonly string[]): string =>
    title === undefined ? `/${parts.join('/')}` : parts.slice(rootLength - 1).join(' / ')
  const row = (path: readonly string[], name: string, size: string): string =>
    `<tr><td>${link(urlPath([...segments, ...path]), name)}<td>${size}\n`
  yield encoder.encode(
    `${opening(pathOf(names))}<h1>${title === undefined ? 'Index of ' : ''}${pathOf(trail)}</h1>
<p>${link('?format=tar', 'Download as a TAR archive')}</p><table>\n${
  segments.length > rootLength ? row(['..'], '..', '') : ''
}`
  )
  for await (const { name, kind, size } of directory.entries()) {
    yield encoder.encode(kind === 'directory' ? row([name, ''], name, 'folder') : row([name], name, sizeText(size)))
  }
  yield encoder.encode('</table></html>\n')
}

/** Returns a page that shows a dag-cbor or dag-json block as JSON. */
export const blockPage = (
  block: Block
): string => `${opening(block.cid.toString())}<h1>${block.cid.toString()}</h1><p>${
  link('?format=raw', 'Download the block')
}</p>
<pre>${escapeHtml(dagJson.stringify(decodeIpld(block)))}</pre></html>\n`

/** The same page for unknown, expired and revoked links, so that it reveals nothing about a token. */
export const invalidLinkPage = `${opening('This link does not work')}<h1>This link does not work</h1>
<p>It may have expired or been revoked, or a part of it may be missing.</p>
<p>Ask the person who sent it for a new link.</p></html>\n`
