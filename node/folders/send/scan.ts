/** What a sync has seen of a folder when it began. It sends and changes only the entries that are still in that state. */
import { hash } from 'node:crypto'
import type { BigIntStats } from 'node:fs'
import { join } from 'node:path'
import { fileError, type Found } from '../disk/files.ts'
import { statsOf } from '../disk/inspect.ts'
import { stateIn, stateOf } from '../record/file-cache.ts'

export const beingWritten = 'it is being written'

export class Scan {
  readonly #root: string
  /** The state of each entry. That of a folder is empty. */
  readonly #states = new Map<string, string>()
  /** The entries that wait for the next run, with the reasons. */
  readonly waiting: Map<string, string>
  /** The times of the files and links that have changed too recently for the cache. */
  readonly recent = new Map<string, { readonly mtime: number, readonly ctime: number }>()
  #isComplete = false

  constructor (root: string, waiting: ReadonlyMap<string, string>) {
    this.#root = root
    this.waiting = new Map(waiting)
  }

  /** Records an entry of the first walk. `stamp` is its result of `stampOf`. */
  add ({ relative, kind }: Found, stats: BigIntStats | undefined, stamp: string | undefined): void {
    this.#states.set(relative, stamp ?? stateOf(stats) ?? '')
    if (kind === 'directory' || stamp !== undefined) return
    this.recent.set(relative, { mtime: Number(stats?.mtimeMs), ctime: Number(stats?.ctimeMs) })
  }

  /** Ends the first walk. Later walks do not see the entries that have been created since. */
  complete (): void {
    this.#isComplete = true
  }

  includes (relative: string): boolean {
    return !this.#isComplete || this.#states.has(relative)
  }

  /** Returns a hash of all states, or undefined if a change might leave them the same. */
  digest (): string | undefined {
    if (this.recent.size + this.waiting.size > 0) return undefined
    return hash('sha256', Array.from(this.#states, ([path, state]) => `${path}\0${state}\0`).join(''), 'base64url')
  }

  isUnchanged (relative: string, stats = statsOf(join(this.#root, relative))): boolean {
    return stats !== undefined && stateOf(stats) === stateIn(this.#states.get(relative) ?? '')
  }

  /** Throws FileError if a file has changed, so that a half-written one is never sent. */
  require (relative: string): void {
    if (!this.isUnchanged(relative)) throw fileError('read', join(this.#root, relative), new Error(beingWritten))
  }
}
