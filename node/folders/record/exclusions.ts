/** Combines the exclusions that a folder remembers with those of a command. */
import { resolve } from 'node:path'
import { errorText } from '../../../src/base/component.ts'
import type { Exclusion, FolderSettings } from '../../../src/features/folders/record.ts'
import { UsageError } from '../../system/usage-error.ts'
import { type ExclusionFlags, Exclusions, ignoreFileKey } from '../disk/exclusions.ts'

export interface ExclusionChanges {
  /** The exclusions of the command. */
  readonly given: Exclusions
  /** The exclusions among the arguments of the folder's job. */
  readonly ofJob?: ExclusionFlags | undefined
  /** The patterns and ignore files to forget. */
  readonly unexclude: readonly string[]
}

export interface CurrentExclusions extends Pick<FolderSettings, 'exclusions' | 'unexcluded'> {
  /** The doubts about ignore files, which need a decision. */
  readonly problems: readonly string[]
  readonly notes: readonly string[]
}

/** Returns the option with which the user has added an exclusion. */
export const optionOf = ({ given, working, lines }: Exclusion): string =>
  `${working === undefined && lines.length === 1 && lines[0] === given ? '--exclude' : '--ignore-file'} ${
    JSON.stringify(given)
  }`

/** Returns the exclusions that `source` has from now on. Reads its ignore files again. */
export async function currentExclusions (
  record: FolderSettings,
  source: string,
  { given, ofJob, unexclude }: ExclusionChanges
): Promise<CurrentExclusions> {
  const [problems, notes, unexcluded] = [[...given.problems], [] as string[], new Set(record.unexcluded)]
  const all = new Map(record.exclusions.map((each) => [each.given, each]))
  const working = resolve(ofJob?.excludeBase ?? '.')
  /** The ignore files of a job that this folder has not read yet. They are taken to have had patterns. */
  const unread = (ofJob?.ignoreFile ?? []).map((path) => ({
    given: ignoreFileKey(path, source),
    working,
    lines: [],
    patterns: []
  }))
  const patterns = await Exclusions.read({ exclude: ofJob?.exclude ?? [], ignoreFile: [], excludeBase: working })
  for (const each of [...unread, ...patterns.of(source)]) {
    if (!unexcluded.has(each.given)) all.getOrInsert(each.given, each)
  }

  for (const text of unexclude) {
    const key = [text, ignoreFileKey(text, source)].find((each) => all.has(each) || unexcluded.has(each))
    if (key === undefined) {
      throw new UsageError(
        `this folder does not remember the exclusion ${JSON.stringify(text)}. It has ${
          Array.from(all.values(), optionOf).join(', ') || 'none'
        }`
      )
    }
    all.delete(key)
    unexcluded.add(key)
  }

  const mayHavePatterns = (old: Exclusion): boolean => old.lines.length > 0 || unread.some((each) => each === old)
  function update (now: Exclusion): void {
    const old = all.get(now.given)
    if (old !== undefined && mayHavePatterns(old) && now.lines.length === 0) {
      problems.push(`the ignore file ${resolve(source, now.given)} has become empty`)
    }
    // The same pattern can match other paths if it is given in another working folder, or once its path exists.
    const isSame = old?.lines.join('\n') === now.lines.join('\n') && now.lines.every((line) => !line.startsWith('!'))
    all.set(now.given, isSame ? { ...now, patterns: [...new Set([...old.patterns, ...now.patterns])] } : now)
  }

  const added = given.of(source)
  for (const old of all.values()) {
    if (old.working === undefined || added.some((each) => each.given === old.given)) continue
    try {
      const file = await Exclusions.read({
        exclude: [],
        ignoreFile: [resolve(source, old.given)],
        excludeBase: old.working
      })
      problems.push(...file.problems)
      for (const each of file.of(source)) update({ ...each, given: old.given })
    } catch (error) {
      if (unread.some((each) => each === old)) problems.push(`an ignore file cannot be read (${errorText(error)})`)
      else notes.push(`warning: an ignore file cannot be read (${errorText(error)}), so its last patterns apply`)
    }
  }
  for (const each of added) {
    // A script can write the same patterns to a new temporary file in each run.
    for (const [key, old] of all) {
      if (key !== each.given && old.working !== undefined && old.patterns.join('\n') === each.patterns.join('\n')) {
        all.delete(key)
      }
    }
    update(each)
    unexcluded.delete(each.given)
  }
  return { exclusions: [...all.values()], unexcluded: [...unexcluded], problems, notes }
}
