/** Defines the commands and flags of `ipfs-cluster-service`. Each command is implemented in its own file. */
import { Command, CommanderError } from 'commander'
import { errorText } from '../../../src/component.ts'
import { version } from '../../../src/version.ts'
import { loggerFromEnvironment } from '../../observations/logger.ts'
import { configureCommand, normalizeFlags } from '../arguments.ts'
import type { ConfigCheckFlags } from './config-check.ts'
import type { ConfigExportFlags } from './config-export.ts'
import type { ServiceContext } from './context.ts'
import { CommandError, doing } from './context.ts'
import type { DaemonFlags } from './daemon.ts'
import {
  completionHelp,
  configCheckHelp,
  configExportHelp,
  dotHelp,
  finishHelp,
  infoHelp,
  markCleanHelp,
  markDirtyHelp,
  repairHelp,
  rotateHelp,
  tokenHelp
} from './help.ts'
import type { InitFlags } from './init.ts'
import { inviteOptions } from './join/invite-options.ts'
import type { InviteFlags } from './join/invite.ts'
import { joinOptions } from './join/join-options.ts'
import type { JoinFlags } from './join/join.ts'
import type { RewardsInitFlags } from './rewards-init.ts'
import type { RotateFlags } from './secret.ts'
import type { ImportFlags } from './state/import.ts'
import type { CreateFlags } from './token.ts'

export type ProcessContext = Pick<
  ServiceContext,
  | 'stdin'
  | 'out'
  | 'write'
  | 'tell'
  | 'environment'
  | 'onSignal'
  | 'serving'
  | 'hasTerminal'
  | 'outIsTerminal'
  | 'outIsPrivate'
  | 'exitNow'
>
interface GlobalFlags {
  readonly config?: string
  readonly loglevel?: string
  readonly debug?: boolean
}

/**
 * Builds the command tree. Commands are imported on demand, because they and their libraries are slow to load.
 * `context` is created lazily too, because it depends on the global flags.
 */
