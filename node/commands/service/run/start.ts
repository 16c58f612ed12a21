/** Runs a peer with the embedded store, and sets it up at its first start. */
import { existsSync } from 'node:fs'
import { join as joinPath } from 'node:path'
import { errorText, systemClock } from '../../../../src/base/component.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { version } from '../../../../src/base/version.ts'
import type { Config } from '../../../../src/config/config.ts'
import { webPageWarning } from '../../../../src/config/open-apis.ts'
import { JoinFailedError } from '../../../../src/pinset/consensus/raft/errors.ts'
import { webUiFolder } from '../../../apis/webui.ts'
import { linkBase, publicListeners } from '../../../features/sharing/listeners.ts'
import { inspectFolder } from '../../../folder/folder.ts'
import { localToken } from '../../../folder/local-tokens.ts'
import { needsSetup, parsePeers, setUpFolder } from '../../../folder/setup.ts'
import { publicNetworkNotice } from '../../../ipfs/public/notice.ts'
import type { NodePeer } from '../../../node-peer.ts'
import { wrapLine } from '../../cli/wrap.ts'
import { humanBytes } from '../../ctl/format/humanize.ts'
import { followerWarning } from '../../follower-folder.ts'
import type { ServiceContext } from '../context.ts'
import { CommandError, doing } from '../context.ts'
import { commandFor } from '../folder-command.ts'
import { takeFreePorts } from '../free-ports.ts'
import { reportJoin, unreachedText } from '../join/join-report.ts'
import type { JoinFlags } from '../join/join.ts'
import type { StartFlags } from '../start-flags.ts'
import { dashboardUrl, urlOf } from '../urls.ts'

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
  pinswarm: string,
  token: string | undefined,
  columns: number | undefined
): string {
  const { ipfsConnector: ipfs, consensus, api: { restapi } } = peer.config
  const isTls = restapi !== undefined && restapi.sslCertFile !== ''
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
      peer.restAddresses().length === 0
        ? ['off']
        : peer.restAddresses().map((address) => address.includes('/p2p/') ? address : urlOf(address, isTls))
    ],
    ['Dashboard', [dashboardRow(peer.restAddresses(), isTls, token)]],
    ['Settings', [`${pinswarm} settings link`]],
    ['Gateway', gatewayLines ?? []],
    ['Content', prose(content)],
    ['Storage limit', isTerminal || limit.length === 0 ? limit : [limit.join(' ')]],
    ['Folder', [folder]],
    ['Add a file', peer.config.cluster.followerMode ? [] : [`${pinswarm} add FILE`]],
    [
      isTerminal ? 'Add a machine' : 'A second peer',
      isTerminal && peer.config.cluster.followerMode ? [] : [`${pinswarm} invite`]
    ],
    ['Keep running', [`${pinswarm} autostart on`]],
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

export async function start (
  context: ServiceContext,
  flags: StartFlags,
  onReady?: (peer: NodePeer) => void
): Promise<void> {
  const { folder, environment } = context
  const warning = await followerWarning(context)
  if (warning !== undefined) throw new CommandError('', warning)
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
  const { runPeer } = await import('./run-peer.ts')
  await runPeer(context, {
    command: commandFor(context),
    bootstrap,
    trust: !flags.noTrust,
    onReady: async (peer) => {
      context.out(
        readyBlock(peer, folder.path, commandFor(context), await shownToken(context, peer.config), context.columns)
      )
      onReady?.(peer)
    }
  })
}

export async function joinAndStart (
  context: ServiceContext,
  invitation: string | undefined,
  flags: StartFlags & JoinFlags
): Promise<void> {
  const overriding = await (await import('../join/join.ts')).join(context, invitation, { ...flags, starts: true })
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
