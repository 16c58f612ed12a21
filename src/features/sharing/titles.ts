/** The names under which shared content is shown and downloaded. */
import type { NameVersion } from '../../content/versions/names.ts'
import { versionPrefix } from '../../content/versions/syntax.ts'

/** Content that can be shared: a whole pin or, if `path` is set, a file or folder in the pin. */
export interface Shareable {
  readonly cid: string
  readonly name: string
  readonly path?: string | undefined
}

/** Returns the published name if the pin is a version of a name, and undefined otherwise. */
export const publishedName = ({ name }: Shareable): string | undefined =>
  name.startsWith(versionPrefix) ? name.slice(versionPrefix.length) : undefined

/** Returns the `Shareable` for the content of a version, or for a path in that content. */
export const shareableOf = ({ cid, name }: NameVersion, path: readonly string[] = []): Shareable => ({
  cid,
  name: versionPrefix + name,
  path: ['content', ...path].join('/')
})

/** Returns a key that identifies the file that a pin belongs to. All versions of a published name have the same key. */
export const fileKey = (pin: Shareable): string => publishedName(pin) === undefined ? pin.cid : pin.name

/** Returns the path as the user knows it, without the folder that holds the content of a version. */
export const innerPath = ({ path = '', ...pin }: Shareable): string =>
  publishedName(pin) === undefined ? path : path.replace(/^content(?:\/|$)/, '')

export const titleOf = (item: Shareable): string =>
  [(publishedName(item) ?? item.name) || item.cid, innerPath(item)].filter((part) => part !== '').join('/')

export const missingFileText = (item: Shareable): string =>
  `${titleOf({ ...item, path: '' })} has no file ${innerPath(item)}`

/** Returns true if `inner` is `outer`, or is inside it. */
export const contains = (outer: Shareable, inner: Shareable): boolean =>
  fileKey(outer) === fileKey(inner)
  && (innerPath(outer) === '' || `${innerPath(inner)}/`.startsWith(`${innerPath(outer)}/`))

/**
 * Returns the URL query `?filename=…`, which sets the name and type of a download. Returns an empty string unless the
 * item's title looks like a file name.
 */
export function fileNameQuery (item: Shareable): string {
  const file = titleOf(item).replace(/^.*\//s, '').toWellFormed()
  return /\.[a-z][a-z\d]{1,4}$/i.test(file) ? `?filename=${encodeURIComponent(file)}` : ''
}
