/**
 * Defines the commands and flags of `ipfs-cluster-follow`. Each command is implemented in its own file in this folder.
 */
import { Command, CommanderError, Option } from 'commander'
import { errorText } from '../../../src/component.ts'
import { version } from '../../../src/version.ts'
import { configureCommand, normalizeFlags } from '../arguments.ts'
import { CommandError } from '../service/context.ts'
import type { ProcessContext } from '../service/program.ts'
import { listClusters } from './clusters.ts'
import type { FollowContext } from './context.ts'
import { clusterFolder, FollowError, followFolder, programName } from './context.ts'
import { clusterExamples, description, examples, runHelp, settingsHelp } from './help.ts'
import type { InitFlags } from './init.ts'
import type { RunFlags } from './run.ts'

const withSettings = (command: Command): Command =>
  command
    .option(
      '--ipfs <kubo|helia>',
      'what keeps the content: a kubo, or helia, the embedded store (default: what the configuration names)'
    )
    .option('--max-storage <size>', 'keep no more than this of the cluster, as "75GB" or "500MiB" (default: all of it)')
    .addOption(new Option('--gateway <url>', 'gateway for names and IPFS paths [$IPFS_GATEWAY]').hideHelp())

/** Defines the subcommands for one cluster. Each passes its exit code to `done`. */
export function clusterProgram (context: FollowContext, done: (code: number) => void): Command {
  const { name } = context
  const program = new Command(`${programName} ${name}`).description(`Follower peer management for "${name}"`)
    .addHelpText('after', clusterExamples(name))
    .enablePositionalOptions().allowExcessArguments()
    .action(async () => {
      done(await (await import('./info.ts')).info(context))
    })
  program.command('info').description('display information for this peer').allowExcessArguments()
    .action(async () => {
      done(await (await import('./info.ts')).info(context))
    })
  withSettings(
    program.command('init').argument('[template_URL]', 'http(s) URL of the configuration, DNSLink name, or IPFS path')
      .description('initialize the follower peer')
  )
    .addHelpText('after', settingsHelp)
    .action(async (url: string | undefined, flags: InitFlags) => {
      done(await (await import('./init.ts')).init(context, url, flags))
    })
  withSettings(program.command('run').description('run the follower peer').allowExcessArguments())
    .option('--init <URL>', 'initialize cluster peer with the given URL before running')
    .option('--resync', "where Go's program has its state: begin without it, and get the pinset from the cluster")
    .addHelpText('after', runHelp + settingsHelp)
    // Import lazily, because the peer and its libraries are slow to load.
    .action(async (flags: RunFlags) => {
      done(await (await import('./run.ts')).run(context, flags))
    })
  program.command('list').description("list items in the peer's pinset, with how far it is where it runs")
    .allowExcessArguments()
    .action(async () => {
      done(await (await import('./list.ts')).list(context))
    })
  return program
}

function rootProgram (
  run: (name: string | undefined, rest: readonly string[], base: string | undefined) => Promise<void>
): Command {
  const program = new Command(programName)
    .usage('[global options] <clusterName> [command] [options]')
    .description(description).addHelpText('after', examples)
    .option(
      '-c, --config <folder>',
      'folder with the configurations and data of followers [$IPFS_CLUSTER_PATH] (default: ~/.ipfs-cluster-follow)'
    )
    .version(`${programName} version ${version}`, '-v, --version', 'print the version')
    .argument('[clusterName]').argument('[rest...]').passThroughOptions().enablePositionalOptions()
  return program.action(async (name: string | undefined, rest: readonly string[]) => {
    await run(name, rest, program.opts<{ readonly config?: string }>().config)
  })
}

/** Runs the program and returns its exit code. */
export async function runFollow (args: readonly string[], streams: ProcessContext): Promise<number> {
  let code = 0
  const program = rootProgram(async (name, rest, config) => {
    const base = config ?? followFolder(streams.environment)
    if (name === undefined) {
      streams.out(await listClusters(base))
      return
    }
    const inner = clusterProgram({ ...streams, name, folder: clusterFolder(base, name) }, (given) => {
      code = given
    })
    configureCommand(inner, streams)
    await inner.parseAsync(normalizeFlags(rest, inner), { from: 'user' })
  })
  configureCommand(program, streams)
  try {
    await program.parseAsync(normalizeFlags(args, program), { from: 'user' })
    return code
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode
    if (error instanceof CommandError) {
      streams.tell(`${error.message}\n`)
      return error.exitCode
    }
    streams.tell(error instanceof FollowError ? `${error.message}\n` : `error : ${errorText(error)}\n`)
    return 1
  }
}
