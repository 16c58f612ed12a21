/** Finds the paths of a base that are missing because the user has moved or renamed them. An update must not restore those. */
import { parentsOf } from '../../../src/content/ipfs/dag/path-below.ts'
import { findMoves, type KeyedFile, movedFolder } from '../../../src/features/folders/moves.ts'
import { isRecordFolder } from '../../../src/features/folders/record-folder.ts'
import { type Base } from '../../../src/features/folders/record.ts'
import { sizesOf } from '../../../src/features/folders/survey.ts'
import { walk } from '../disk/files.ts'
import { digestAt } from '../disk/same-file.ts'

export async function movedPaths (
  root: string,
  base: Base,
  missing: ReadonlySet<string>,
  signal: AbortSignal
): Promise<ReadonlySet<string>> {
  // Empty files are all equal, so one says nothing about a move.
  const gone = [...base].filter(([path, { digest = '0:' }]) => missing.has(path) && !digest.startsWith('0:'))
  if (gone.length === 0) return new Set()
  const [sizes, added] = [sizesOf(gone.map(([, entry]) => entry)), [] as KeyedFile[]]
  const includes = ({ relative }: { readonly relative: string }): boolean =>
    !isRecordFolder(relative.replace(/^.*\//s, ''))
  for await (const { path, relative, kind } of walk(root, { includes, skipUnreadable: true })) {
    // The update may replace a file that the base has, so such a file does not preserve the moved bytes.
    if (kind !== 'directory' && (!base.has(relative) || base.get(relative)?.isWithdrawn === true)) {
      added.push([relative, [await digestAt(path, { signal, sizes }).catch(() => void signal.throwIfAborted())]])
    }
  }
  const moves = findMoves(gone.map(([path, { digest }]) => [path, [digest]]), added)
  // A renamed folder takes everything in it along, also the files that the user has changed or deleted since.
  const folders = new Set(Array.from(moves, ([to, from]) => movedFolder(from, to))).intersection(missing)
  const files = new Set(moves.values())
  const parents = new Set([...files].flatMap((path) => [...parentsOf(path)]))
  return new Set(
    [...missing].filter((path) =>
      files.has(path) || parents.has(path) || parentsOf(path).some((each) => folders.has(each))
    )
  )
}
