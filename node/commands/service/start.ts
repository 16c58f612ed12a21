/** `pinswarm`, or `npm start` in a clone: runs a peer with the embedded store, and sets it up at its first start. */
import { existsSync } from 'node:fs'
import { join as joinPath } from 'node:path'
import { errorText, systemClock } from '../../../src/base/component.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import { version } from '../../../src/base/version.ts'
import type { Config } from '../../../src/config/config.ts'
import { webPageWarning } from '../../../src/config/open-apis.ts'
import { JoinFailedError } from '../../../src/pinset/consensus/raft/errors.ts'
import { webUiFolder } from '../../apis/webui.ts'
import { linkBase, publicListeners } from '../../features/sharing/listeners.ts'
import { defaultFolder, folderAt, inspectFolder } from '../../folder/folder.ts'
import { localToken } from '../../folder/local-tokens.ts'
import { needsSetup, parsePeers, setUpFolder } from '../../folder/setup.ts'
import { publicNetworkNotice } from '../../ipfs/public/notice.ts'
import { loggerFromEnvironment, valueOf } from '../../observations/logger.ts'
import type { NodePeer } from '../../peer.ts'
import type { Command, Program } from '../cli/command.ts'
import { unknownCommandText, usageText } from '../cli/errors.ts'
import type { Values } from '../cli/flags.ts'
import { UsageError, versionFlag } from '../cli/flags.ts'
import { helpText } from '../cli/help.ts'
import { runProgram } from '../cli/run.ts'
import { wrapLine } from '../cli/wrap.ts'
import { clientCommands, clientFlags } from '../client.ts'
import { humanBytes } from '../ctl/format/humanize.ts'
import { invocation, quoted } from '../invocation.ts'
import { folderCommands, serviceProgram } from './commands.ts'
import type { ServiceContext } from './context.ts'
import { command, CommandError, doing, reportError } from './context.ts'
import { commonFlags, peerFlags } from './flags.ts'
import { takeFreePorts } from './free-ports.ts'
import { inviteCommand, joinDefinition } from './join/commands.ts'
import { reportJoin, unreachedText } from './join/join-report.ts'
import type { JoinFlags } from './join/join.ts'
import type { ProcessContext } from './program.ts'
import { dashboardUrl, urlOf } from './urls.ts'

const startFlags = { ...commonFlags, ...clientFlags, ...peerFlags, version: versionFlag } as const
type StartFlags = Values<typeof startFlags>

const dashboardRow = (rest: readonly string[], isTls: boolean, token: string | undefined): string =>
  existsSync(joinPath(webUiFolder(), 'index.html'))
    ? dashboardUrl(rest, isTls, token) ?? 'off: the REST API has no TCP listener'
    : 'not built. Run: npm run build'

/**
 * Returns the invite token to include in the printed dashboard URL. The token is returned only if the API has no
 * credentials configured and the output goes to a terminal that is not logged.
 */
export const shownToken = async (
  { outIsPrivate, folder }: Pick<ServiceContext, 'outIsPrivate' | 'folder'>,
  { api: { restapi } }: Pick<Config, 'api'>
): Promise<string | undefined> =>
  outIsPrivate === true && restapi?.basicAuthCredentials === null ? await localToken(folder, 'invite') : undefined

const labelWidth = 14
const pinsText = { shared: 'shared pins', all: 'all pins' }

