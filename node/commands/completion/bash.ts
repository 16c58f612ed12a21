/** Completion for bash. */
import type { CompletionCommand, CompletionProgram } from './words.ts'
import { choicesOf, functionName, quoted, subcommandsOf } from './words.ts'

function entry (program: CompletionProgram, { path, flags }: CompletionCommand): string {
  const valued = flags.filter(({ value }) => value !== undefined).flatMap(({ names }) => names)
  const choices = flags.filter((flag) => choicesOf(flag).length > 0).map((flag) =>
    `          ${flag.names.join('|')}) choices=${quoted(choicesOf(flag).join(' '))} ;;\n`
  ).join('')
  return `      ${quoted(path)})
        words=${quoted(subcommandsOf(program, path).map(([word]) => word).join(' '))}
        flags=${quoted(flags.flatMap(({ names }) => names).join(' '))}
        valued=${quoted(valued.join(' '))}
${choices === '' ? '' : `        case $1 in\n${choices}        esac\n`}        ;;
`
}

/** Generates the bash completion script, loaded with `source <(program completion bash)`. */
export function bashCompletion (program: CompletionProgram): string {
  const name = functionName(program)
  return `# ${program.name} completion for bash: source <(${program.name} completion bash)
${name}_look() {
  choices=
  case $path in
${program.commands.map((command) => entry(program, command)).join('')}  esac
}
${name}() {
  local current=\${COMP_WORDS[COMP_CWORD]} path= words flags valued choices before= word i
  COMPREPLY=()
  for ((i = 1; i < COMP_CWORD; i++)); do
    word=\${COMP_WORDS[i]}
    ${name}_look "$before"
    if [[ $word == = ]]; then continue; fi
    if [[ -n $before && " $valued " == *" $before "* ]]; then before=; continue; fi
    before=
    if [[ $word == -* ]]; then before=$word
    elif [[ " $words " == *" $word "* ]]; then path="\${path:+$path }$word"
    fi
  done
  ${name}_look "$before"
  if [[ -n $before && " $valued " == *" $before "* ]]; then
    [[ $current == = ]] && current=
    [[ -n $choices ]] && COMPREPLY=($(compgen -W "$choices" -- "$current"))
  elif [[ $current == -* ]]; then COMPREPLY=($(compgen -W "$flags" -- "$current"))
  elif [[ -n $words ]]; then COMPREPLY=($(compgen -W "$words" -- "$current"))
  fi
}
complete -o bashdefault -o default -F ${name} ${program.name}
`
}
