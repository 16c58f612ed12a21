/**
 * Reads the denylists in the configuration folder. It looks for changes when the lists are used, which needs no timer,
 * and also notices a change behind a symbolic link.
 */
import { createReadStream } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { ApiError } from '../../../src/api/errors.ts'
import { within } from '../../../src/base/async/signals.ts'
import { type Clock, errorText, type Logger, monotonicTime, type Startable } from '../../../src/base/component.ts'
import { plural } from '../../../src/base/encoding/counts.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import type { Denylist } from '../../../src/features/sharing/denylists/denylist.ts'
import { readDenylist } from '../../../src/features/sharing/denylists/read-denylist.ts'

/** How often the folder is checked, and how long a request waits for a changed list, in ms. */
const [checkInterval, patience] = [1000, 100]

interface Loaded {
  /** Differs after each change of the file. */
  readonly stamp: string
  /** The last rules that could be read. */
  readonly list: Denylist | undefined
  readonly problem: string | undefined
}

export interface DenylistFolderComponents {
  readonly clock: Clock
  readonly log: Logger
}

export class DenylistFolder implements Startable {
  readonly #stopped = new AbortController()
  readonly #path: string
  readonly #components: DenylistFolderComponents
  #files = new Map<string, Loaded>()
  /** Undefined until each list has been read once. */
  #lists: readonly Denylist[] | undefined
  #checkedAt = -Infinity
  #checking: Promise<void> | undefined

  constructor (path: string, components: DenylistFolderComponents) {
    this.#path = path
    this.#components = components
  }

  async start (): Promise<void> {}

  async stop (): Promise<void> {
    this.#stopped.abort(new Error('the server has stopped'))
    await this.#checking
  }

  /** Returns the lists in their order. While a long one is read again, its earlier rules apply. */
  readonly lists = async (): Promise<readonly Denylist[]> => {
    const { clock } = this.#components
    if (this.#checking === undefined && monotonicTime(clock) - this.#checkedAt >= checkInterval) {
      const checking = this.#checking = this.#check().finally(() => {
        ;[this.#checking, this.#checkedAt] = [undefined, monotonicTime(clock)]
      })
      await within(clock, patience, {}, async () => await checking).catch(() => {})
    }
    if (this.#lists === undefined) await this.#checking
    if (this.#lists === undefined) {
      throw new ApiError(503, 'a denylist of this server cannot be read, so it serves nothing')
    }
    return this.#lists
  }

  /** Returns the text of an alert if a list has a fault. */
  async problem (): Promise<string | undefined> {
    await this.lists().catch(() => {})
    return this.#files.values().find(({ problem }) => problem !== undefined)?.problem
  }

  /** Never rejects. */
  async #check (): Promise<void> {
    const files = new Map<string, Loaded>()
    const names = await readdir(this.#path).then(
      (all) => all.filter((name) => name.endsWith('.deny') && !name.startsWith('.')).sort(),
      // Any other failure is reported as that of a list with an empty name, and the known lists stay.
      (error: NodeJS.ErrnoException) => error.code === 'ENOENT' ? [] : [...new Set(['', ...this.#files.keys()])]
    )
    for (const name of names) files.set(name, await this.#read(name, this.#files.get(name)))
    this.#files = files
    const [lists, known] = [Array.from(files.values(), ({ list }) => list), this.#lists]
    if (lists.length === known?.length && lists.every((list, at) => list === known[at])) return
    this.#lists = lists.every((list) => list !== undefined) ? lists : undefined
  }

  async #read (name: string, known: Loaded | undefined): Promise<Loaded> {
    const [{ log }, { signal }, path] = [this.#components, this.#stopped, join(this.#path, name)]
    const stamp = await stat(path).then(({ ino, size, ctimeMs }) => `${ino} ${size} ${ctimeMs}`, errorText)
    if (stamp === known?.stamp) return known
    let [list, problem] = [known?.list, undefined as string | undefined]
    try {
      const read = await readDenylist(createReadStream(path, { signal }))
      list = read.list
      log.info(`read ${plural(list.size, 'rule')} from ${path}`)
      if (read.skipped > 0) problem = `has ${plural(read.skipped, 'invalid line')}, such as ${read.firstFault}`
    } catch (error) {
      const effect = list === undefined ? 'Nothing is served to the public' : 'Its earlier rules apply'
      problem = `cannot be read: ${errorText(error)}. ${effect} until then`
    }
    problem &&= printable(`Correct or delete the denylist ${path}, which ${problem}`)
    if (problem !== undefined && !signal.aborted) log.error(problem)
    return { stamp, list, problem }
  }
}
