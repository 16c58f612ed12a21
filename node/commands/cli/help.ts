/** Generates help texts from the command definitions. */
import type { Command } from './command.ts'
import { flagNames } from './flags.ts'
import { defaultColumns, wrap, wrapLine } from './wrap.ts'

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

/** The maximum width of the left column. A longer left cell has its description on the next line. */
const maxLeft = 32

/** Formats rows as two columns. If the left cell is too wide, the right cell starts on the next line. */
function columns (rows: readonly Row[], aligned = rows): string {
  const width = Math.max(2, ...aligned.map(([left]) => left.length).filter((length) => length <= maxLeft))
  return rows.flatMap(([left, right]) => {
    const fits = left.length <= width
    return [
      // Only example commands are long enough to wrap. The trailing backslash keeps a wrapped command valid in a shell.
      ...fits ? [] : [wrapLine(`  ${left}`, defaultColumns - 2, 4).join(' \\\n')],
      ...wrapLine(`  ${(fits ? left : '').padEnd(width)}  ${right}`, defaultColumns, width + 4)
    ]
  }).map((line) => `${line.trimEnd()}\n`).join('')
}

/** Removes the line breaks within paragraphs. List items and indented lines keep theirs. */
const unwrapped = (text: string): string => text.replaceAll(/(?<=^\S.*)\n(?!\s|- |\d+\. |$)/gm, ' ')

/** Returns the line for a command list. The line of a group also names its subcommands. */
export const summaryOf = ({ summary, commands }: Command): string =>
  commands === undefined ? summary : `${summary}: ${Object.keys(commands).join(', ')}`

/** Returns the contents of the help for a loaded command. `words` name the command within the program. */
export function helpOf (program: string, words: readonly string[], command: Command): Help {
  const options = Object.entries(command.flags ?? {}).map(([key, flag]): Row => [
    `${flagNames(key, flag).join(', ')}${flag.value === undefined ? '' : ` <${flag.value}>`}`,
    unwrapped(flag.help)
  ])
  const usage = command.usage ?? (command.commands === undefined ? [] : '<command> [command options] [arguments]')
  return {
    description: unwrapped(command.description ?? `${command.summary}.`),
    usage: [program, words, options.length > 0 ? '[options]' : [], usage].flat().join(' '),
    commands: Object.entries(command.commands ?? {})
      .map(([name, inner]) => [name, summaryOf(inner)]),
    options,
    examples: (command.examples ?? []).map(([line, purpose]) => [`${program} ${line}`.trim(), unwrapped(purpose)]),
    notes: unwrapped(command.notes ?? '')
  }
}

const paragraphs = (text: string): string => text === '' ? '' : `${wrap(text, defaultColumns)}\n`
const section = (title: string, rows: readonly Row[], aligned?: readonly Row[]): string =>
  rows.length === 0 ? '' : `${title}:\n${columns(rows, aligned)}`

function commandSections (rows: readonly Row[], { sections = {} }: Command): readonly string[] {
  const listed = Object.values(sections).flat()
  return [
    ...Object.entries(sections).map(([title, names]) =>
      section(title, names.flatMap((name) => rows.filter(([each]) => each === name)), rows)
    ),
    section(listed.length === 0 ? 'Commands' : 'Other commands', rows.filter(([name]) => !listed.includes(name)), rows)
  ]
}

/** Formats the help of a loaded command for a terminal. */
export function helpText (program: string, words: readonly string[], command: Command): string {
  const help = helpOf(program, words, command)
  return [
    paragraphs(help.description),
    `${wrapLine(`Usage: ${help.usage}`, defaultColumns, 'Usage: '.length).join('\n')}\n`,
    ...commandSections(help.commands, command),
    section('Options', help.options),
    section('Examples', help.examples),
    paragraphs(help.notes),
    help.commands.length === 0 ? '' : 'Add --help after a command to show its help.\n'
  ].filter((part) => part !== '').join('\n')
}
