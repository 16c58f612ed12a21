/** Flags as the programs of Go take them: a long name after one dash or two, and switches with a value. */
import type { Command } from 'commander'
import { parseBool } from '../../src/encoding/go/bool.ts'
import { InvalidValueError } from '../../src/errors.ts'

/**
 * Names of all flags of a program and its commands, and whether they are switches. A short name may be both: `-f` is
 * --force in one command and --file in another.
 */
const flagsOf = (command: Command): ReadonlyArray<readonly [name: string, isSwitch: boolean]> => [
  ...command.options.flatMap(({ long, short, required, optional }) =>
    [long, short].flatMap((name) =>
      name === undefined || name === null ? [] : [[name.replace(/^--?/, ''), !required && !optional] as const]
    )
  ),
  ...command.commands.flatMap(flagsOf)
]

/**
 * Rewrites Go's forms of flags to those that commander reads: `-name value` to `--name value`, `-c=value` to `-c
 * value`, and `--switch=true` to `--switch`. `--switch=false` is left out. Throws InvalidValueError where a switch has
 * another value.
 */
export function plainFlags (args: readonly string[], command: Command): readonly string[] {
  const flags = [['help', true] as const, ...flagsOf(command)]
  const end = args.indexOf('--')
  return args.flatMap((arg, index) => {
    const [, name = '', value] = end >= 0 && index >= end ? [] : /^--?([a-z][\w-]*)(?:=(.*))?$/is.exec(arg) ?? []
    const kinds = flags.filter(([known]) => known === name).map(([, isSwitch]) => isSwitch)
    if (kinds.length === 0) return [arg]
    const written = name.length === 1 ? `-${name}` : `--${name}`
    if (value === undefined) return [written]
    const isOn = kinds.includes(true) ? parseBool(value) : undefined
    if (isOn !== undefined) return isOn ? [written] : []
    if (!kinds.includes(false)) {
      throw new InvalidValueError(written, `${JSON.stringify(value)} is neither true nor false`)
    }
    return [written, value]
  })
}

/**
 * Makes the program and its commands write to these streams, and throw instead of ending the process. A second file is
 * refused where one is taken, while Go ignores it silently.
 */
export function quiet (
  command: Command,
  streams: { readonly out: (text: string) => void, readonly tell: (text: string) => void }
): void {
  command.exitOverride().configureOutput({ writeOut: streams.out, writeErr: streams.tell })
  if (command.registeredArguments.length > 0) command.allowExcessArguments(false)
  for (const inner of command.commands) quiet(inner, streams)
}
