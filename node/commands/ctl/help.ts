/** Generates help texts from the command definitions. */
import type { Command, Flags } from './command.ts'
import { commands, groups } from './commands.ts'
import { globalFlags } from './globals.ts'
import { flagNames } from './parse.ts'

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
function columns (rows: ReadonlyArray<readonly [left: string, right: string]>): string {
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

const flagRows = (flags: Flags): ReadonlyArray<readonly [string, string]> =>
  Object.entries(flags).map(([key, flag]) => {
    return [`${flagNames(key, flag).join(', ')}${flag.value === undefined ? '' : ` <${flag.value}>`}`, flag.help]
  })

const summaries = (prefix: string): string => {
  const direct = commands.filter(({ name }) => prefix === '' ? !name.includes(' ') : name.startsWith(`${prefix} `)).map(
    ({ name, summary }) => [name, summary] as const
  )
  const inGroups = prefix === ''
    ? Object.entries(groups).map(([name, summary]) =>
      [
        `${name} …`,
        `${summary}: ${
          commands.filter((each) => each.name.startsWith(`${name} `)).map((each) => each.name.split(' ')[1]).join(', ')
        }`
      ] as const
    )
    : []
  return columns([...direct, ...inGroups])
}

export const programHelp =
  (): string => `ipfs-cluster-ctl talks to a peer of an IPFS cluster: add files, pin, see where everything is.

Usage: ipfs-cluster-ctl [options] <command> [command options] [arguments]

Commands:
${summaries('')}
Options (before the command):
${columns(flagRows(globalFlags))}
Examples:
  ipfs-cluster-ctl add photo.jpg                  add a file; every peer that should hold it has it when this returns
  ipfs-cluster-ctl pin ls                         what the cluster keeps
  ipfs-cluster-ctl status --filter error          what went wrong, and where
  ipfs-cluster-ctl --host /ip4/10.0.0.5/tcp/9094 peers ls
  ipfs-cluster-ctl --enc json id                  JSON for programs

ipfs-cluster-ctl <command> --help explains a command.
Exit codes: 0 done, 1 wrong use, no connection, or some of many failed, 2 the API said no, 3 unknown command,
4 damage is left (ipfs verify), 62 --wait-timeout is over, 125 cancelled.
`

export const groupHelp = (program: string, group: string): string => `${groups[group]}.

Usage: ${program} ${group} <command> [options] [arguments]

Commands:
${summaries(group)}
${program} ${group} <command> --help explains a command.
`

export function commandHelp (program: string, name: string, { usage, description, examples, flags }: Command): string {
  const rows = flagRows(flags)
  return `${description.split('\n').flatMap((line) => wrapped(line, lineWidth)).join('\n')}

Usage: ${program} ${[name, ...rows.length > 0 ? ['[options]'] : [], ...usage === '' ? [] : [usage]].join(' ')}
${rows.length === 0 ? '' : `\nOptions:\n${columns(rows)}`}
Examples:
${columns(examples.map(([line, purpose]) => [`${program} ${line}`, purpose]))}`
}
