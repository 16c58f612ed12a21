/** The limits for the folders of an upload token. A server enforces them, and the commands check them before sending. */
import { formatCount } from '../../base/encoding/counts.ts'
import { CodedError } from '../../base/error-codes.ts'
import type { AddEntry } from '../../content/adder/adder.ts'
import type { FolderEdit } from '../../content/adder/folder-edit.ts'
import type { Linked } from '../../content/adder/linked.ts'
import { looksHidden, paddedBytes, tagBytes } from '../../content/encryption/hidden-names.ts'
import { parentsOf } from '../../content/ipfs/dag/path-below.ts'
import type { PathMove } from '../../content/versions/names.ts'
import { defaultMaxEntries, type Limits } from './account-limits.ts'
import type { Meter } from './upload-quota.ts'

const [maxLevels, maxPathLength] = [16, 1024]

const beyondLimit = (message: string): Error => new CodedError(`forbidden: ${message}`, { errorCode: 'forbidden' })

/** An encrypted segment counts as the shortest text that it can stand for. */
const lengthOf = (segment: string): number =>
  looksHidden(segment) ? Math.floor(segment.length * 5 / 8) - tagBytes - paddedBytes + 1 : segment.length

/** Throws if a path is too long or too deep. */
export function checkPath (path: string): void {
  const segments = path.split('/')
  if (segments.length > maxLevels || segments.reduce((sum, each) => sum + 1 + lengthOf(each), -1) > maxPathLength) {
    throw beyondLimit(`a path can have at most ${formatCount(maxPathLength)} characters and ${maxLevels} levels`)
  }
}

export function checkEntries (count: number, { maxEntries }: Pick<Limits, 'maxEntries'>): void {
  if (count <= maxEntries) return
  throw beyondLimit(
    `a folder of this account can have at most ${
      formatCount(maxEntries)
    } files and folders. Split it, or ask the operator to raise the limit`
  )
}

/** Returns a function that checks a path, and counts it with its folders, which stay in memory until the request ends. */
function pathCounter (limits: Pick<Limits, 'maxEntries'>): (path: string) => void {
  const paths = new Set([''])
  return (path) => {
    checkPath(path)
    for (const each of [path, ...parentsOf(path)]) paths.add(each)
    checkEntries(paths.size - 1, limits)
  }
}

export async function* boundedEntries (entries: AsyncIterable<AddEntry>, limits: Limits): AsyncGenerator<AddEntry> {
  const count = pathCounter(limits)
  for await (const entry of entries) {
    count(entry.path)
    yield entry
  }
}

/** A lowered limit does not apply to moves, so that a customer can always tidy up. */
export function checkMoves (moves: readonly PathMove[], { maxEntries }: Limits): void {
  const count = pathCounter({ maxEntries: Math.max(maxEntries, defaultMaxEntries) })
  for (const { to } of moves) count(to)
}

/** Applies the limits of an account to the changes that `importFolder` makes. */
export class LimitedFolder {
  /** The number of files and folders in the result. It stays unknown if that of the base was, and nothing was added. */
  entries: number | undefined
  readonly #folder: FolderEdit
  readonly #meter: Meter

  constructor (folder: FolderEdit, meter: Meter, baseEntries: number | undefined) {
    this.#folder = folder
    this.#meter = meter
    this.entries = baseEntries
  }

  readonly predecessorOf: FolderEdit['predecessorOf'] = async (path) => await this.#folder.predecessorOf(path)
  readonly addFile: FolderEdit['addFile'] = async (path, file) => await this.#folder.addFile(path, file)
  readonly addFolder: FolderEdit['addFolder'] = async (path, data) => await this.#folder.addFolder(path, data)

  async onEntry ({ kind, path }: AddEntry): Promise<void> {
    if (this.#meter.isAdding()) return
    // An edit that removes a file also sends its folder, whose time has changed.
    if (kind !== 'directory' || (path !== '' && await this.#folder.entryAt(path) === undefined)) this.#meter.adds()
  }

  /** Applies the quota and the limit on entries to an edit that has turned out to add content. */
  adds (): void {
    this.#meter.adds()
    checkEntries(this.entries ?? 0, this.#meter.limits)
  }

  /** Checks the paths before the folders are built, because moves can nest them very deeply. */
  async finish (...args: Parameters<FolderEdit['finish']>): Promise<Linked> {
    const isAdding = this.#meter.isAdding()
    const before = this.entries ?? (isAdding ? await this.#folder.countBase() : undefined)
    const growth = await this.#folder.growth(checkPath)
    this.entries = before === undefined ? undefined : before + growth
    if (isAdding && growth > 0) checkEntries(this.entries ?? 0, this.#meter.limits)
    return await this.#folder.finish(...args)
  }
}
