/** Hash routes: `#/pins/<cid>` is `['pins', '<cid>']`. */
import { useEffect, useState } from 'preact/hooks'

export interface Route {
  readonly parts: readonly string[]
}

const decoded = (part: string): string => {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

/** Parses a URL fragment into a route. */
export function parseRoute (hash: string): Route {
  const [path = ''] = hash.replace(/^#\/?/, '').split('?', 1)
  const parts = path.split('/').filter((part) => part !== '').map(decoded)
  return { parts: parts.length === 0 ? ['pins'] : parts }
}

/** Returns the URL fragment for a view. */
export const hrefOf = (...parts: readonly string[]): string => `#/${parts.map(encodeURIComponent).join('/')}`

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
    return () => {
      removeEventListener('hashchange', onChange)
    }
  }, [])
  return route
}