/** Formats the summary printed at startup: the peer's details and suggested next commands. */
function readyBlock (
  peer: NodePeer,
  folder: string,
  isDefaultFolder: boolean,
  token: string | undefined,
  columns: number | undefined
): string {
  const { ipfsConnector: ipfs, consensus, api: { restapi } } = peer.config
  const isTls = restapi !== undefined && restapi.sslCertFile !== ''
  const pinswarm = `${invocation.pinswarm}${isDefaultFolder ? '' : ` -c ${quoted(folder)}`}`
  const content = ipfs.kind === 'ipfshttp'
    ? [`kubo at ${ipfs.ipfshttp.nodeMultiaddress.toString()}, using its own network settings`]
    : ipfs.helia.network === 'private'
    ? [
      'embedded store, private: content is exchanged only between the members of this cluster.',
      'A CID from the public network can be pinned only if a member (or its kubo) has it;',
      'set ipfs_connector.helia.network to "public" to fetch from the public network.'
    ]
    : publicNetworkNotice(ipfs.helia)
  const limit = ipfs.kind === 'helia'
    ? [`${humanBytes(ipfs.helia.storageMax)}. To change it:`, `${pinswarm} settings set storage-limit=500GB`]
    : []
  const { gateway } = publicListeners(peer.config)
  const gatewayLines = gateway?.listenMultiaddress.map((address) =>
    `${linkBase(peer.config, [address.toString()], null) || urlOf(address.toString())}, serving ${
      pinsText[gateway.serve]
    }`
  )
  // Scripts may read the piped output, so only a terminal gets wrapped lines and plain labels.
  const isTerminal = columns !== undefined
  const prose = (lines: readonly string[]): readonly string[] =>
    isTerminal ? wrapLine(lines.join(' '), columns - labelWidth - 2) : lines
  const warning = webPageWarning(peer.config)
  const rows: ReadonlyArray<readonly [string, readonly string[]]> = [
    [isTerminal ? 'Machine' : 'Peer', prose([`${peer.peerId.toString()} (${peer.name})`])],
    ['Cluster', [consensus.crdt.clusterName]],
    ['Addresses', peer.addresses().map(String)],
    [
      'REST API',
      peer.restAddresses().length === 0 ? ['off'] : peer.restAddresses().map((address) => urlOf(address, isTls))
    ],
    ['Dashboard', [dashboardRow(peer.restAddresses(), isTls, token)]],
    ['Settings', [`${pinswarm} settings link`]],
    ['Gateway', gatewayLines ?? []],
    ['Content', prose(content)],
    ['Storage limit', isTerminal || limit.length === 0 ? limit : [limit.join(' ')]],
    ['Folder', [folder]],
    ['Add a file', peer.config.cluster.followerMode ? [] : [`${pinswarm} add FILE`]],
    [isTerminal ? 'Add a machine' : 'A second peer', [`${pinswarm} invite`]],
    ['Warning', warning === undefined ? [] : prose([`${warning}.`])]
  ]
  return [
    '',
    `pinswarm ${version} is ready. Ctrl-C stops it.`,
    '',
    ...rows.flatMap(([label, lines]) =>
      lines.map((line, index) => `  ${(index === 0 ? label : '').padEnd(labelWidth)}${printable(line)}`)
    ),
    '',
    ''
  ].join('\n')
}

async function start (context: ServiceContext, flags: StartFlags, onReady?: (peer: NodePeer) => void): Promise<void> {
  const { folder, environment } = context
  const bootstrap = await doing('parsing --bootstrap', () => parsePeers(flags.bootstrap ?? '', '--bootstrap'))
  const isNew = await doing('loading configurations', async () => await needsSetup(folder))
  if (isNew) {
    await doing(
      'saving configuration',
      async () =>
        await setUpFolder(folder, {
          ipfs: 'helia',
          repair: true,
          manager: bootstrap.length === 0,
          environment,
          randomPorts: flags.randomports
        })
    )
    context.err(`configuration written to ${folder.config}.\n`)
  }
  // A new peer automatically picks free ports if another peer already uses the default ports.
  if (isNew || flags.randomports) await takeFreePorts(context)
  // Suggested commands can omit `-c <folder>` only if this folder is the default, both with and without
  // IPFS_CLUSTER_PATH.
  const isDefaultFolder = [environment, { HOME: environment['HOME'] }].every((each) =>
    folder.path === folderAt(defaultFolder(each)).path
  )
  const { runPeer } = await import('./run-peer.ts')
  await runPeer(context, {
    command: invocation.start,
    bootstrap,
    trust: !flags.noTrust,
    onReady: async (peer) => {
      context.out(
        readyBlock(peer, folder.path, isDefaultFolder, await shownToken(context, peer.config), context.columns)
      )
      onReady?.(peer)
    }
  })
}

