/** Finds the command that a command line names, and handles `--help`, `--version` and usage errors. */
import type { Command, Program } from './command.ts'
import { allCommands, loaded } from './command.ts'
import { usageText } from './errors.ts'
import type { Flag, Flags } from './flags.ts'
import { dashed, helpFlag, UsageError } from './flags.ts'
import { helpText } from './help.ts'
import type { Parsed } from './parse.ts'
import { byName, parseFlags } from './parse.ts'
import { expandArguments, expandFlags } from './paths.ts'

/** A parsed command line. */
export interface Invocation<C> {
  /** The words that name the command, such as `pin add`. */
  readonly words: readonly string[]
  /**
   * The selected command. If the subcommand is missing or unknown, this is the enclosing command group. An unknown
   * subcommand name is then the first element of `args`.
   */
  readonly command: Command<C>
  readonly args: readonly string[]
  readonly flags: Parsed['values']
  /** The values of the global flags. */
  readonly globals: Parsed['values']
  /** The keys of the global flags that were given. */
  readonly givenGlobals: Parsed['given']
  /** Runs the command, and returns its exit code. */
  readonly run: (context: C) => Promise<number>
}

interface Streams {
  readonly out: (text: string) => void
  readonly err: (text: string) => void
  /** Tells the process whether a failure of stdout may end it. See `Definition.onlyPrints`. */
  readonly setOnlyPrints?: ((value: boolean) => void) | undefined
}

/** Throws UsageError if a required flag is missing, or the number of arguments is wrong. */
function checkInput (program: Program, { usage = '', minArguments = 0, flags = {} }: Command, parsed: Parsed): void {
  const missing = Object.keys(flags).find((key) => flags[key]?.isRequired === true && !parsed.given.has(key))
  if (missing !== undefined) throw new UsageError(`Required flag "${dashed(missing)}" not set`)
  if (parsed.args.length < minArguments) throw new UsageError(`missing argument ${usage}`)
  if (usage === '' ? program.ignoresArguments === true : usage.includes('…')) return
  const unexpected = parsed.args[usage.match(/(?:^| )[<[]/g)?.length ?? 0]
  if (unexpected !== undefined) throw new UsageError(`unexpected argument ${JSON.stringify(unexpected)}`)
}

/** Returns the subcommand of `group` that `args` select, with its name and its own arguments. */
function subcommandOf<C> (
  program: Program,
  { commands = {}, defaultCommand }: Command<C>,
  args: readonly string[]
): readonly [word: string, command: Command<C>, rest: readonly string[]] | undefined {
  const [word, ...rest] = args
  const entries = Object.entries(commands)
  const named = entries.find(([name]) => name === word || name.startsWith('<'))
  if (word !== undefined && named !== undefined) return [word, named[1], rest]
  const fallback = entries.find(([name]) => name === defaultCommand)
  return fallback !== undefined && (word === undefined || program.ignoresArguments === true)
    ? [...fallback, args]
    : undefined
}

const valuesOf = (flags: Flags, values: Parsed['values']): Parsed['values'] =>
  Object.fromEntries(Object.entries(values).filter(([key]) => key in flags))

/** Returns true if `word` is empty, or a flag that is not among `flags`. */
const isOtherFlag = (word: string | undefined, flags: Flags): boolean =>
  word !== undefined && /^(?:-|$)/.test(word) && !byName(flags).has(word.replaceAll(/^--?|=.*/gs, ''))

/** Parses the command line, passes it to `execute`, and returns the exit code. */
export async function runProgram<C> (
  program: Program<C>,
  args: readonly string[],
  streams: Streams,
  execute: (invocation: Invocation<C>) => Promise<number>,
  platform = process.platform
): Promise<number> {
  const findFlag = (name: string): Flag<unknown> | undefined =>
    allCommands(program).map(([, { flags = {} }]) => byName(flags).get(name)?.[1]).find((flag) => flag !== undefined)
  const words: string[] = []
  const print = (text: string): number => {
    streams.out(text)
    return 0
  }
  let [command, rest]: [Command<C>, readonly string[]] = [program, args]
  let globals: Parsed['values'] = {}
  const givenGlobals = new Set<string>()
  let parsed: Parsed
  try {
    for (;;) {
      const isGroup = command.commands !== undefined
      const shared = (words.length === 0 || program.hasFlagsAnywhere === true ? program.flags : program.trailingFlags)
        ?? {}
      if (isGroup && words.length > 0 && program.showsGroupHelpOnFlag === true && isOtherFlag(rest[0], shared)) {
        rest = ['--help']
      }
      parsed = parseFlags(
        rest,
        { ...shared, ...command.flags, help: helpFlag },
        {
          leading: isGroup || command.passesArguments === true,
          initial: valuesOf(shared, globals),
          findFlag: program.hasExtendedSyntax === true ? findFlag : undefined
        }
      )
      globals = { ...globals, ...valuesOf(shared, parsed.values) }
      for (const key of parsed.given) if (key in shared) givenGlobals.add(key)
      if (globals['version'] === true) return print(`${program.version}\n`)
      if (parsed.values['help'] === true) return print(helpText(program.name, words, command))
      if (!isGroup) {
        checkInput(program, command, parsed)
        break
      }
      const next = subcommandOf(program, command, parsed.args)
      const [first, ...others] = parsed.args
      if (next !== undefined) {
        words.push(next[0])
        command = await loaded(next[1])
        rest = next[2]
      } else if (first === 'help' || first === 'h') rest = [...others, '--help']
      else break
    }
    parsed = {
      ...parsed,
      values: expandFlags(parsed.values, { ...program.flags, ...command.flags }, platform),
      args: platform === 'win32' ? expandArguments(parsed.args, command.usage) : parsed.args
    }
    globals = expandFlags(globals, program.flags ?? {}, platform)
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    streams.err(usageText(program.name, words, error))
    return 1
  }
  const { help: _, ...flags } = parsed.values
  const run = async (context: C): Promise<number> => {
    streams.setOnlyPrints?.(command.onlyPrints?.(flags) === true)
    try {
      const code = await command.run?.({ ...context, args: parsed.args, flags })
      return typeof code === 'number' ? code : 0
    } finally {
      // A command that has failed keeps its exit code, even if its error cannot be printed.
      streams.setOnlyPrints?.(false)
    }
  }
  return await execute({ words, command, args: parsed.args, flags, globals, givenGlobals, run })
}
