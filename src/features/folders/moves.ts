/** Recognizes the files of a folder that were moved or renamed. */

/** A file, and the CIDs and digests that identify its bytes. */
export type KeyedFile = readonly [path: string, keys: ReadonlyArray<string | undefined>]

/** Yields a path, then the path without its first segment, and so on, down to the empty path. */
function* suffixesOf (path: string): Generator<string> {
  const segments = path.split('/')
  for (let start = 0; start <= segments.length; start++) yield segments.slice(start).join('/')
}

const lookupsOf = ([path, keys]: KeyedFile): readonly string[] =>
  [...suffixesOf(path)].flatMap((suffix) => keys.flatMap((key) => key === undefined ? [] : `${key}/${suffix}`))

/**
 * Returns the old path of each added file that has the bytes of a missing one, by its new path. Among equal files, it
 * chooses the one whose path has the longest end in common.
 */
export function findMoves (missing: readonly KeyedFile[], added: readonly KeyedFile[]): ReadonlyMap<string, string> {
  const origins = new Map(
    added.length === 0 ? [] : missing.flatMap((file) => lookupsOf(file).map((key) => [key, file[0]] as const))
  )
  return new Map(added.flatMap((file) => {
    const from = origins.size === 0 ? undefined : origins.get(lookupsOf(file).find((key) => origins.has(key)) ?? '')
    return from === undefined ? [] : [[file[0], from] as const]
  }))
}

/** Returns the part of `from` that a move has changed, if that is a folder above the file. */
export function movedFolder (from: string, to: string): string | undefined {
  const [old, now] = [from.split('/'), to.split('/')]
  if (old.pop() !== now.pop()) return undefined
  while (old.length > 1 && old.at(-1) === now.pop()) old.pop()
  return old.length === 0 ? undefined : old.join('/')
}