async function joinAndStart (
  context: ServiceContext,
  invitation: string | undefined,
  flags: StartFlags & JoinFlags
): Promise<void> {
  const overriding = await (await import('./join/join.ts')).join(context, invitation, { ...flags, starts: true })
  if (overriding.length > 0) {
    throw new CommandError(
      'starting cluster',
      `the environment overrides the settings of the joined cluster. Unset ${overriding.join(', ')}`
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
    err: context.err
  }
  const report = reportJoin(options, { signal: stopped.signal }).catch((error: unknown) => {
    context.logger.forComponent('service').debug('stopped waiting for peer connections:', errorText(error))
  })
  try {
    await start(context, flags, (ready) => {
      peer = ready
    })
  } catch (error) {
    // If a Raft peer stopped because the cluster did not admit it, print troubleshooting hints.
    if (error instanceof Error && error.cause instanceof JoinFailedError) options.err(unreachedText(options))
    throw error
  } finally {
    stopped.abort()
    await report
  }
}

/**
 * Creates a placeholder so that a client command (see ../client.ts) appears in the help. The placeholder runs only if
 * the user puts an option for starting a peer before the command, so it reports a usage error.
 */
const listed = (name: string, client: Command): Command<ServiceContext> => ({
  summary: client.summary,
  ...client.commands
    && {
      commands: Object.fromEntries(Object.entries(client.commands).map(([word, inner]) => [word, listed(name, inner)]))
    },
  load: () =>
    Promise.reject(
      new UsageError(`options for starting pinswarm cannot be used with '${name}'. Remove them from before the command`)
    )
})

export const startProgram: Program<ServiceContext> = {
  name: 'pinswarm',
  version: `pinswarm version ${version}`,
  summary: 'Keep copies of your files on several machines',
  description: `Keeps copies of your files on several machines.

Without a command, runs pinswarm on this machine. The first start creates a cluster. Leave it running, and use a second
terminal for the commands.`,
  usage: '[command] [command options] [arguments]',
  flags: startFlags,
  hasExtendedSyntax: true,
  hasFlagsAnywhere: true,
  sections: {
    'Everyday commands': ['add', 'publish', 'ls', 'get', 'status', 'backup', 'restore'],
    Files: ['cat', 'rm', 'name', 'share', 'unshare', 'pin', 'recover'],
    Machines: ['invite', 'join', 'peers', 'settings', 'health']
  },
  examples: [
    ['', 'start pinswarm on this machine'],
    ['invite', 'print the command that adds another machine'],
    ['add -r photos', 'add a folder'],
    ['ls photos', 'list the files in it'],
    ['get photos/cat.jpg', 'download one of them'],
    ['status', 'check that the files are safe'],
    ['backup /mnt/backup', 'back up all files'],
    ['restore /mnt/backup', 'bring them back, also into a new cluster'],
    ['get --backup /mnt/backup photos', 'read one of them, without a cluster']
  ],
  notes: `--config works before and after a command. So do --host and --enc, for the commands that contact a machine.

The IPFS Cluster programs are available as \`pinswarm service\`, \`pinswarm ctl\` and \`pinswarm follow\`. They take these options only before their command.`,
  commands: {
    invite: inviteCommand,
    join: command({
      ...joinDefinition,
      summary: 'Join a cluster permanently, and start pinswarm',
      // The cast is safe, because this program sets `hasFlagsAnywhere`, so `context.flags` includes the global flags.
      run: async (context) => await joinAndStart(context, context.args[0], context.flags as StartFlags & JoinFlags)
    }),
    ...folderCommands,
    ...Object.fromEntries([...clientCommands].map(([name, client]) => [name, listed(name, client)]))
  },
  run: async (context) => await start(context, context.flags as StartFlags)
}

/** The commands to suggest when the user types an unknown one. They include subcommands such as `service daemon`. */
const suggestible: Command = { ...startProgram, commands: { ...startProgram.commands, service: serviceProgram } }

/** Runs the program and returns its exit code. */
export async function runStart (args: readonly string[], streams: ProcessContext): Promise<number> {
  return await runProgram(startProgram, args, streams, async (invoked) => {
    const { words, command: selected, args: [unknown], globals, givenGlobals, run } = invoked
    if (words.length === 0 && unknown !== undefined && ['ctl', 'service', 'follow'].includes(unknown)) {
      const message =
        `'${unknown}' must come before all options other than --config, as in: pinswarm ${unknown} [options] COMMAND`
      streams.err(usageText(startProgram.name, [unknown], new UsageError(message)))
      return 1
    }
    if (selected.commands !== undefined && unknown !== undefined) {
      streams.err(unknownCommandText(words, words.length === 0 ? suggestible : selected, unknown))
      return 1
    }
    const misplaced = Object.keys(clientFlags).find((key) => givenGlobals.has(key))
    if (misplaced !== undefined) {
      const reason = words.length === 0 ? 'needs a command, such as status' : `cannot be used with '${words.join(' ')}'`
      streams.err(usageText(startProgram.name, words, new UsageError(`--${misplaced} ${reason}`)))
      return 1
    }
    if (selected.run === undefined) {
      streams.out(helpText(startProgram.name, words, selected))
      return 0
    }
    const { config, loglevel, debug } = globals as StartFlags
    const { environment } = streams
    // The default level is `warn`, except for the `state` commands, which log their results at info level.
    const level = loglevel ?? valueOf(environment, 'IPFS_CLUSTER_LOG_LEVEL')
      ?? (valueOf(environment, 'GOLOG_LOG_LEVEL') === undefined && words[0] !== 'state' ? 'warn' : undefined)
    const logger = await doing(
      'setting the log level',
      () => loggerFromEnvironment({ loglevel: level, debug }, environment)
    )
    return await run({
      ...streams,
      program: startProgram.name,
      logger,
      folder: folderAt(config ?? defaultFolder(environment))
    })
  }).catch((error: unknown) => reportError(startProgram.name, error, streams))
}
