/** Checks the files of all snapshots, and distinguishes files that the backup has lost from files it never copied. */
import { hash } from 'node:crypto'
import type { ArchiveCheck, Loss } from '../../../src/features/backup/archive-check.ts'
import type { BackupFile } from '../../../src/features/backup/archive.ts'
import { ifLost } from './car-archive.ts'
import { type FileList, fileOf, isIntact, linesOf } from './file-lists.ts'
import { readUncopied } from './uncopied.ts'

export interface IncompleteFile extends BackupFile {
  readonly loss: Loss
  /** The lists that have the file, newest first. */
  readonly lists: FileList[]
  /** True if a backup run has copied the file completely, or if that is unknown. */
  wasCopied: boolean
}

export interface ListFindings {
  readonly incomplete: readonly IncompleteFile[]
  /** The lists that do not match their checksums. `copy` is an intact list with the same files. */
  readonly damaged: ReadonlyArray<{ readonly list: FileList, readonly copy: FileList | undefined }>
}

/** Returns a key that is equal for files that need the same blocks, even if their names or options differ. */
const contentKey = ({ pin, parts }: BackupFile): string =>
  [pin, ...parts].map(({ cid, maxDepth }) => `${cid.toString()}/${maxDepth}`).join()

/** Yields the lines of a list up to the first that the disk cannot read. */
async function* readableLines (list: FileList): AsyncGenerator<string> {
  try {
    yield* linesOf(list)
  } catch (error) {
    ifLost(error)
  }
}

export async function checkLists (
  lists: readonly FileList[],
  check: ArchiveCheck,
  onProgress?: () => void
): Promise<ListFindings> {
  const intact = new Set<FileList>()
  for (const list of lists) {
    if (await isIntact(list).catch(ifLost) === true) intact.add(list)
    onProgress?.()
  }
  const damaged = lists.filter((list) => !intact.has(list))
    .map((list) => ({ list, copy: [...intact].find(({ checksum }) => checksum === list.checksum) }))

  const incomplete = new Map<string, IncompleteFile>()
  async function checkFile (file: BackupFile | undefined): Promise<IncompleteFile | undefined> {
    const loss = file && await check.lossOf(file)
    if (file === undefined || loss === undefined) return undefined
    return incomplete.getOrInsert(contentKey(file), { ...file, loss, lists: [], wasCopied: false })
  }
  /**
   * Caches the check result for each line, by the line's hash. Most lines repeat in every list, and decoding is slow.
   */
  const known = new Map<string, IncompleteFile | undefined>()
  for (const list of lists.toReversed()) {
    // Skip a damaged list if it has an intact copy, because a damaged line could name content that never existed.
    if (damaged.some((each) => each.list === list && each.copy !== undefined)) continue
    const isUncopied = await readUncopied(list).catch(ifLost) ?? (() => false)
    for await (const line of readableLines(list)) {
      onProgress?.()
      const key = hash('sha256', line, 'base64')
      if (!known.has(key)) known.set(key, await checkFile(fileOf(line)))
      const found = known.get(key)
      if (found === undefined) continue
      found.lists.push(list)
      found.wasCopied ||= !isUncopied(found.pin.cid.toString())
    }
  }
  return { incomplete: [...incomplete.values()], damaged }
}
