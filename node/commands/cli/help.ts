/** Generates help texts from the command definitions. */
import type { Command } from './command.ts'
import { flagNames } from './flags.ts'

type Row = readonly [left: string, right: string]

/** The contents of a command's help, before formatting. */
export interface Help {
  readonly description: string
  readonly usage: string
  readonly commands: readonly Row[]
  readonly options: readonly Row[]
  readonly examples: readonly Row[]
  readonly notes: string
}

/** Maximum line length. Many terminals wrap longer lines. */
const lineWidth = 120

/** Wraps text at word boundaries. */
function wrapped (text: string, width: number): readonly string[] {
  const lines: string[] = []
  for (const word of text.split(' ')) {
    const last = lines.at(-1)
    if (last === undefined || last.length + 1 + word.length > width) lines.push(word)
    else lines[lines.length - 1] = `${last} ${word}`
  }
  return lines
}

/**
 * Formats rows as two columns. The left cell is never wrapped. If it is too wide, the right cell starts on the next
 * line.
 */
function columns (rows: readonly Row[]): string {
  const widest = Math.max(0, ...rows.map(([left]) => left.length))
  const width = Math.min(widest, lineWidth / 2)
  return rows.map(([left, right]) => {
    const lines = wrapped(right, lineWidth - width - 4).map((line) => `${' '.repeat(width + 4)}${line}`)
    const [first = '', ...others] = lines
    return (left.length > width
      ? [`  ${left}`, ...lines]
      : [`  ${left.padEnd(width)}  ${first.trimStart()}`, ...others]).map((line) => `${line.trimEnd()}\n`).join('')
  }).join('')
}

/** Returns the line for a command list. The line of a group also names its subcommands. */
export const summaryOf = ({ summary, commands }: Command): string =>
  commands === undefined ? summary : `${summary}: ${Object.keys(commands).join(', ')}`

/** Returns the contents of the help for a loaded command. `words` name the command within the program. */
export function helpOf (program: string, words: readonly string[], command: Command): Help {
  const options = Object.entries(command.flags ?? {}).map(([key, flag]): Row => [
    `${flagNames(key, flag).join(', ')}${flag.value === undefined ? '' : ` <${flag.value}>`}`,
    flag.help
  ])
  const usage = command.usage ?? (command.commands === undefined ? [] : '<command> [command options] [arguments]')
  return {
    description: command.description ?? `${command.summary}.`,
    usage: [program, words, options.length > 0 ? '[options]' : [], usage].flat().join(' '),
    commands: Object.entries(command.commands ?? {}).map(([name, inner]) => [name, summaryOf(inner)]),
    options,
    examples: (command.examples ?? []).map(([line, purpose]) => [`${program} ${line}`.trim(), purpose]),
    notes: command.notes ?? ''
  }
}

const paragraphs = (text: string): string =>
  text === '' ? '' : `${text.split('\n').flatMap((line) => wrapped(line, lineWidth)).join('\n')}\n`
const section = (title: string, rows: readonly Row[]): string => rows.length === 0 ? '' : `${title}:\n${columns(rows)}`

/** Formats the help of a loaded command for a terminal. */
export function helpText (program: string, words: readonly string[], command: Command): string {
  const help = helpOf(program, words, command)
  return [
    paragraphs(help.description),
    `Usage: ${help.usage}\n`,
    section('Commands', help.commands),
    section('Options', help.options),
    section('Examples', help.examples),
    paragraphs(help.notes),
    help.commands.length === 0 ? '' : 'Add --help after a command to show its help.\n'
  ].filter((part) => part !== '').join('\n')
}
