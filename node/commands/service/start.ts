/** `pinswarm`, or `npm start` in a clone: runs a peer with the embedded store, and sets it up at its first start. */
import { Command, CommanderError } from 'commander'
import { existsSync } from 'node:fs'
import { join as joinPath } from 'node:path'
import { errorText, systemClock } from '../../../src/component.ts'
import type { Config } from '../../../src/config/config.ts'
import { printable } from '../../../src/encoding/printable.ts'
import { version } from '../../../src/version.ts'
import { webUiFolder } from '../../apis/webui.ts'
import { defaultFolder, folderAt, inspectFolder } from '../../folder/folder.ts'
import { inviteToken } from '../../folder/invite-token.ts'
import { exists, parsePeers, setUpFolder } from '../../folder/setup.ts'
import { loggerFromEnvironment, valueOf } from '../../observations/logger.ts'
import type { NodePeer } from '../../peer.ts'
import { commands, groups } from '../ctl/commands.ts'
import { invocation, quoted } from '../invocation.ts'
import type { ServiceContext } from './context.ts'
import { CommandError, doing } from './context.ts'
import { takeFreePorts } from './free-ports.ts'
import { inviteOptions } from './join/invite-options.ts'
import type { InviteFlags } from './join/invite.ts'
import { joinOptions } from './join/join-options.ts'
import { reportJoin, unreachedText } from './join/join-report.ts'
import type { JoinFlags } from './join/join.ts'
import type { ProcessContext } from './program.ts'
import { dashboardUrl, urlOf } from './urls.ts'

interface StartFlags {
  readonly config?: string
  readonly loglevel?: string
  readonly debug?: boolean
  readonly bootstrap?: string
  readonly randomports?: boolean
  readonly trust?: boolean
}

const dashboardRow = (rest: readonly string[], isTls: boolean, token: string | undefined): string =>
  existsSync(joinPath(webUiFolder(), 'index.html'))
    ? dashboardUrl(rest, isTls, token) ?? 'off: the REST API listens on no port'
    : 'not built: npm run build:webui'

/**
 * Returns the invite token to include in the printed dashboard URL. Returns undefined unless the output goes to a
 * terminal that is not logged and the API has no credentials configured.
 */
export const shownToken = async (
  { outIsPrivate, folder }: Pick<ServiceContext, 'outIsPrivate' | 'folder'>,
  { api: { restapi } }: Pick<Config, 'api'>
): Promise<string | undefined> =>
  outIsPrivate === true && restapi?.basicAuthCredentials === null ? await inviteToken(folder) : undefined

/** Formats the summary printed at startup: the peer's details and suggested next commands. */
function readyBlock (peer: NodePeer, folder: string, isDefaultFolder: boolean, token: string | undefined): string {
  const { ipfsConnector: ipfs, consensus, api: { restapi } } = peer.config
  const isTls = restapi !== undefined && restapi.sslCertFile !== ''
  const pinswarm = `${invocation.pinswarm}${isDefaultFolder ? '' : ` -c ${quoted(folder)}`}`
  const content = ipfs.kind === 'ipfshttp'
    ? [`kubo at ${ipfs.ipfshttp.nodeMultiaddress.toString()}, on the networks that kubo is on`]
    : ipfs.helia.network === 'private'
    ? [
      'embedded store, private: content moves between the members of this cluster only.',
      'A CID from the public network is pinned only when a member (or its kubo) has it;',
      'set ipfs_connector.helia.network to "public" to fetch from everybody.'
    ]
    : [
      'embedded store, public: content also moves over the public IPFS network.',
      'Any CID can be pinned, and what this peer keeps can be fetched by everybody.'
    ]
  const rows: ReadonlyArray<readonly [string, readonly string[]]> = [
    ['Peer', [`${peer.peerId.toString()} (${peer.name})`]],
    ['Cluster', [consensus.crdt.clusterName]],
    ['Addresses', peer.addresses().map(String)],
    [
      'REST API',
      peer.restAddresses().length === 0 ? ['off'] : peer.restAddresses().map((address) => urlOf(address, isTls))
    ],
    ['Dashboard', [dashboardRow(peer.restAddresses(), isTls, token)]],
    ['Content', content],
    ['Folder', [folder]],
    ['Add a file', [`${pinswarm} add FILE`]],
    ['A second peer', [`${pinswarm} invite`]]
  ]
  return [
    '',
    `pinswarm ${version} is ready. Ctrl-C stops it.`,
    '',
    ...rows.flatMap(([label, lines]) =>
      lines.map((line, index) => `  ${(index === 0 ? label : '').padEnd(14)}${printable(line)}`)
    ),
    '',
    ''
  ].join('\n')
}

async function start (context: ServiceContext, flags: StartFlags, onReady?: (peer: NodePeer) => void): Promise<void> {
  const { folder, environment } = context
  const bootstrap = await doing('parsing --bootstrap', () => parsePeers(flags.bootstrap ?? '', '--bootstrap'))
  const isNew = !await exists(folder.config)
  if (isNew) {
    await doing(
      'saving configuration',
      async () =>
        await setUpFolder(folder, {
          ipfs: 'helia',
          environment,
          randomPorts: flags.randomports
        })
    )
    context.tell(`configuration written to ${folder.config}.\n`)
  }
  // A new peer automatically picks free ports if another peer already uses the default ports.
  if (isNew || flags.randomports === true) await takeFreePorts(context)
  // The printed commands omit `-c` only if this folder is the default both in this shell and in a shell without
  // IPFS_CLUSTER_PATH.
  const isDefaultFolder = [environment, { HOME: environment['HOME'] }].every((each) =>
    folder.path === folderAt(defaultFolder(each)).path
  )
  const { runPeer } = await import('./run-peer.ts')
  await runPeer(context, {
    command: invocation.start,
    bootstrap,
    trust: flags.trust !== false,
    onReady: async (peer) => {
      context.out(readyBlock(peer, folder.path, isDefaultFolder, await shownToken(context, peer.config)))
      onReady?.(peer)
    }
  })
}

