/** Completion for zsh. */
import type { CompletionCommand, CompletionProgram } from './words.ts'
import { choicesOf, functionName, quoted, subcommandsOf } from './words.ts'

/** Formats a `name:description` entry for zsh's `_describe`. */
const described = (name: string, help: string): string => quoted(`${name.replaceAll(':', '\\:')}:${help}`)

function entry (program: CompletionProgram, { path, flags }: CompletionCommand): string {
  const valued = flags.filter(({ value }) => value !== undefined).flatMap(({ names }) => names)
  const choices = flags.filter((flag) => choicesOf(flag).length > 0).map((flag) =>
    `        ${flag.names.map((name) => `(${name})`).join('|')}) choices=(${
      choicesOf(flag).map(quoted).join(' ')
    }) ;;\n`
  ).join('')
  return `    ${quoted(path)})
      words_=(${subcommandsOf(program, path).map(([word, summary]) => described(word, summary)).join(' ')})
      flags_=(${flags.flatMap(({ names, help }) => names.map((name) => described(name, help))).join(' ')})
      valued_=(${valued.map(quoted).join(' ')})
${choices === '' ? '' : `      case $1 in\n${choices}      esac\n`}      ;;
`
}

/**
 * Generates the zsh completion script. Save it as `_program` in a `$fpath` folder, or load it with `source <(program
 * completion zsh)`.
 */
export function zshCompletion (program: CompletionProgram): string {
  const name = functionName(program)
  return `#compdef ${program.name}
# ${program.name} completion for zsh: source <(${program.name} completion zsh)
${name}_look() {
  words_=() flags_=() valued_=() choices=()
  case $path_ in
${program.commands.map((command) => entry(program, command)).join('')}  esac
}
${name}() {
  local path_= before= word i
  local -a words_ flags_ valued_ choices
  for ((i = 2; i < CURRENT; i++)); do
    word=\${words[i]}
    ${name}_look "$before"
    if [[ -n $before && -n \${valued_[(r)$before]} ]]; then before=; continue; fi
    before=
    if [[ $word == -* ]]; then before=$word
    elif [[ -n \${words_[(r)$word:*]} ]]; then path_="\${path_:+$path_ }$word"
    fi
  done
  ${name}_look "$before"
  if [[ -n $before && -n \${valued_[(r)$before]} ]]; then
    if (( $#choices )); then compadd -- $choices; else _files; fi
  elif [[ \${words[CURRENT]} == -* ]]; then _describe -o option flags_
  elif (( $#words_ )); then _describe command words_
  else _files
  fi
}
if [[ $funcstack[1] == ${name} ]]; then ${name} "$@"; else compdef ${name} ${program.name}; fi
`
}
