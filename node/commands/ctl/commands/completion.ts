/** `ipfs-cluster-ctl completion`. */
import { completionScript } from '../../completion/script.ts'
import type { CompletionCommand, CompletionFlag } from '../../completion/words.ts'
import type { Command, CommandEntry, Flags } from '../command.ts'
import { command, UsageError } from '../command.ts'
import { globalFlags } from '../globals.ts'
import { flagNames } from '../parse.ts'

const help: CompletionFlag = { names: ['--help', '-h'], value: undefined, help: 'explain the command' }

const flagsOf = (flags: Flags): readonly CompletionFlag[] => [
  ...Object.entries(flags).map(([key, flag]) => ({ names: flagNames(key, flag), value: flag.value, help: flag.help })),
  help
]

type Groups = Readonly<Record<string, string>>

/** Describes the program, its groups and its commands for completion. */
async function allCommands (commands: readonly CommandEntry[], groups: Groups): Promise<readonly CompletionCommand[]> {
  const loaded = await Promise.all(
    commands.map(async ({ name, summary, load }) => ({ path: name, summary, flags: flagsOf((await load()).flags) }))
  )
  return [
    { path: '', summary: '', flags: flagsOf(globalFlags) },
    ...Object.entries(groups).map(([path, summary]) => ({ path, summary, flags: [help] })),
    ...loaded
  ]
}

export const completion = (commands: readonly CommandEntry[], groups: Groups): Command => command({
  usage: 'bash|zsh|fish',
  description: 'Prints a script that makes a shell complete commands, options and their values.',
  examples: [
    ['completion bash >> ~/.bashrc', 'every new bash; or source it'],
    ['completion zsh > ~/.zfunc/_ipfs-cluster-ctl', 'where ~/.zfunc is in $fpath'],
    ['completion fish > ~/.config/fish/completions/ipfs-cluster-ctl.fish', 'every new fish']
  ],
  flags: {},
  run: async ({ args, out }) => {
    const program = { name: 'ipfs-cluster-ctl', commands: await allCommands(commands, groups) }
    let script: string
    try {
      script = completionScript(args[0] ?? '', program)
    } catch (cause) {
      throw cause instanceof RangeError ? new UsageError(`error : ${cause.message}`, { cause }) : cause
    }
    await out.text(script)
  }
})
