/** Knows what a name must and must not have, from what its users did and from what their commands returned. */
import { expect } from 'vitest'
import type { RunResult } from '../commands/run-in-process.ts'
import type { Texts } from './family.ts'

/** Returns the paths that follow a text in the output of a command. */
export const listedAfter = ({ stderr }: RunResult, start: string): readonly string[] =>
  new RegExp(`${start}: (.*?)(?:\\. [A-Z]|\\n)`).exec(stderr)?.[1]?.split(', ') ?? []

/** The name of a copy contains the time. */
const withoutTimes = (text: string): string => text.replaceAll(/ \([^)]*\)/g, ' (copy)')
const sorted = (texts: readonly string[]): readonly string[] => texts.map(withoutTimes).sort()

export const changeLines = ({ stdout }: RunResult): readonly string[] =>
  sorted(stdout.split('\n').filter((line) => /^(?:added|changed|removed|replaced) .*[^/]$/.test(line)))

const notesOf = (result: RunResult) =>
  ['[Mm]ade public', 'Not sent, .*?'].map((start) => sorted(listedAfter(result, start)))

function changesBetween (before: Texts, after: Texts): readonly string[] {
  const paths = Object.keys({ ...before, ...after }).filter((path) => before[path] !== after[path])
  return sorted(
    paths.map((path) => (path in before ? path in after ? 'changed' : 'removed' : 'added').padEnd(9) + path)
  )
}

export interface Publish {
  /** The local files that are not excluded. */
  readonly files: Texts
  readonly dryRun: RunResult
  readonly result: RunResult
  /** The files of each head of the name. */
  readonly before: readonly Texts[]
  readonly after: readonly Texts[]
  readonly isJob: boolean
}

const textsOf = (heads: readonly Texts[]): ReadonlySet<string> => new Set(heads.flatMap((each) => Object.values(each)))

export class Oracle {
  /** The texts whose publish has succeeded. */
  readonly acknowledged = new Set<string>()
  /** The texts that someone who had them has changed or deleted. */
  readonly released = new Set<string>([''])
  /** The texts that someone has given a new path on purpose, which may bring them back. */
  readonly moved = new Set<string>([''])
  readonly #stored = new Set<string>()
  readonly #isPublic: boolean

  constructor (isPublic: boolean) {
    this.#isPublic = isPublic
  }

  checkPublish ({ files, dryRun, result, before, after, isJob }: Publish): void {
    const [old, now, [current = {}]] = [textsOf(before), textsOf(after), after]
    expect([...now].filter((text) => text.startsWith('secret'))).toEqual([])
    expect(result.code, dryRun.stderr + result.stderr).toBe(dryRun.code)
    if (result.code !== 0) return expect(now).toEqual(old)
    expect(notesOf(result)).toEqual(notesOf(dryRun))
    for (const [title, change] of [['Removed', 'removed'], ['Replaced', 'changed']] as const) {
      const named = listedAfter(result, title).flatMap((path) => path.endsWith('/') ? [] : `${change}  ${path}`)
      expect(sorted(named)).toEqual(changeLines(dryRun).filter((line) => line.startsWith(change)))
    }
    const added = Object.keys(current).filter((path) => !old.has(current[path] ?? ''))
    if (before.length === 1) expect(changeLines(dryRun)).toEqual(changesBetween(before[0] ?? {}, current))
    if (this.#isPublic) expect(listedAfter(result, 'Made public')).toEqual(expect.arrayContaining(added))
    if (isJob) expect([...now.difference(old).intersection(this.#stored).difference(this.moved)]).toEqual([])
    const unsent = listedAfter(result, 'Not sent, .*?')
    for (const [path, text] of Object.entries(files)) if (!unsent.includes(path)) this.acknowledged.add(text)
    for (const text of now) this.#stored.add(text)
  }

  /** An update must lose no text that only this folder has. */
  checkUpdate (before: Texts, after: Texts, trash: Texts): void {
    const [kept, trashed] = [textsOf([after]), textsOf([trash])]
    for (const text of textsOf([before]).difference(kept)) {
      expect([text.trim(), this.acknowledged.has(text) || this.released.has(text), trashed.has(text)])
        .toEqual([text.trim(), true, true])
    }
  }

  /** The heads must have every text that is acknowledged and not released. The servers must be connected. */
  checkHeads (heads: readonly Texts[]): void {
    const lost = this.acknowledged.difference(this.released).difference(textsOf(heads))
    expect(Array.from(lost, (text) => text.trim())).toEqual([])
  }
}
