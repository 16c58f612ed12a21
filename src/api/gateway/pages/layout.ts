/** The frame and the styles that all generated pages of the gateway share. The pages have no scripts. */
import { escapeHtml } from '../../../base/encoding/html.ts'

/** Part of the ETag of generated pages. Raise it when their HTML changes. */
export const pagesVersion = 7

export const htmlType = 'text/html; charset=utf-8'

/** Returns a CSS image of an icon with this SVG path. */
const icon = (path: string): string =>
  `url("data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 24 24' fill='none' stroke='%23868d9a' stroke-width='1.8' stroke-linejoin='round'%3E%3Cpath d='${path}'/%3E%3C/svg%3E")`

// The colors are those of the dashboard.
const style = `
:root { color-scheme: light dark; --page: #f6f7f9; --card: #fff; --line: #e1e4ea; --text: #171a21; --muted: #5a6270; --link: #2a5bd7 }
@media (prefers-color-scheme: dark) {
  :root { --page: #101216; --card: #181b21; --line: #2a2f38; --text: #e9ebef; --muted: #9ca4b2; --link: #8fb2ff }
}
* { box-sizing: border-box }
body { margin: 0; background: var(--page); color: var(--text); font: 1rem/1.5 system-ui, sans-serif; overflow-wrap: anywhere }
main { max-width: 68rem; margin: 0 auto; padding: clamp(1rem, 4vw, 2.5rem) 1rem }
h1 { margin: 0; font-size: 1.625rem; line-height: 1.25 }
p { margin: .25rem 0 }
a { color: var(--link) }
ul { margin: 1rem 0; padding: 0; list-style: none }
pre { white-space: pre-wrap }
.muted, .trail, small { color: var(--muted); font-size: .875rem }
.trail { margin-bottom: .5rem }
header { display: flex; flex-wrap: wrap; align-items: center; justify-content: space-between; gap: .75rem 1.5rem }
.actions { display: flex; align-items: center; gap: .5rem }
.actions a, .pages a { padding: .625rem 1rem; border: 1px solid var(--line); border-radius: .5rem; background: var(--card); color: inherit; text-decoration: none; white-space: nowrap }
.actions a:first-child { border-color: #2a5bd7; background: #2a5bd7; color: #fff; font-weight: 600 }
.files, .previews li, .notice { border: 1px solid var(--line); border-radius: .75rem; background: var(--card) }
.files li { display: flex; align-items: center; gap: .75rem; padding: 0 1rem 0 3rem; background: ${
  icon('M6 3h8l5 5v13H6zM14 3v5h5')
} 1rem center/1.25rem no-repeat }
.files .folder { background-image: ${icon('M3 5h6l2 3h10v11H3z')} }
.files li + li { border-top: 1px solid var(--line) }
.files a { flex: 1; padding: .75rem 0 }
.files small { white-space: nowrap }
.files a, .previews a { color: inherit; text-decoration: none }
.files a:hover, .previews a:hover { text-decoration: underline }
.previews { display: grid; grid-template-columns: repeat(auto-fill, minmax(clamp(8.5rem, 18vw, 11.5rem), 1fr)); gap: .75rem }
.previews li { overflow: hidden }
.previews a { display: block; outline-offset: -2px }
.previews img, .previews video { display: block; width: 100%; aspect-ratio: 1; object-fit: cover; background: var(--line) }
.previews video { object-fit: contain; background: #000 }
.previews span { display: block; padding: .5rem .625rem 0; overflow: hidden; font-size: .875rem; text-overflow: ellipsis; white-space: nowrap }
.previews small { display: block; padding: 0 .625rem .5rem; font-size: .75rem }
.pages { display: grid; grid-template-columns: 1fr auto 1fr; align-items: center; gap: .5rem; margin: 1rem 0 }
.pages [rel=prev] { justify-self: start }
.pages p { grid-column: 2; text-align: center }
.pages [rel=next] { justify-self: end }
.viewer { display: grid; grid-template: auto minmax(12rem, 1fr) auto / minmax(0, 1fr); gap: .75rem; min-height: calc(100dvh - 2rem) }
main:has(.viewer) { padding-block: 1rem }
.viewer header { flex-wrap: nowrap; column-gap: .75rem }
.viewer header div { min-width: 0 }
.viewer h1 { font-size: 1.125rem }
.viewer h1, .viewer .trail { overflow: hidden; text-overflow: ellipsis; white-space: nowrap }
.viewer .trail, .viewer .pages { margin: 0 }
.media { position: relative; display: grid; place-items: center }
.media > a, .media img, .media video { position: absolute; inset: 0; width: 100%; height: 100%; object-fit: scale-down }
.notice { max-width: 34rem; margin: 12vh auto 0; padding: 2rem 1.5rem }
.notice p { margin: .75rem 0 0 }
`

export const link = (href: string, text: string): string => `<a href="${escapeHtml(href)}">${escapeHtml(text)}</a>`

/** Returns the links to the previous and the next page, if they exist, with `position` between them. */
export function stepLinks (
  label: string,
  position: string,
  { previous, next }: Readonly<Record<'previous' | 'next', string | undefined>>
): string {
  const step = (rel: string, href: string | undefined, text: string): string =>
    href === undefined ? '' : `<a rel="${rel}" href="${escapeHtml(href)}">${text}</a>`
  return `<nav class="pages" aria-label="${label}">${step('prev', previous, 'Previous')}
<p class="muted">${position}</p>
${step('next', next, 'Next')}</nav>`
}

/** Returns a complete page. `content` is HTML. */
export const page = (title: string, content: string): string => `<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>${escapeHtml(title)}</title><style>${style}</style>
<main>${content}</main></html>
`
