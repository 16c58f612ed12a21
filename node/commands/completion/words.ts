/** A flat list of a program's commands and flags, from which the completion scripts are generated. */

export interface CompletionFlag {
  /** Flag names including dashes. */
  readonly names: readonly string[]
  /** Placeholder for the flag's value, or undefined for boolean flags. */
  readonly value: string | undefined
  readonly help: string
}

export interface CompletionCommand {
  /** The words after the program name, such as `pin add`. Empty for the program itself. */
  readonly path: string
  readonly summary: string
  readonly flags: readonly CompletionFlag[]
}

export interface CompletionProgram {
  readonly name: string
  /** The program itself, its command groups and its commands. */
  readonly commands: readonly CompletionCommand[]
}

/** Returns the allowed values of a flag whose placeholder lists them, as in `text|json`. */
export const choicesOf = ({ value = '' }: CompletionFlag): readonly string[] =>
  /^[\w-]+(?:\|[\w-]+)+$/.test(value) ? value.split('|') : []

/** Returns the direct subcommands of `path`, with their summaries. */
export function subcommandsOf (
  { commands }: CompletionProgram,
  path: string
): ReadonlyArray<readonly [word: string, summary: string]> {
  const prefix = path === '' ? '' : `${path} `
  return commands.flatMap((command) => {
    const word = command.path.startsWith(prefix) ? command.path.slice(prefix.length) : ''
    return word === '' || word.includes(' ') ? [] : [[word, command.summary] as const]
  })
}

/** Derives a valid shell function name from the program name. */
export const functionName = ({ name }: CompletionProgram): string => `_${name.replaceAll(/\W/g, '_')}`

/** Single-quotes a string for bash and zsh. */
export const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`
