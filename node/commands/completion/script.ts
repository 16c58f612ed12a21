/** Generates shell completion scripts. */
import type { Definition, Program } from '../cli/command.ts'
import { allCommands, loaded } from '../cli/command.ts'
import { flagNames, helpFlag } from '../cli/flags.ts'
import { bashCompletion } from './bash.ts'
import { fishCompletion } from './fish.ts'
import type { CompletionProgram } from './words.ts'
import { zshCompletion } from './zsh.ts'

const shells: Readonly<Record<string, (program: CompletionProgram) => string>> = {
  bash: bashCompletion,
  zsh: zshCompletion,
  fish: fishCompletion
}

/** Returns the completion script for `shell`. Throws RangeError if the shell is not supported. */
export async function completionScript (shell: string, program: Program): Promise<string> {
  const write = Object.hasOwn(shells, shell) ? shells[shell] : undefined
  if (write === undefined) {
    throw new RangeError(`unsupported shell. Supported shells: ${Object.keys(shells).join(', ')}`)
  }
  const commands = allCommands(program).map(async ([words, command]) => ({
    path: words.join(' '),
    summary: command.summary,
    flags: Object.entries({ ...(await loaded(command)).flags, help: helpFlag })
      .map(([key, flag]) => ({ ...flag, names: flagNames(key, flag) }))
  }))
  return write({ name: program.name, commands: await Promise.all(commands) })
}

/** Returns the help of the `completion` command of the named program. */
export const completionHelp = (name: string): Pick<Definition<never>, 'usage' | 'description' | 'examples'> => ({
  usage: '<bash|zsh|fish>',
  description: `Prints a shell script that completes commands, options and option values. To load it into the current
bash session, run \`source <(${name} completion bash)\`.`,
  examples: [
    ['completion bash >> ~/.bashrc', 'install completion for bash'],
    [`completion zsh > ~/.zfunc/_${name}`, 'install completion for zsh; ~/.zfunc must be in $fpath'],
    [`completion fish > ~/.config/fish/completions/${name}.fish`, 'install completion for fish']
  ]
})
