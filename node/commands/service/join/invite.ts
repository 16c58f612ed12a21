/** `invite`: prints instructions for joining this cluster from another peer or a browser. */
import type { PeerId } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { homedir, networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { shellWord } from '../../../../src/base/encoding/shell-words.ts'
import type { Config } from '../../../../src/config/config.ts'
import { replicationMode } from '../../../../src/config/replication.ts'
import { noRaftFollowers } from '../../../../src/config/sections/raft.ts'
import { defaultRole, noTabsInRaft } from '../../../../src/network/join/join-link.ts'
import { isLocal as isPrivate } from '../../../../src/network/transport/addresses.ts'
import type { Interfaces } from '../../../apis/invitation.ts'
import { closedToSecret, invitationOf, invitedAddresses, joinAddresses } from '../../../apis/invitation.ts'
import { loadMemberList, requireManagersList } from '../../../folder/member-list.ts'
import { defaultColumns, wrap } from '../../cli/wrap.ts'
import { invocation, quoted } from '../../invocation.ts'
import type { ServiceContext } from '../context.ts'
import { CommandError, doing } from '../context.ts'
import { loadConfig } from '../folder-access.ts'
import { invitationText } from './invitation-text.ts'
import { cancelInvitation, createInvitation, listInvitations, offerToRestrict, termsText } from './invitations.ts'
import type { JoinLinks, LinkOptions } from './join-links.ts'
import { configuredAddresses, joinLinks } from './join-links.ts'
import { createListIfNew } from './member-list.ts'
import { enableJoinPage, queryRunningPeer } from './running-peer.ts'

export interface InviteFlags {
  readonly role?: string | undefined
  readonly uses?: string | undefined
  readonly expires?: string | undefined
  readonly public: boolean
  readonly list: boolean
  readonly cancel?: string | undefined
  readonly noSecret: boolean
  readonly withSecret: boolean
  readonly phone: boolean
  readonly url?: string | undefined
}

/**
 * Maximum length of an invitation that is printed for copying, in characters. A longer invitation must be passed in a
 * file, because cmd on Windows limits a command to 8,191 characters, including the paths that `pinswarm.cmd` adds.
 */
const maxCopied = 7500
const file = 'invitation.txt'
const fromFileInPowerShell = `In PowerShell, which has no \`<\`: Get-Content ${file} | pinswarm.cmd join -`
const inviteError = (reason: string): CommandError => new CommandError('creating the invitation', reason)
const rewardsHint = 'To be paid for storage, add: --max-storage 500GB --pay-to <scheme:address>'
const secretNote =
  'This invitation contains the cluster secret. Share it like a password.\nIt never expires. For an invitation that works only once, pass --uses 1.'
const followerHint =
  'The new machine will be a follower, which stores files but cannot change them.\nTo let it change files or audit, use --role member, and add its ID to consensus.crdt.trusted_peers.'

const loopbackWarning =
  'warning: the link has only loopback addresses, so it does not work on other devices, and a public page refuses it. Connect this machine to a network, check that cluster.listen_multiaddress has an address such as /ip4/0.0.0.0/udp/9098/webrtc-direct, and invite again. Or use a page on localhost.'

const unenforcedHint =
  'In an open cluster, a reader can make itself a member. To prevent that, run `pinswarm peers mode restricted`.'

/** Capacity of the largest QR code, in bytes. */
const maxCode = 2953

interface PeerInvitation {
  /** The peer's addresses, in order of preference. */
  readonly addresses: readonly [string, ...string[]]
  /** The encoded invitation, to be passed as the argument of `join`. */
  readonly whole: string
}

/** Builds the invitation for another peer. Throws CommandError if this peer has no usable address. */
export function peerInvitation (
  config: Config,
  self: PeerId,
  interfaces: Interfaces,
  { role, withSecret }: LinkOptions
): PeerInvitation {
  const [address, ...others] = joinAddresses(config, self.toString(), interfaces)
  if (address === undefined) {
    throw inviteError(
      'this server has no fixed TCP address: set cluster.listen_multiaddress or cluster.announce_multiaddress'
    )
  }
  const { secret, ...link } = invitationOf(config, self, [])
  const whole = invitationText({
    ...link,
    addresses: invitedAddresses([address, ...others]),
    role,
    secret: withSecret ? secret : undefined
  })
  return { addresses: [address, ...others], whole }
}

/** Returns the instructions for joining as a peer. If the secret is withheld, `SECRET` is printed as a placeholder. */
function forPeers (
  config: Config,
  { addresses: [address, ...others], whole }: PeerInvitation,
  { role, withSecret }: LinkOptions
): readonly string[] {
  const { clusterName, trustedPeers } = config.consensus.crdt
  const [repairs, isRaft] = [replicationMode(config.cluster) !== undefined, config.consensus.raft !== undefined]
  const environment = [
    `CLUSTER_SECRET=${withSecret ? config.cluster.secret : 'SECRET'}`,
    ...config.cluster.memberListKey === '' ? [] : [`CLUSTER_MEMBERLISTKEY=${config.cluster.memberListKey}`],
    ...clusterName === 'ipfs-cluster' ? [] : [`CLUSTER_CRDT_CLUSTERNAME=${shellWord(clusterName, 'posix')}`],
    // The commands below enable repair with CRDT, but not with Raft.
    ...role === 'reader'
      ? ['CLUSTER_FOLLOWERMODE=true']
      : repairs === isRaft
      ? [`CLUSTER_REPLICATION_REPAIR=${repairs}`]
      : []
  ].join(' ')
  const isLong = whole.length > maxCopied
  const text = isLong ? `- < ${file}` : whole
  const byInvitation = [
    ...isLong
      ? [
        `The invitation lists ${trustedPeers.length} trusted machines and is too long to paste. Save this output to a file, and copy it to the other machine:`,
        `  ipfs-cluster-service invite > ${file}`,
        ''
      ]
      : [],
    withSecret
      ? secretNote
      : 'Send the cluster secret separately. `join` prompts for it; in the commands below, it replaces SECRET.',
    '',
    'On another machine with pinswarm installed (start it afterwards):',
    `  ipfs-cluster-service join ${text}`,
    'In a clone of pinswarm, after `npm ci` (also starts it):',
    `  npm start -- join ${text}`,
    'On this computer, as a second server with its own folder:',
    `  ${invocation.start} -c ${quoted(join(homedir(), '.ipfs-cluster-2'))} join ${text}`,
    isLong ? fromFileInPowerShell : 'In PowerShell, add .cmd to the name of the program, as in npm.cmd.',
    ...config.rewards === undefined ? [] : [rewardsHint],
    ''
  ]
  if (isRaft) {
    return [
      ...byInvitation,
      'Or with environment variables in a POSIX shell, such as bash, which also works for Go peers:',
      `  ${environment} ipfs-cluster-service init --consensus raft && ipfs-cluster-service daemon --bootstrap ${address}`,
      '',
      'The new machine will be a Raft voter. The cluster works only while more than half of its members are running.',
      `No join link for browsers: ${noTabsInRaft}.`
    ]
  }
  return [
    ...byInvitation,
    'Or join with environment variables in a POSIX shell, such as bash. They are saved only if the machine has no configuration yet:',
    '',
    'On another machine, in a clone of pinswarm after `npm ci`:',
    `  ${environment} npm start -- --bootstrap ${address}`,
    'On another machine with pinswarm installed:',
    `  ${environment} ipfs-cluster-service init --ipfs helia && ipfs-cluster-service daemon --bootstrap ${address}`,
    'On this computer, as a second server with its own folder and ports:',
    `  IPFS_CLUSTER_PATH=~/.ipfs-cluster-2 ${environment} npm start -- --randomports --bootstrap ${address}`,
    ...others.length === 0 ? [] : ['', 'Other addresses of this server:', ...others.map((other) => `  ${other}`)],
    ...trustedPeers === '*'
      ? []
      : [
        '',
        role === 'reader'
          ? followerHint
          : 'The new machine can only read and replicate the pinset. To let it add files, add its ID to consensus.crdt.trusted_peers.'
      ],
    ...isLong ? ['', 'The invitation:', `  join=${whole}`] : []
  ]
}

/** Explains the browser's warning about a generated certificate. */
const certificateNote = (fingerprint: string | undefined): readonly string[] =>
  fingerprint === undefined ? [] : [
    '',
    'The browser will warn that the connection is not private, because this server made its own certificate. Choose',
    'Advanced, then Proceed. On a network that you do not trust, first compare the SHA-256 fingerprint:',
    `  ${fingerprint}`
  ]

/** Returns the instructions for `--phone`: one link with its QR code, and the links for other networks. */
export function forPhones (
  { urls: [first = '', ...others], fingerprint, ports }: JoinLinks,
  { withSecret, issued }: LinkOptions,
  qrCode: (text: string) => string | undefined
): readonly string[] {
  return [
    'The join page is on. It serves only the dashboard files and the private cluster connection, not the API.',
    issued !== undefined ? termsText(issued) : withSecret
      ? 'This link contains the cluster secret. Share it like a password.'
      : 'This link has no cluster secret. Send the secret separately.',
    '',
    `  ${first}`,
    '',
    qrCode(first)?.trimEnd() ?? 'No QR code: the link lists too many trusted machines.',
    ...certificateNote(fingerprint),
    '',
    ...ports === undefined ? [] : [wrap(ports, defaultColumns)],
    ...others.length === 0 ? [] : ['Links for the other addresses of this server:', ...others.map((url) => `  ${url}`)]
  ]
}

/**
 * Returns the instructions for joining from a browser. `qrCode` returns undefined if the text is too long to encode.
 */
function forBrowsers (
  { urls, short, isLocal, fingerprint }: JoinLinks,
  { role }: LinkOptions,
  isRunning: boolean,
  qrCode: (text: string) => string | undefined
): readonly string[] {
  if (short === undefined) {
    return [
      '',
      'No join link for browsers. It requires a browser listener, such as /ip4/0.0.0.0/tcp/9098/ws in cluster.listen_multiaddress,',
      'and a dashboard on localhost or HTTPS. For the dashboard, serve api.restapi on a TCP port, or pass another dashboard as --url.',
      'Or use --phone, which sets up both.'
    ]
  }
  return [
    '',
    `In a browser, as a ${role}${isRunning ? '' : ' (start pinswarm first)'}:`,
    ...(short.length > maxCopied ? urls.slice(0, 1) : urls).map((each) => `  ${each}`),
    '',
    qrCode(short)?.trimEnd() ?? 'No QR code: the link lists too many trusted machines.',
    ...certificateNote(fingerprint),
    ...isLocal
      ? [
        '',
        'These links work only on this machine: browsers require localhost or HTTPS, and a reachable server address. For other devices, use --phone.'
      ]
      : [],
    ...role === 'reader'
      ? [
        '',
        'The reader role is not enforced. Each machine accepts changes based only on its consensus.crdt.trusted_peers.'
      ]
      : [],
    ...isRunning
      ? []
      : [
        '',
        'To include a webrtc-direct address, run invite while the server is running. HTTPS pages can dial that address without a domain name.'
      ]
  ]
}

/** Returns short instructions for joining as a peer, with a single command. Used on terminals instead of `forPeers`. */
function commandSummary (
  config: Config,
  { addresses, whole }: { readonly addresses: readonly string[], readonly whole: string },
  { role, withSecret, issued }: LinkOptions
): readonly string[] {
  if (whole.length > maxCopied) {
    return [
      'The invitation lists too many trusted machines to be copied from a terminal.',
      `Run this command again with \`> ${file}\`, and on the other machine:`,
      '',
      `  pinswarm join - < ${file}`,
      '',
      fromFileInPowerShell
    ]
  }
  return [
    issued !== undefined ? termsText(issued) : withSecret
      ? secretNote
      : 'This invitation has no cluster secret. Send the secret separately.',
    '',
    'On another machine:',
    '',
    `  pinswarm join ${whole}`,
    ...[
      'In PowerShell, type pinswarm.cmd.\nIf systemd runs its server, use `pinswarm service join`, and start the service.',
      config.rewards !== undefined && rewardsHint,
      addresses.every((address) => isPrivate(multiaddr(address)))
      && 'This machine has only private addresses. For machines outside its network, set\ncluster.announce_multiaddress to its public address, and invite again.',
      config.consensus.raft !== undefined
        ? 'The new machine will be a Raft voter. The cluster works only while more than half of its members are running.'
        : issued?.isEnforced === true
        ? false
        : role === 'reader'
        ? (config.consensus.crdt.trustedPeers === '*' && issued !== undefined ? unenforcedHint : followerHint)
        : config.consensus.crdt.trustedPeers !== '*'
          && 'To let the new machine add files, add its ID to consensus.crdt.trusted_peers.'
    ].flatMap((note) => note === false ? [] : ['', wrap(note, defaultColumns)])
  ]
}

/**
 * Returns short instructions for joining from a browser, with a single link. Used on terminals instead of
 * `forBrowsers`. Includes a QR code only if a phone can open the link.
 */
function linkSummary (
  { short, isLocal, fingerprint }: JoinLinks,
  isRunning: boolean,
  qrCode: (text: string) => string | undefined
): readonly string[] {
  if (short === undefined || short.length > maxCopied) return []
  const port = /^http:\/\/127\.0\.0\.1:(\d+)\//.exec(short)?.[1]
  const code = isLocal ? undefined : qrCode(short)
  return [
    '',
    `In a browser${isLocal ? ' on this machine' : ''}${isRunning ? '' : ' (start pinswarm first)'}:`,
    '',
    `  ${short}`,
    ...code === undefined ? [] : ['', code.trimEnd()],
    ...certificateNote(fingerprint),
    ...isLocal ? [''] : [],
    ...port === undefined ? [] : [`From your own computer, first run: ssh -L ${port}:127.0.0.1:${port} USER@THIS-HOST`],
    ...isLocal ? ['For a phone, run invite --phone.'] : []
  ]
}

const isSet = (flag: string | boolean | undefined): boolean => flag !== undefined && flag !== false
const hasTerms = (flags: InviteFlags): boolean => [flags.uses, flags.expires, flags.public].some(isSet)

function checkCombination (flags: InviteFlags): void {
  const creates = hasTerms(flags) || [flags.role, flags.noSecret, flags.withSecret, flags.phone, flags.url].some(isSet)
  if ([creates, flags.list, flags.cancel].filter(isSet).length > 1) {
    throw new CommandError('', '--list and --cancel cannot be combined with other options')
  }
  if (flags.cancel === '') throw new CommandError('', '--cancel needs an ID from --list')
  if (flags.withSecret && (flags.noSecret || hasTerms(flags))) {
    throw inviteError('--with-secret cannot be combined with --no-secret, --uses, --expires or --public')
  }
  if (flags.noSecret && hasTerms(flags)) {
    throw inviteError('an invitation with --uses, --expires or --public never contains the secret. Omit --no-secret')
  }
  if (flags.uses !== undefined && !/^\d{1,9}$/.test(flags.uses)) throw inviteError('--uses must be a whole number')
  if (flags.phone && flags.url !== undefined) throw inviteError('use either --phone or --url')
}

/** Returns true if the invitation should contain an invitation key instead of the cluster secret. */
const wantsKey = ({ program }: ServiceContext, { cluster }: Config, flags: InviteFlags): boolean =>
  hasTerms(flags) || (program === 'pinswarm' && cluster.memberListKey !== '' && !flags.noSecret && !flags.withSecret)

export async function invite (context: ServiceContext, flags: InviteFlags): Promise<void> {
  if (flags.role !== undefined && flags.role !== 'member' && flags.role !== 'reader') {
    throw inviteError(`invalid --role ${JSON.stringify(flags.role)}: expected member or reader`)
  }
  if (flags.url !== undefined && !/^https?:\/\/[^\s]+$/.test(flags.url)) {
    throw inviteError(`--url ${JSON.stringify(flags.url)} is not an HTTP(S) URL`)
  }
  checkCombination(flags)
  const loaded = await loadConfig(context)
  if (flags.list) return await listInvitations(context, loaded.config)
  if (flags.cancel !== undefined) return await cancelInvitation(context, loaded.config, flags.cancel)
  if (loaded.config.cluster.secret === '') {
    throw inviteError('cluster.secret is empty, so anyone can join this server. Set a secret first')
  }
  const { config, identity } = await createListIfNew(context, loaded) ? await loadConfig(context) : loaded
  const role = flags.role ?? (flags.public ? 'reader' : defaultRole(config.rewards?.payer))
  const isRaft = config.consensus.raft !== undefined
  if (isRaft && role === 'reader') throw inviteError(noRaftFollowers)
  if (isRaft && flags.phone) throw inviteError(noTabsInRaft)
  const hasKey = wantsKey(context, config, flags)
  if (!hasKey) {
    await doing('creating the invitation', async () => await requireManagersList(context.folder, config.cluster))
  }
  if (!hasKey && (await loadMemberList(context.folder, config.cluster.memberListKey)).mode === 'closed') {
    throw inviteError(closedToSecret)
  }
  if (hasKey && role === 'reader' && config.consensus.crdt.trustedPeers === '*') await offerToRestrict(context, config)
  const enabled = flags.phone ? await enableJoinPage(context, config) : undefined
  const uses = flags.uses === undefined ? undefined : Number(flags.uses)
  const issued = hasKey
    ? await createInvitation(context, config, { role, uses, expires: flags.expires, public: flags.public })
    : undefined
  const options: LinkOptions = { role, withSecret: !flags.noSecret && !hasKey, issued, url: flags.url }
  const interfaces = networkInterfaces()
  const isBrief = context.outIsTerminal === true || hasKey
  const peers = (): readonly string[] => {
    if (issued === undefined) {
      return (isBrief ? commandSummary : forPeers)(
        config,
        peerInvitation(config, identity.peerId, interfaces, options),
        options
      )
    }
    const addresses = joinAddresses(config, identity.peerId.toString(), interfaces)
    return issued.text === undefined
      ? [termsText(issued)]
      : commandSummary(config, { addresses, whole: issued.text }, options)
  }
  if (isRaft) return context.out([...peers(), ''].join('\n'))
  const running = await queryRunningPeer(context, config, identity.peerId, issued)
  const links = joinLinks(
    config,
    identity.peerId,
    running?.addresses ?? await configuredAddresses(config, identity.peerId, interfaces),
    interfaces,
    { ...options, joinPage: enabled ?? running?.joinPage }
  )
  const { default: encodeQR } = await import('qr')
  const qrCode = (text: string): string | undefined =>
    text.length > maxCode ? undefined : encodeQR(text, 'ascii', { ecc: 'low', border: 2 })
  if (flags.phone) return context.out([...forPhones(links, options, qrCode), ''].join('\n'))
  const browsers = isBrief && links.short !== undefined
    ? linkSummary(links, running !== undefined, qrCode)
    : forBrowsers(links, options, running !== undefined, qrCode)
  context.out([...peers(), ...browsers, ''].join('\n'))
  if (links.lacksAddress === true) context.err(`${wrap(loopbackWarning, defaultColumns)}\n`)
}
