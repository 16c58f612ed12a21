/** Suggests what a mistyped command or option may have meant. */
import type { Command } from './command.ts'
import { allCommands } from './command.ts'

const maxSuggestions = 3

/** Returns true if at most `edits` insertions, deletions, replacements or swaps of letters turn `a` into `b`. */
function isWithin (a: string, b: string, edits: number): boolean {
  if (a === b) return true
  if (edits === 0) return false
  if (a[0] === b[0]) return isWithin(a.slice(1), b.slice(1), edits)
  const skips = [[1, 0], [0, 1], [1, 1], ...a[0] === b[1] && a[1] === b[0] ? [[2, 2]] : []]
  return skips.some(([inA, inB]) => isWithin(a.slice(inA), b.slice(inB), edits - 1))
}

/** Returns the names that are most similar to `given`, or none if all are too different. */
export function similarNames (given: string, names: readonly string[]): readonly string[] {
  const typed = given.toLowerCase()
  const criteria: ReadonlyArray<(name: string) => boolean> = [
    (name) => name === typed,
    (name) => typed.length > 1 && isWithin(typed, name, 1),
    (name) => typed.length > 2 && name.startsWith(typed),
    (name) => typed.length > 4 && typed[0] === name[0] && isWithin(typed, name, 2)
  ]
  return criteria.map((matches) => names.filter(matches)).find((found) => found.length > 0) ?? []
}

/** Maps command names that are common in other programs to the equivalent command of this program. */
const synonyms = new Map(
  Object.entries({
    list: 'ls',
    dir: 'ls',
    find: 'ls',
    search: 'ls',
    del: 'rm',
    remove: 'rm',
    delete: 'rm',
    unpin: 'rm',
    upload: 'add',
    put: 'add',
    download: 'get',
    fetch: 'get',
    info: 'status',
    stat: 'status',
    stats: 'status',
    df: 'status',
    du: 'status',
    space: 'status',
    usage: 'status',
    nodes: 'peers',
    members: 'peers',
    machines: 'peers',
    start: 'on',
    enable: 'on',
    stop: 'off',
    disable: 'off'
  })
)

/** Matches the commands that can destroy data, or that only repair a database. They are suggested only in their group. */
const unsuggested = /^(?:state|store|secret|pin erase|service (?:state|store|secret|identity|member-list))\b/

/**
 * Returns the commands in or below `group` that `given` may have meant, such as `rm` for `delete`. A command of a
 * subgroup must have exactly that name, because some name of the whole tree is similar to almost any word.
 */
export function similarCommands (given: string, group: Command): readonly string[] {
  const wanted = synonyms.get(given) ?? given
  const [own, paths] = [Object.keys(group.commands ?? {}), allCommands(group).map(([words]) => words)]
  if (own.includes(wanted)) return [wanted]
  const found = paths.filter((words) => [given, wanted, `${given}s`].includes(words.at(-1) ?? ''))
    .filter((words) => words.length === 1 || !unsuggested.test(words.join(' ')))
  const depth = Math.min(...found.map((words) => words.length))
  const nearest = found.filter((words) => words.length === depth).map((words) => words.join(' '))
  return nearest.length > 0 ? nearest : similarNames(given, own)
}

/** Returns a question to append to an error message, or an empty string if there are no suggestions. */
export const didYouMean = (suggestions: readonly string[]): string =>
  suggestions.length === 0 ? '' : `. Did you mean ${suggestions.slice(0, maxSuggestions).join(' or ')}?`
