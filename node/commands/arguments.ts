/** Supports Go-style flags: long names with one or two dashes, and boolean flags with a value. */
import type { Command } from 'commander'
import { parseBool } from '../../src/encoding/go/bool.ts'
import { InvalidValueError } from '../../src/errors.ts'

/**
 * Lists the flags of a command and its subcommands, and whether each flag is boolean. A short name may be listed as
 * both boolean and non-boolean: `-f` is --force in one command and --file in another.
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
 * Rewrites Go-style flags for commander: `-name value` to `--name value`, `-c=value` to `-c value`, and `--switch=true`
 * to `--switch`. Drops `--switch=false`. Throws InvalidValueError if a boolean flag has any other value.
 */
export function normalizeFlags (args: readonly string[], command: Command): readonly string[] {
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
 * Makes a command and its subcommands write to `streams` and throw instead of exiting. Excess arguments are rejected,
 * whereas the Go implementation ignores them.
 */
export function configureCommand (
  command: Command,
  streams: { readonly out: (text: string) => void, readonly tell: (text: string) => void }
): void {
  command.exitOverride().configureOutput({ writeOut: streams.out, writeErr: streams.tell })
  if (command.registeredArguments.length > 0) command.allowExcessArguments(false)
  for (const inner of command.commands) configureCommand(inner, streams)
}
