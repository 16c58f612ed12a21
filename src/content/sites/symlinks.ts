/** Follows the symbolic links of a website. Used by the gateway, and by `publish` for its warnings. */

/** An entry of a site. `link` is the target if it is a symbolic link. */
export interface SiteEntry<T> {
  readonly node: T
  readonly link?: string | undefined
}

/** The maximum number of path segments in all symbolic links followed for one path. This also ends link loops. */
const maxSteps = 128

/**
 * Resolves all symbolic links in `path`. Returns undefined if the path does not exist or leads outside the site.
 * `lookUp` returns the entry with a given name in a folder.
 */
export async function followLinks<T> (
  root: T,
  path: readonly string[],
  lookUp: (folder: T, name: string) => Promise<SiteEntry<T> | undefined> | SiteEntry<T> | undefined
): Promise<readonly string[] | undefined> {
  // `..` is allowed only in the target of a link, and not in the requested path.
  if (path.includes('..')) return undefined
  const [pending, found] = [path.toReversed(), [] as Array<{ readonly name: string, readonly node: T }>]
  for (let name = pending.pop(), steps = 0; name !== undefined; name = pending.pop()) {
    if (name === '..') {
      if (found.pop() === undefined) return undefined
      continue
    }
    const entry = await lookUp(found.at(-1)?.node ?? root, name)
    if (entry === undefined || entry.link?.startsWith('/') === true) return undefined
    if (entry.link === undefined) found.push({ name, node: entry.node })
    else {
      const target = entry.link.split('/', maxSteps + 1)
      if ((steps += target.length) > maxSteps) return undefined
      pending.push(...target.filter((each) => each !== '' && each !== '.').reverse())
    }
  }
  return found.map(({ name }) => name)
}
