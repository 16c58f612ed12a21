/** Joins two relative paths, of which either may be empty. The empty path stands for the top folder. */
export const pathBelow = (folder: string, path: string): string =>
  folder === '' || path === '' ? folder + path : `${folder}/${path}`

/** Returns the folder and the name of a normalized path. */
export function splitPath (path: string): readonly [folder: string, name: string] {
  const slash = path.lastIndexOf('/')
  return [path.slice(0, Math.max(0, slash)), path.slice(slash + 1)]
}

export const parentOf = (path: string): string => splitPath(path)[0]

/** Yields the folders above a normalized path, from the nearest to the top folder, whose path is empty. */
export function* parentsOf (path: string): Generator<string> {
  for (let parent = path; parent !== '';) yield parent = parentOf(parent)
}

/** Returns true if `path` is `folder`, or is inside it. */
export const isWithin = (path: string, folder: string): boolean =>
  folder === '' || path === folder || path.startsWith(`${folder}/`)
