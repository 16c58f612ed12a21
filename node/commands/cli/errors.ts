/** Formats errors for stderr. Messages carry no prefix: it is added here, in the style of the program. */
import { withDurationAdvice } from '../../../src/base/foreign-errors.ts'
import { redactIdentities } from '../../../src/content/encryption/key-text.ts'
import { explainedText } from '../../system/file-errors.ts'
import { commandAdvice } from './advice.ts'
import type { Command } from './command.ts'
import { isPinswarm } from './command.ts'
import { StepError, UsageError } from './flags.ts'
import { UnknownFlagError } from './parse.ts'
import { didYouMean, similarCommands, similarNames } from './suggest.ts'

/**
 * Formats an error as `error: MESSAGE` for `pinswarm`. The other programs use the formats of the Go implementation:
 * `error STEP: REASON` or `error : MESSAGE`.
 */
export function errorLine (program: string, error: unknown): string {
  const text = redactIdentities(explainedText(error))
  if (isPinswarm(program)) return `error: ${withDurationAdvice(text)}`
  return `error ${error instanceof StepError && error.doing !== '' ? '' : ': '}${text}`
}

function unknownOption ({ flag, known }: UnknownFlagError): string {
  const similar = similarNames(flag, known.filter((name) => name.length > 1))
  return `unknown option ${flag.length === 1 ? '-' : '--'}${flag}${didYouMean(similar.map((name) => `--${name}`))}`
}

/** Formats a usage error, followed by a pointer to `--help`. `words` is the command path, such as `['pin', 'add']`. */
export function usageText (program: string, words: readonly string[], error: UsageError): string {
  const line = isPinswarm(program)
    ? errorLine(program, error instanceof UnknownFlagError ? unknownOption(error) : error)
    : `Incorrect Usage: ${redactIdentities(error.message)}`
  return `${line}\nSee: ${[program, ...words].join(' ')} --help\n`
}

/** Formats the `pinswarm` error for an unknown subcommand of `group`. `words` is the command path of the group. */
export function unknownCommandText (words: readonly string[], group: Command, unknown: string): string {
  const shown = (name: string): string => `'${[...words, name].join(' ')}'`
  const advice = commandAdvice.get([...words, unknown].join(' '))
  const hint = advice === undefined ? didYouMean(similarCommands(unknown, group).map(shown)) : `. ${advice}`
  return usageText('pinswarm', words, new UsageError(`unknown command ${shown(unknown)}${hint}`))
}
