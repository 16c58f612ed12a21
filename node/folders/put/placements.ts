/** Decides where `name put` stores each local entry. Whatever the name already has at its path keeps its CID. */
import type { CID } from 'multiformats/cid'
import type { UploadEntry } from '../../../src/api/multipart/writer.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { pathBelow, splitPath } from '../../../src/content/ipfs/dag/path-below.ts'
import { type CopyLabel, placeCopy } from '../../../src/content/versions/merge/copy-name.ts'
import type { ClientContext } from '../../client/context.ts'
import { type StoredPaths } from '../../client/stored-paths.ts'
import { UsageError } from '../../system/usage-error.ts'
import { type Found, statOf, type Totals } from '../disk/files.ts'
import { isSameFile } from '../disk/same-file.ts'
import type { LocalContent } from '../send/content.ts'
import { isIncomparable, isStored, type PutCipher } from './cipher.ts'

export interface PutSource {
  readonly content: LocalContent
  readonly totals: Totals
  /** The path of the content inside the name. */
  readonly top: string
}

/** The place of one local file, link or folder in the new version. */
export interface Placement {
  readonly found: Found
  readonly content: LocalContent
  readonly path: string
  /**
   * - `present`: the name has the same bytes at `path`, or a folder for a folder.
   * - `blocked`: a file meets a folder, or a folder meets a file. A server refuses that.
   */
  readonly effect: 'added' | 'replaced' | 'present' | 'blocked'
  /** The CID that `path` has before the change. */
  readonly before?: CID | undefined
  /** Set if `path` is a copy name. It is the path that other content has taken. */
  readonly insteadOf?: string
  /** True if the file that is in the way is encrypted, so that it may have the same content. */
  readonly isUncompared: boolean
}

const areEqual = async (one: Found, other: Found): Promise<boolean> =>
  one.kind === other.kind && (one.kind === 'directory' || await isSameFile(one.path, other.path))

/**
 * Returns the placements of all entries, each folder before its entries. With `keepBoth`, an entry whose path is taken
 * gets a copy name, unless an earlier copy has its bytes. `stored` is undefined for a new name.
 */
export async function placeEntries (
  { signal, progress }: ClientContext,
  sources: readonly PutSource[],
  stored: StoredPaths | undefined,
  keepBoth: CopyLabel | undefined,
  cipher: PutCipher
): Promise<readonly Placement[]> {
  const placements: Placement[] = []
  const taken = new Map<string, Found>()
  const bar = progress?.(sources.reduce((sum, { totals }) => sum + totals.bytes, 0), 'reading')
  let compared = 0
  const onBytes = (bytes: number): void => bar?.update(compared += bytes)

  /** `repeated` and `contested` mean that an earlier entry has taken the path, with the same or with other content. */
  async function effectAt (found: Found, path: string): Promise<Placement['effect'] | 'repeated' | 'contested'> {
    const other = taken.get(path)
    if (other !== undefined && !await areEqual(found, other)) return 'contested'
    if (other !== undefined && found.kind !== 'directory') return 'repeated'
    const node = await stored?.nodeAt(path)
    if (stored === undefined || node === undefined) return 'added'
    if (found.kind === 'directory') return await stored.folderAt(path) === undefined ? 'blocked' : 'present'
    if (await isStored(cipher, found, node, { signal, onBytes })) return 'present'
    return await stored.folderAt(path) === undefined ? 'replaced' : 'blocked'
  }

  /** Returns undefined if another source has already put the same file there. */
  async function place (
    found: Found,
    wanted: string
  ): Promise<Pick<Placement, 'path' | 'effect' | 'insteadOf'> | undefined> {
    const effect = await effectAt(found, wanted)
    if (effect === 'repeated') return undefined
    if (keepBoth === undefined || effect === 'added' || effect === 'present' || wanted === '') {
      if (effect !== 'contested') return { path: wanted, effect }
      const [one, other, path] = [taken.get(wanted)?.path, found.path, wanted].map((each) => JSON.stringify(each))
      throw new UsageError(`${one} and ${other} differ, but would both be stored as ${path}. Use --keep-both`)
    }
    const [folder, name] = splitPath(wanted)
    const { copy, isPresent } = await placeCopy(name, keepBoth, await stored?.copiesOf(wanted) ?? [], async (each) => {
      const there = await effectAt(found, pathBelow(folder, each))
      return there === 'added' ? 'none' : there === 'present' || there === 'repeated' ? 'same' : 'other'
    })
    const path = pathBelow(folder, copy)
    if (isPresent && found.kind !== 'directory' && taken.has(path)) return undefined
    return { path, effect: isPresent ? 'present' : 'added', insteadOf: wanted }
  }

  try {
    for (const { content, top } of sources) {
      const all = await toArray(content.paths())
      const relatives = new Set(all.map(({ relative }) => relative))
      const folders = new Map<string, string>()
      const pathOf = async (relative: string): Promise<string> => {
        const [parent, name] = splitPath(relative)
        const exact = pathBelow(folders.get(parent) ?? top, name)
        const spelled = await stored?.pathIn(folders.get(parent) ?? top, name) ?? exact
        // On Linux, the source may have the name in both Unicode forms. Each then keeps its own.
        return relatives.has(pathBelow(parent, splitPath(spelled)[1])) ? exact : spelled
      }
      for (const found of all) {
        const placed = await place(found, found.relative === '' ? top : await pathOf(found.relative))
        if (placed === undefined) continue
        const wanted = placed.insteadOf ?? placed.path
        const isUncompared = isIncomparable(cipher, found) && await stored?.cidAt(wanted) !== undefined
        placements.push({ ...placed, found, content, before: await stored?.cidAt(placed.path), isUncompared })
        taken.set(placed.path, found)
        if (found.kind === 'directory') folders.set(found.relative, placed.path)
      }
    }
  } finally {
    bar?.clear()
  }
  return placements
}

export const totalsOf = (placements: readonly Placement[]): Totals => ({
  files: placements.filter(({ found }) => found.kind !== 'directory').length,
  bytes: placements.reduce((sum, { found }) => sum + (found.kind === 'file' ? statOf(found.path).size : 0), 0)
})

/**
 * Yields the entries of these placements, with their paths inside the name. Leave out a folder that is present, because
 * its entry would clear its mode and its modification time.
 */
export async function* placedEntries (placements: readonly Placement[]): AsyncGenerator<UploadEntry> {
  for (const [content, own] of Map.groupBy(placements, (each) => each.content)) {
    const paths = new Map(own.map(({ found, path }) => [found.relative, path]))
    const top = paths.get('')
    // The content has no entry for its top folder unless attributes are stored, but an empty folder needs one.
    if (content.kind === 'folder' && top !== undefined) yield { kind: 'directory', path: top }
    for await (const entry of content.entries({ skips: ({ relative }) => !paths.has(relative) })) {
      const path = paths.get(entry.path)
      if (path !== undefined) yield { ...entry, path }
    }
  }
}
