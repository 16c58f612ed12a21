/** `ipfs-cluster-service completion`. */
import type { Command } from 'commander'
import { completionScript } from '../completion/script.ts'
import type { CompletionCommand } from '../completion/words.ts'
import type { ServiceContext } from './context.ts'
import { doing } from './context.ts'

/** Describes a command and all its subcommands for completion. */
function commandsFrom (command: Command, path: string): readonly CompletionCommand[] {
  const flags = command.options.map(({ long, short, flags: text, description }) => ({
    names: [short, long].flatMap((name) => name ?? []).toSorted((a, b) => b.length - a.length),
    value: /<(.+)>/.exec(text)?.[1],
    help: description
  }))
  return [
    {
      path,
      summary: command.description(),
      flags: [...flags, { names: ['--help', '-h'], value: undefined, help: 'explain the command' }]
    },
    ...command.commands.flatMap((inner) => commandsFrom(inner, `${path} ${inner.name()}`.trim()))
  ]
}

export async function completion (context: ServiceContext, shell: string, program: Command): Promise<void> {
  context.out(
    await doing(
      'printing the completion',
      () => completionScript(shell, { name: program.name(), commands: commandsFrom(program, '') })
    )
  )
}
