/** Asks a server for the size and health of the loaded rows only, because its inventory lists the whole pinset. */
import { pauseFor } from '../../../src/base/async/signals.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import { systemClock } from '../../../src/base/component.ts'
import { maxCheckedFiles } from '../../../src/features/repair/inventory/report.ts'
import type { CheckedFile } from './account-rows.ts'
import type { Health } from './health.ts'

/** The times in ms after which a row is checked again. */
const maxAges = { changing: 2_000, visible: 15_000, other: 300_000 }
/** The shortest time in ms between two requests. */
const minInterval = 120

export interface CheckedRows {
  /** The CIDs of the loaded rows. */
  readonly all: () => readonly string[]
  readonly visible: () => readonly string[]
  readonly healthOf: (cid: string) => Health | undefined
  readonly check: (cids: readonly string[], signal: AbortSignal) => Promise<readonly CheckedFile[] | undefined>
  /** Receives the entries of the checked CIDs. A CID has none if it was removed, or if the request failed. */
  readonly onChecked: (cids: readonly string[], files: readonly CheckedFile[]) => void
}

export class CheckFeed {
  readonly #rows: CheckedRows
  readonly #tasks = new TaskGroup()
  readonly #checkedAt = new Map<string, number>()
  #pause = new AbortController()

  constructor (rows: CheckedRows) {
    this.#rows = rows
    void this.#run()
  }

  /** Checks the rows that are due soon. `changed` are due even if they have just been checked. */
  refresh (changed: readonly string[] = []): void {
    for (const cid of changed) this.#checkedAt.delete(cid)
    this.#pause.abort()
  }

  stop (): void {
    this.#tasks.abort()
    this.refresh()
  }

  async #run (): Promise<void> {
    const { signal } = this.#tasks
    while (!signal.aborted) {
      this.#pause = new AbortController()
      const cids = document.hidden ? [] : this.#due()
      const isChecked = cids.length > 0 && await this.#check(cids, signal)
      if (!isChecked) await pauseFor(systemClock, maxAges.changing, this.#pause.signal)
      await pauseFor(systemClock, minInterval, signal)
    }
  }

  /** Returns the next CIDs to check, starting with the visible ones. While none is visible, only new rows are due. */
  #due (): readonly string[] {
    const { all, visible, healthOf } = this.#rows
    const isOlder = (cid: string, age: number): boolean =>
      performance.now() - (this.#checkedAt.get(cid) ?? -Infinity) >= age
    const isChanging = (cid: string): boolean => ['pending', 'unknown'].includes(healthOf(cid)?.state ?? 'unknown')
    const shown = visible().filter((cid) => isOlder(cid, isChanging(cid) ? maxAges.changing : maxAges.visible))
    const others = all().filter((cid) => isOlder(cid, visible().length > 0 ? maxAges.other : Infinity))
    return [...new Set([...shown, ...others])].slice(0, maxCheckedFiles)
  }

  async #check (cids: readonly string[], signal: AbortSignal): Promise<boolean> {
    const check = await this.#rows.check(cids, signal).catch(() => undefined)
    if (signal.aborted) return false
    if (check !== undefined) { for (const cid of cids) this.#checkedAt.set(cid, performance.now()) }
    this.#rows.onChecked(cids, check ?? [])
    return check !== undefined
  }
}
