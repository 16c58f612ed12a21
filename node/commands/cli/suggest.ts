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
    (name) => typed.length > 4 && isWithin(typed, name, 2)
  ]
  return criteria.map((matches) => names.filter(matches)).find((found) => found.length > 0) ?? []
}

/** Maps command names that are common in other programs to the equivalent command of this program. */
const synonyms = new Map(
  Object.entries({
    list: 'ls',
    remove: 'rm',
    delete: 'rm',
    unpin: 'rm',
    upload: 'add',
    download: 'get',
    machines: 'peers',
    start: 'on',
    enable: 'on',
    stop: 'off',
    disable: 'off'
  })
)

const toStart = "To start the server, run pinswarm without a command. To start it in the background, use 'autostart on'"

/** The advice for commands that `pinswarm` lacks, and for which a command with a similar name would be wrong. */
export const commandAdvice: ReadonlyMap<string, string> = new Map(
  Object.entries({
    'start': toStart,
    'run': toStart,
    'serve': toStart,
    'stop': "To stop the server, press Ctrl-C in its terminal. If it runs in the background, use 'autostart off'",
    'restart':
      "To restart the server, press Ctrl-C in its terminal, and start it again. If it runs in the background, use 'autostart on'",
    'name share': "Did you mean 'share'?",
    'name get': "Did you mean 'get'?",
    'name cat': "Did you mean 'cat'?",
    'name publish': "Did you mean 'publish'?",
    'name add': "Did you mean 'publish' or 'name put'?",
    'peers add': "Did you mean 'invite'?"
  })
)

/** Returns the commands in or below `group` that `given` may have meant, such as `pin rm` for `delete`. */
export function similarCommands (given: string, group: Command): readonly string[] {
  const paths = allCommands(group).slice(1).map(([words]) => words)
  const names = similarNames(synonyms.get(given) ?? given, paths.flatMap((words) => words.slice(-1)))
  const found = paths.filter((words) => names.includes(words.at(-1) ?? ''))
  const depth = Math.min(...found.map((words) => words.length))
  return found.filter((words) => words.length === depth).map((words) => words.join(' '))
}

/** Returns a question to append to an error message, or an empty string if there are no suggestions. */
export const didYouMean = (suggestions: readonly string[]): string =>
  suggestions.length === 0 ? '' : `. Did you mean ${suggestions.slice(0, maxSuggestions).join(' or ')}?`
