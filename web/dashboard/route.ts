/** Hash routes: `#/pins/<cid>?path=a` has the parts `['pins', '<cid>']` and the query `{ path: 'a' }`. */
import { useEffect, useState } from 'preact/hooks'

export interface Route {
  readonly parts: readonly string[]
  readonly query: Query
}

/** Query parameters. Empty and undefined values are omitted from URLs. */
export type Query = Readonly<Record<string, string | undefined>>

const decoded = (part: string): string => {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

/** Parses a URL fragment into a route. */
export function parseRoute (hash: string): Route {
  const [path = '', ...search] = hash.replace(/^#\/?/, '').split('?')
  const parts = path.split('/').filter((part) => part !== '').map(decoded)
  return {
    parts: parts.length === 0 ? ['overview'] : parts,
    query: Object.fromEntries(new URLSearchParams(search.join('?')))
  }
}

/** Returns the URL fragment for a view. */
export const hrefOf = (...parts: readonly string[]): string => `#/${parts.map(encodeURIComponent).join('/')}`

/** Returns the URL fragment for a view with query parameters. */
export function hrefWith (parts: readonly string[], query: Query): string {
  const search = new URLSearchParams()
  for (const [name, value = ''] of Object.entries(query)) if (value !== '') search.set(name, value)
  return search.size === 0 ? hrefOf(...parts) : `${hrefOf(...parts)}?${search.toString()}`
}

/**
 * Changes the given query parameters of the current view, and keeps the others. With `replace`, Back skips the change,
 * which suits text that is being typed.
 */
export function setQuery (changes: Query, { replace = false }: { readonly replace?: boolean } = {}): void {
  const { parts, query } = parseRoute(location.hash)
  const href = hrefWith(parts, { ...query, ...changes })
  if (replace) redirect(href)
  else location.hash = href
}

/** Replaces the current history entry with the URL fragment `href`. */
export function redirect (href: string): void {
  history.replaceState(null, '', href)
  dispatchEvent(new HashChangeEvent('hashchange'))
}

/** Navigates to a view, as clicking a link would. */
export const navigate = (...parts: readonly string[]): void => {
  location.hash = hrefOf(...parts)
}

/** Returns the current route and re-renders when it changes. */
export function useRoute (): Route {
  const [route, setRoute] = useState(() => parseRoute(location.hash))
  useEffect(() => {
    const onChange = (): void => {
      setRoute(parseRoute(location.hash))
    }
    addEventListener('hashchange', onChange)
    // The URL may have changed between rendering and this effect.
    onChange()
    return () => {
      removeEventListener('hashchange', onChange)
    }
  }, [])
  return route
}
