/** Completion for fish. */
import type { CompletionCommand, CompletionFlag, CompletionProgram } from './words.ts'
import { choicesOf, functionName, subcommandsOf } from './words.ts'

/** Single-quotes a string for fish. */
const quoted = (text: string): string => `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`

function flagLine (start: string, flag: CompletionFlag): string {
  const names = flag.names.map((name) => name.startsWith('--') ? `-l ${name.slice(2)}` : `-s ${name.slice(1)}`).join(
    ' '
  )
  const choices = choicesOf(flag)
  const value = flag.value === undefined ? '' : choices.length > 0 ? ` -x -a ${quoted(choices.join(' '))}` : ' -r'
  return `${start} ${names}${value} -d ${quoted(flag.help)}\n`
}

function lines (program: CompletionProgram, { path, flags }: CompletionCommand): string {
  const start = `complete -c ${program.name} -n ${quoted(`${functionName(program)}_at ${quoted(path)}`)}`
  return [
    ...subcommandsOf(program, path).map(([word, summary]) => `${start} -f -a ${word} -d ${quoted(summary)}\n`),
    ...flags.map((flag) => flagLine(start, flag))
  ].join('')
}

/**
 * Generates the fish completion script, installed with `program completion fish >
 * ~/.config/fish/completions/program.fish`.
 */
export function fishCompletion (program: CompletionProgram): string {
  const name = functionName(program)
  const paths = program.commands.map(({ path }) => path).filter((path) => path !== '')
  const named = (isValued: boolean): readonly string[] =>
    program.commands.flatMap(({ flags }) => flags).filter(({ value }) => (value !== undefined) === isValued).flatMap((
      { names }
    ) => names)
  const switches = new Set(named(false))
  const valued = new Set(named(true).filter((flag) => !switches.has(flag)))
  return `# ${program.name} completion for fish: ${program.name} completion fish | source
function ${name}_at
  set -l path
  set -l skip 0
  for word in (commandline -opc)[2..-1]
    if test $skip = 1
      set skip 0
    else if contains -- $word ${[...valued].join(' ')}
      set skip 1
    else if contains -- (string join ' ' -- $path $word) ${paths.map(quoted).join(' ')}
      set -a path $word
    end
  end
  set -l joined (string join ' ' -- $path)
  test "$joined" = "$argv[1]"
end
${program.commands.map((command) => lines(program, command)).join('')}`
}
