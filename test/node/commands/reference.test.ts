/** Generates docs/reference/cli.md from the command definitions, and fails if the committed page differs. */
import { expect, test } from 'vitest'
import type { Program } from '../../../node/commands/cli/command.ts'
import { allCommands, loaded } from '../../../node/commands/cli/command.ts'
import { helpOf } from '../../../node/commands/cli/help.ts'
import { clientCommands } from '../../../node/commands/client.ts'
import { ctlProgram } from '../../../node/commands/ctl/commands.ts'
import { followProgram } from '../../../node/commands/follow/commands.ts'
import { folderCommands, serviceProgram } from '../../../node/commands/service/commands.ts'
import { startProgram } from '../../../node/commands/service/start-program.ts'

/** `pinswarm` with the definitions of its client commands, of which its own tree has only the summaries. */
const pinswarm: Program = {
  ...startProgram,
  commands: { ...startProgram.commands, ...Object.fromEntries(clientCommands) }
}
const programs: readonly Program[] = [pinswarm, ctlProgram, serviceProgram, followProgram]

/** Formats the flags, placeholders and environment variables in help text as code, and escapes Markdown characters. */
const markdown = (text: string): string =>
  text.replaceAll(
    /(`[^`]+`|(?<![\w-])--?[a-z][a-z-]*|\$[A-Z_]+|\b[A-Z]+_[A-Z_*]+(?:=\w+)?|[^\s(]*<\w+>(?:-<\w+>)*|^\[\w+\])|[*~]/gm,
    (match, code?: string) => code === undefined ? `\\${match}` : code.startsWith('`') ? code : `\`${code}\``
  )

const link = (text: string, heading: string): string =>
  `[\`${text}\`](#${heading.toLowerCase().replaceAll(/[<>]/g, '').replaceAll(' ', '-')})`

const table = (title: string, rows: ReadonlyArray<readonly [string, string]>): string =>
  rows.length === 0 ? '' : [
    `| ${title} | Description |\n|---|---|`,
    ...rows.map(([name, text]) =>
      `| ${[name, markdown(text)].map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
    )
  ].join('\n')

const block = (text: string): string => text === '' ? '' : `\`\`\`text\n${text}\n\`\`\``

/** Returns the program whose section documents a command. Shared commands are listed under `pinswarm`. */
function homeOf (program: Program, [first = '']: readonly string[]): Program {
  const isShared = program === ctlProgram
    ? clientCommands.has(first)
    : program === serviceProgram && first in folderCommands
  return isShared ? pinswarm : program
}

async function sectionsOf (program: Program): Promise<readonly string[]> {
  const own = allCommands(program).filter(([words]) => homeOf(program, words) === program)
  const sections = await Promise.all(own.map(async ([words, command]) => {
    const help = helpOf(program.name, words, await loaded(command))
    const headingOf = (path: readonly string[]): string => [homeOf(program, path).name, ...path].join(' ')
    return [
      `${words.length === 0 ? '##' : '###'} \`${headingOf(words)}\``,
      markdown(help.description),
      block(help.usage),
      table('Command', help.commands.map(([name, summary]) => [link(name, headingOf([...words, name])), summary])),
      table('Option', help.options.map(([names, text]) => [`\`${names}\``, text])),
      markdown(help.notes),
      block(help.examples.map(([line, purpose]) => `# ${purpose}\n${line}`).join('\n\n'))
    ]
  }))
  return sections.flat().filter((part) => part !== '')
}

test('docs/reference/cli.md matches the help texts', async () => {
  const page = [
    '# Command-line reference',
    '<!-- Generated from the help texts. To update this page, see docs/contributors/contributing.md. -->',
    'This page has the `--help` text of every command.',
    table('Program', programs.map(({ name, summary }) => [link(name, name), summary])),
    'As in Go programs, an option takes one or two dashes, its value follows a space or `=`, and a boolean option accepts '
    + '`=true` or `=false`. If a boolean option is repeated, the last value applies. Everything after `--` is an argument. `[$NAME]` in a description is an environment variable '
    + 'that applies if the option is omitted.',
    'In PowerShell, add `.cmd` to the name of a program. PowerShell has no `<`, and before version 7.4 it changes the bytes that pass through `|` and `>`, so run such examples in cmd.',
    ...(await Promise.all(programs.map(sectionsOf))).flat()
  ]
  await expect(`${page.join('\n\n')}\n`).toMatchFileSnapshot('../../../docs/reference/cli.md')
})