async function joinAndStart (
  context: ServiceContext,
  invitation: string | undefined,
  flags: StartFlags & JoinFlags
): Promise<void> {
  const winners = await (await import('./join/join.ts')).join(context, invitation, flags)
  if (winners.length > 0) {
    throw new CommandError(
      'starting cluster',
      `the peer is not started: with ${winners.join(', ')} set it would not be in that cluster`
    )
  }
  const { config } = await doing(
    'loading configurations',
    async () => await inspectFolder(context.folder, context.environment)
  )
  let peer: NodePeer | undefined
  const stopped = new AbortController()
  const options = {
    addresses: config.cluster.peerAddresses,
    cluster: () => peer?.cluster,
    clock: systemClock,
    tell: context.tell
  }
  const report = reportJoin(options, { signal: stopped.signal }).catch((error: unknown) => {
    context.logger.forComponent('service').debug('stopped counting the members:', errorText(error))
  })
  try {
    await start(context, flags, (ready) => {
      peer = ready
    })
  } catch (error) {
    // A Raft peer stops if the cluster does not admit it.
    if (errorText(error).includes('could not join')) context.tell(unreachedText(options))
    throw error
  } finally {
    stopped.abort()
    await report
  }
}

/** The commands of `ipfs-cluster-ctl` that the help lists. */
const daily = ['add', 'cat', 'get', 'pin', 'status', 'peers', 'id']

/**
 * Registers the client commands (see ../client.ts) so that the help lists them. The actions registered here only print
 * an error. They are reached if a client command follows an option that applies only to starting a peer.
 */
function listClientCommands (program: Command): void {
  for (const name of daily) {
    const inner = commands.flatMap((each) => each.name.startsWith(`${name} `) ? each.name.slice(name.length + 1) : [])
    const summary = commands.find((each) => each.name === name)?.summary ?? `${groups[name]}: ${inner.join(', ')}`
    program.command(name).description(summary.replace(/^./, (first) => first.toLowerCase()))
      .allowUnknownOption().allowExcessArguments()
      .action(() => program.error(`error: an option before '${name}' applies only to starting a peer`))
  }
}

const help = `
Commands use the peer that runs in the folder. Before the command, --host
<multiaddr> selects another peer, and --enc json prints JSON.
More commands: recover, health, ipfs, rewards. The IPFS Cluster programs are
available as pinswarm service, pinswarm ctl and pinswarm follow.

Examples:
  pinswarm                  start a peer; use a second terminal for the commands
  pinswarm add -r photos    add a folder
  pinswarm invite           print the command with which another machine joins
  pinswarm add --help       explain a command
`

/** Runs the program and returns its exit code. */
export async function runStart (args: readonly string[], streams: ProcessContext): Promise<number> {
  const program = new Command('pinswarm')
  const context = async (): Promise<ServiceContext> => {
    const flags = program.opts<StartFlags>()
    const { environment } = streams
    const logger = await doing(
      'setting the log level',
      () =>
        loggerFromEnvironment({
          loglevel: flags.loglevel ?? valueOf(environment, 'IPFS_CLUSTER_LOG_LEVEL')
            ?? (valueOf(environment, 'GOLOG_LOG_LEVEL') === undefined ? 'warn' : undefined),
          debug: flags.debug
        }, environment)
    )
    return { ...streams, logger, folder: folderAt(flags.config ?? defaultFolder(environment)) }
  }
  program
    .description('Without a command, runs an IPFS Cluster peer, and sets it up at its first start.')
    .option('-c, --config <folder>', 'configuration and data folder [$IPFS_CLUSTER_PATH] (default: ~/.ipfs-cluster)')
    .option('-j, --bootstrap <multiaddresses>', 'members to join through, separated by commas, for this run')
    .option('--no-trust', 'do not trust the members given by --bootstrap')
    .option('--randomports', 'listen on free ports in place of those that another program has, and keep them')
    .option('-l, --loglevel <levels>', 'level, or facility:level, separated by commas [$IPFS_CLUSTER_LOG_LEVEL]')
    .option('-d, --debug', 'log everything')
    .version(`pinswarm version ${version}`, '-v, --version', 'print the version')
    .helpCommand(true).addHelpText('after', help).showHelpAfterError('See: pinswarm --help')
    .exitOverride().configureOutput({ writeOut: streams.out, writeErr: streams.tell })
    .action(async () => {
      const [word] = program.args
      if (word !== undefined) program.error(`error: unknown command '${word}'`)
      await start(await context(), program.opts<StartFlags>())
    })
  listClientCommands(program)
  inviteOptions(program.command('invite')).action(async (flags: InviteFlags) => {
    await (await import('./join/invite.ts')).invite(await context(), flags)
  })
  joinOptions(program.command('join')).action(async (invitation: string | undefined, flags: JoinFlags) => {
    await joinAndStart(await context(), invitation, { ...program.opts<StartFlags>(), ...flags })
  })
  // Set this option after defining the subcommands, so that they do not inherit it.
  program.allowExcessArguments()
  try {
    await program.parseAsync(args, { from: 'user' })
    return 0
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode
    streams.tell(`${error instanceof CommandError ? error.message : `error : ${String(error)}`}\n`)
    return 1
  }
}