export function serviceProgram (streams: ProcessContext): Command {
  const program = new Command('ipfs-cluster-service')
  const context = async (): Promise<ServiceContext> => {
    const flags = program.opts<GlobalFlags>()
    const { environment } = streams
    const loglevel = flags.loglevel ?? environment['IPFS_CLUSTER_LOG_LEVEL']
    const logger = await doing(
      'setting the log level',
      () => loggerFromEnvironment({ loglevel, debug: flags.debug }, environment)
    )
    const { defaultFolder, folderAt } = await import('../../folder/folder.ts')
    return { ...streams, logger, folder: folderAt(flags.config ?? defaultFolder(environment)) }
  }
  program
    .description(
      'A peer of an IPFS cluster: keeps a shared set of pins with the other members and makes its own IPFS hold its share.'
    )
    .option('-c, --config <folder>', 'configuration and data folder [$IPFS_CLUSTER_PATH] (default: ~/.ipfs-cluster)')
    .option('-f, --force', 'accepted for compatibility: commands have a --force of their own')
    .option('-d, --debug', 'log everything')
    .option('-l, --loglevel <levels>', 'level, or facility:level, separated by commas [$IPFS_CLUSTER_LOG_LEVEL]')
    .version(`ipfs-cluster-service version ${version}`, '-v, --version', 'print the version')
    .enablePositionalOptions()
    // Show the help if the command is missing or unknown.
    .allowExcessArguments()
    .action(() => {
      throw new CommanderError(1, 'commander.help', program.helpInformation())
    })
  program.command('init').argument('[source]', 'URL of a configuration to use instead of a file')
    .description('create a configuration, and an identity unless there is one')
    .option('--consensus <crdt|raft>', 'crdt: peers come and go; raft: a few servers, one order', 'crdt')
    .option('--datastore <leveldb|pebble|badger3|badger>', 'the others are kept for a Go peer, and not used', 'leveldb')
    .option('--ipfs <kubo|helia>', 'kubo (over HTTP) or helia (the embedded store)', 'kubo')
    .option('-s, --custom-secret', 'ask for the cluster secret')
    .option('--peers <multiaddresses>', 'members to know and trust, separated by commas')
    .option('-f, --force', 'overwrite a configuration without asking')
    .option('--randomports', 'listen on free ports instead of the usual ones')
    .action(async (source: string | undefined, flags: InitFlags) => {
      await (await import('./init.ts')).init(await context(), source, flags)
    })
  program.command('daemon').description('run the peer')
    .option('-j, --bootstrap <multiaddresses>', 'members to join through, separated by commas')
    .option('--no-trust', 'do not trust the members given by --bootstrap')
    .option('--resync', 'where a Go peer has its state: begin without it, and get the pinset from the other members')
    .option('--randomports', 'listen on free ports in place of those that another program has, and keep them')
    .option('--stats', 'serve figures to Prometheus, as observations.metrics.enable_stats does')
    .option('--tracing', 'send traces to observations.tracing.otlp_endpoint, as enable_tracing does')
    .option('-u, --upgrade', 'accepted for compatibility')
    .option('-x, --leave', 'with Raft: leave the cluster when this peer stops')
    .action(async (flags: DaemonFlags) => {
      await (await import('./daemon.ts')).daemon(await context(), flags)
    })
  inviteOptions(program.command('invite'))
    .action(async (flags: InviteFlags) => {
      await (await import('./join/invite.ts')).invite(await context(), flags)
    })
  joinOptions(program.command('join')).action(async (invitation: string | undefined, flags: JoinFlags) => {
    await (await import('./join/join.ts')).join(await context(), invitation, flags)
  })
  const state = program.command('state').description('the pinset of this peer; its daemon must be stopped')
  state.command('export').description('write the pinset, one JSON object a line').option(
    '-f, --file <path>',
    'where to (default: stdout)'
  )
    .action(async (flags: { readonly file?: string }) => {
      await (await import('./state/export.ts')).stateExport(await context(), flags.file)
    })
  state.command('import').description('replace the pinset by an export').argument(
    '[file]',
    'where from (default: stdin)'
  )
    .option('-f, --force', 'do not ask')
    .option('--rmin, --replication-min <n>', 'replication factor min of every pin')
    .option('--rmax, --replication-max <n>', 'replication factor max of every pin')
    .option('--allocs, --allocations <peers>', 'allocations of every pin: peer IDs, separated by commas')
    .action(async (file: string | undefined, flags: ImportFlags) => {
      await (await import('./state/import.ts')).stateImport(await context(), file, flags)
    })
  state.command('cleanup').description('remove the pinset').option('-f, --force', 'do not ask')
    .action(async (flags: { readonly force?: boolean }) => {
      await (await import('./state/cleanup.ts')).stateCleanup(await context(), flags.force === true)
    })
  state.command('raft').description('the Raft log behind the pinset')
    .command('info').description('print the term and index of the last entry, the number of pins, and the voters')
    .action(async () => {
      await (await import('./state/raft.ts')).raftInfo(await context())
    })
  const crdt = state.command('crdt').description('the CRDT state behind the pinset: what it is, and mending it')
  crdt.command('info').description('print heads, height and whether blocks are missing').addHelpText('after', infoHelp)
    .action(async () => {
      await (await import('./state/crdt.ts')).crdtInfo(await context())
    })
  crdt.command('dot').description('write the DAG of changes as a Graphviz file').option(
    '-f, --file <path>',
    'where to (default: stdout)'
  ).addHelpText('after', dotHelp)
    .action(async (flags: { readonly file?: string }) => {
      await (await import('./state/crdt.ts')).crdtDot(await context(), flags.file)
    })
  crdt.command('mark-dirty').description('have the next start look for missing blocks').addHelpText(
    'after',
    markDirtyHelp
  )
    .action(async () => {
      await (await import('./state/crdt.ts')).crdtMark(await context(), true)
    })
  crdt.command('mark-clean').description('take that mark away').addHelpText('after', markCleanHelp)
    .action(async () => {
      await (await import('./state/crdt.ts')).crdtMark(await context(), false)
    })
  crdt.command('repair').description('mend a damaged store: keep what is readable, make the pinset anew of its blocks')
    .addHelpText('after', repairHelp)
    .action(async () => {
      await (await import('./state/crdt.ts')).crdtRepair(await context())
    })
  const secret = program.command('secret').description(
    'change the cluster secret, member by member, while the cluster runs'
  )
  secret.command('rotate').description(
    'give this peer a new secret, and keep the old one for members that do not have the new one yet'
  ).addHelpText('after', rotateHelp)
    .option(
      '-s, --custom-secret',
      'ask for the new secret, which another member has made (default: make one, and print it)'
    )
    .action(async (flags: RotateFlags) => {
      await (await import('./secret.ts')).rotate(await context(), flags)
    })
  secret.command('finish').description('forget the old secret, once every member has the new one').addHelpText(
    'after',
    finishHelp
  )
    .action(async () => {
      await (await import('./secret.ts')).finish(await context())
    })
  const identity = program.command('identity').description('who this peer is to the others')
  identity.command('new').description(
    'give a copied folder an identity of its own, and keep the former one in a file; the daemon must be stopped'
  )
    .action(async () => {
      await (await import('./identity.ts')).newIdentity(await context())
    })
  const token = program.command('token').description('API tokens that allow less than a login').addHelpText(
    'after',
    tokenHelp
  )
  token.command('create').argument('<name>', 'of whom it is; pins that are made with it say so').description(
    'make a token and print it'
  )
    .requiredOption(
      '--scope <scopes>',
      'what it allows: read, pin, unpin, invite (join links with the secret), admin (everything), separated by commas'
    )
    .option('--expires <duration>', 'from when on it is refused, such as 720h (default: never)')
    .option('--name-prefix <text>', 'it pins and unpins only what has a name that begins so')
    .option('--max-pins <n>', 'pins that its owner may have')
    .action(async (name: string, flags: CreateFlags) => {
      await (await import('./token.ts')).createToken(await context(), name, flags)
    })
  token.command('ls').description('list tokens, without their secrets').action(async () => {
    await (await import('./token.ts')).listTokens(await context())
  })
  token.command('revoke').argument('<id>', 'as `token ls` lists it').description('have it refused from now on')
    .action(async (id: string) => {
      await (await import('./token.ts')).revokeToken(await context(), id)
    })
  const rewards = program.command('rewards').description('pay node owners for what they provably store')
  rewards.command('init').description('make this peer the payer and the auditor, and write rewards.json')
    .requiredOption('--rate <amount>', 'what one TiB earns in a day, such as 0.08')
    .requiredOption('--pool <amount>', 'the most that is paid in a day, such as 10')
    .requiredOption('--unit <name>', 'of both amounts, such as EUR')
    .option('--only-this-peer-pins', 'set consensus.crdt.trusted_peers to this peer alone')
    .action(async (flags: RewardsInitFlags) => {
      await (await import('./rewards-init.ts')).rewardsInit(await context(), flags)
    })
  const config = program.command('config').description('the configuration of this peer')
  config.command('check').description('tell all that daemon would refuse or warn about, and start nothing').addHelpText(
    'after',
    configCheckHelp
  )
    .option('--resync', 'as a check of `daemon --resync`')
    .action(async (flags: ConfigCheckFlags) => {
      await (await import('./config-check.ts')).configCheck(await context(), flags)
    })
  config.command('export').description('print it as a Go peer takes it').addHelpText('after', configExportHelp)
    .option('--for <go>', 'whose program is to run on it', 'go')
    .option('-f, --file <path>', 'where to (default: stdout)')
    .action(async (flags: ConfigExportFlags) => {
      await (await import('./config-export.ts')).configExport(await context(), flags)
    })
  program.command('completion').argument('<shell>', 'bash, zsh or fish').description(
    'print the completion of this program for a shell'
  )
    .addHelpText('after', completionHelp)
    .action(async (shell: string) => {
      await (await import('./completion.ts')).completion(await context(), shell, program)
    })
  program.command('version').description('print the version').action(async () => {
    ;(await import('./version.ts')).printVersion(await context())
  })
  return program
}

/** Runs the program and returns its exit code. */
export async function runService (args: readonly string[], streams: ProcessContext): Promise<number> {
  const program = serviceProgram(streams)
  configureCommand(program, streams)
  try {
    await program.parseAsync(normalizeFlags(args, program), { from: 'user' })
    return 0
  } catch (error) {
    if (error instanceof CommandError) {
      streams.tell(`${error.message}\n`)
      return error.exitCode
    }
    if (!(error instanceof CommanderError)) {
      streams.tell(`error : ${errorText(error)}\n`)
      return 1
    }
    if (error.code === 'commander.help' && error.exitCode === 1 && error.message !== '(outputHelp)') {
      streams.out(error.message)
    }
    return error.exitCode
  }
}
