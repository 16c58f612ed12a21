/** `ipfs-cluster-service join`: permanently configures a peer to join another cluster. */
import { copyFile, mkdir } from 'node:fs/promises'
import { join as joinPath } from 'node:path'
import type { FormerChoice } from '../../../../src/cluster/former-pin-records.ts'
import { chooseForFormer, formerPins } from '../../../../src/cluster/former-pin-records.ts'
import type { Config } from '../../../../src/config/config.ts'
import { configText } from '../../../../src/config/encode.ts'
import { applyEnvironment } from '../../../../src/config/environment.ts'
import { joined, type Membership, type Offer } from '../../../../src/config/joined.ts'
import type { JsonObject } from '../../../../src/config/json.ts'
import { replicationChanges } from '../../../../src/config/replication.ts'
import { readRaftInfo } from '../../../../src/pinset/consensus/raft/offline.ts'
import type { Folder } from '../../../folder/folder.ts'
import { peerstorePath, readDocument } from '../../../folder/folder.ts'
import { refuseForeign } from '../../../folder/foreign-store.ts'
import { isLockTaken, lockFolder, whileHolding } from '../../../folder/lock.ts'
import { loadMemberList } from '../../../folder/member-list.ts'
import { exists, setUpFolder } from '../../../folder/setup.ts'
import { RaftFolder } from '../../../raft/raft-folder.ts'
import { hasStore } from '../../../store/replace-store.ts'
import { writeAtomic } from '../../../system/files.ts'
import { invocation } from '../../invocation.ts'
import { confirm, Input } from '../../prompt.ts'
import type { ServiceContext } from '../context.ts'
import { CommandError, doing, runningText } from '../context.ts'
import { localDocument } from '../folder-access.ts'
import { takeFreePorts } from '../free-ports.ts'
import { promptSecret } from '../init.ts'
import { kuboNotice } from '../kubo-notice.ts'
import { notForReaders, portableOffer } from '../portable.ts'
import { useCrdtState, withStore } from '../state/crdt-store.ts'
import { saveFormerPins } from './former-pins.ts'
import type { Invited } from './invitation-text.ts'
import { readInvitation } from './invitation-text.ts'
import { changesText, decoded, isMemberAlready, membershipOf, overridingVariables } from './membership.ts'
import { isRejoining, markUsed, redeemInvitation } from './redeem.ts'
import { type OfferFlags, readOffer } from './reward-options.ts'

export interface JoinFlags extends OfferFlags {
  readonly yes?: boolean
  readonly portable?: boolean
  readonly keepPins?: boolean
  readonly dropPins?: boolean
  readonly clusterName?: string | undefined
  readonly ipfs?: string | undefined
  /** True if the command goes on to start the peer. */
  readonly starts?: boolean
}

const joining = 'joining'
const fail = (reason: string): never => {
  throw new CommandError(joining, reason)
}
const nextStart = {
  keep: 'The previous files will be added to the new cluster at the next start',
  drop: 'The content of the previous files will be unpinned at the next start'
} as const satisfies Record<FormerChoice, string>

function choiceOf ({ keepPins, dropPins }: JoinFlags): FormerChoice | undefined {
  if (keepPins === true && dropPins === true) fail('--keep-pins and --drop-pins cannot be used together')
  return keepPins === true ? 'keep' : dropPins === true ? 'drop' : undefined
}

/** Runs `use` while holding the folder's lock. Fails if the peer is running. */
async function whileStopped<T> ({ folder }: ServiceContext, use: () => Promise<T>): Promise<T> {
  const lock = await lockFolder(folder.path).catch((error: unknown) => {
    if (isLockTaken(error)) fail(runningText(error))
    throw new CommandError('obtaining execution lock', error)
  })
  return await whileHolding(lock, use)
}

async function requireConsent (context: ServiceContext, { yes }: JoinFlags, question: string): Promise<void> {
  const answer = yes === true || await confirm(context, question)
  if (answer === true) return
  if (answer === false) fail('cancelled: nothing was changed')
  context.out('\n')
  fail('cancelled: nothing was changed, because the question got no answer. Without a terminal, use --yes')
}

const ownDocument = async ({ folder }: ServiceContext): Promise<JsonObject> =>
  await localDocument(folder, joining, 'Change that configuration instead')

/** Returns an unused numbered name in the folder, such as `leveldb-2`. */
async function freeName (folder: Folder, name: string, first: number): Promise<string> {
  for (let number = first;; number++) if (!await exists(folder.at(`${name}-${number}`))) return `${name}-${number}`
}

/** Pasted input is considered complete after this many ms without a new line. */
const pasteGap = 300
/** Maximum line length that Linux terminals accept, in characters. */
const maxTyped = 4095
/**
 * Maximum input length, in characters, up to which the input is parsed again after each line. Longer input is parsed
 * only once, when it is complete.
 */
const maxReparsed = 65_536

/** Reads lines until they contain an invitation, which may span several lines or be surrounded by other text. */
async function invitationIn (stdin: ServiceContext['stdin']): Promise<string> {
  const within = 'isTTY' in stdin && stdin.isTTY === true ? pasteGap : undefined
  let text = ''
  for (let line = await Input.of(stdin).line(); line !== undefined; line = await Input.of(stdin).line(within)) {
    if (within !== undefined && line.length >= maxTyped) {
      fail(
        `the invitation exceeds the terminal's limit of ${maxTyped} characters per line. Pass it as an argument, or from a file: join < invitation.txt`
      )
    }
    text += `${line}\n`
    if (text.length > maxReparsed) continue
    try {
      readInvitation(text)
      break
    } catch { /* the invitation may continue on the next line */ }
  }
  return text
}

async function promptInvitation (context: ServiceContext, text: string | undefined): Promise<Invited> {
  if (text === undefined) context.out('Invitation (the output of `invite` on a member, or its address): ')
  const given = text === undefined || text === '-' ? await invitationIn(context.stdin) : text
  if (given.trim() === '') fail('no invitation given. To create one, run on a member: pinswarm invite')
  return await doing(joining, () => readInvitation(given))
}

/** Records whether to keep or drop the previous cluster's pins, without joining a cluster. */
async function decide (context: ServiceContext, choice: FormerChoice): Promise<void> {
  const { folder, environment } = context
  await whileStopped(context, async () => {
    const { datastore: { leveldb } } = await doing(
      'loading configurations',
      async () => decoded(applyEnvironment(await readDocument(folder), environment))
    )
    const none =
      'this server has no files from a previous cluster. To join a cluster, pass an invitation, or - to read it from stdin'
    if (!await hasStore(folder.at(leveldb.folder))) fail(none)
    await withStore(context, leveldb.folder, async (store) => {
      if ((await formerPins(store).next()).done === true) fail(none)
      await chooseForFormer(store, choice)
    })
  })
  context.err(`${nextStart[choice]}, once this server has reached another member.\n`)
}

/**
 * Backs up the configuration and the peerstore. If the peer switches to a new store (the folder `place`), also saves
 * the old pinset.
 */
async function backUp (
  context: ServiceContext,
  config: Config,
  place: string | undefined,
  choice: FormerChoice | undefined
): Promise<void> {
  const { folder, err } = context
  const aside = folder.at(await freeName(folder, 'before-join', 1))
  const peerstore = peerstorePath(folder, config.cluster)
  await doing('creating a backup', async () => {
    await mkdir(aside, { mode: 0o700 })
    await copyFile(folder.config, joinPath(aside, 'service.json'))
    if (await exists(peerstore)) await copyFile(peerstore, joinPath(aside, 'peerstore'))
  })
  const pins = place === undefined ? 0 : await saveFormerPins(context, config, { aside, place, choice })
  err(`Saved a backup in ${aside}.\n`)
  if (pins === 0) return
  err(
    choice !== undefined
      ? `${nextStart[choice]}.\n`
      : `The content of the previous files stays pinned here until you stop pinswarm and run one of:
  ${invocation.service} join --keep-pins    add them to the new cluster
  ${invocation.service} join --drop-pins    unpin their content\n`
  )
}

/**
 * Returns this peer's current `trusted_peers` if the member list controls that setting, which it does in every mode
 * except `open`. The result overrides the invitation's trusted peers, which may be outdated.
 */
async function listedTrust (
  folder: Folder,
  { cluster, consensus }: Config,
  { memberListKey }: Membership
): Promise<Partial<Membership>> {
  if (memberListKey !== cluster.memberListKey) return {}
  // A damaged list is ignored here. The peer reports or repairs it when it starts.
  const list = await loadMemberList(folder, memberListKey).catch(() => undefined)
  return list === undefined || list.mode === 'open' ? {} : { trustedPeers: consensus.crdt.trustedPeers }
}

/**
 * Moves a stopped peer to another cluster. The configuration is written last, so that the secret and the pinset switch
 * atomically.
 */
async function replace (
  context: ServiceContext,
  invited: Invited & Offer,
  secret: string,
  flags: JoinFlags
): Promise<void> {
  const { folder, environment, err } = context
  const choice = choiceOf(flags)
  const document = await ownDocument(context)
  const config = await doing('loading configurations', () => decoded(applyEnvironment(document, environment)))
  const offered = { ...membershipOf(invited, secret, config, flags.clusterName), portable: flags.portable }
  // A peer that is already a member keeps its default number of copies, because that setting may have changed since the
  // invitation was created.
  const next = isMemberAlready(config, offered)
    ? { ...offered, copies: undefined, ...await listedTrust(folder, config, offered) }
    : offered
  const { folder: former } = config.datastore.leveldb
  await doing(joining, async () => {
    await refuseForeign(folder, config)
  })
  const isLeaving = !isMemberAlready(config, next) && await hasStore(folder.at(former))
  if (isLeaving && (environment['CLUSTER_LEVELDB_FOLDER'] ?? '') !== '') {
    fail('CLUSTER_LEVELDB_FOLDER is set, which would carry the old pinset into the new cluster. Unset it first')
  }
  const place = isLeaving ? await freeName(folder, 'leveldb', 2) : undefined
  const changed = joined(document, next, place)
  if (configText(changed) === configText(document)) {
    return err(`This server is already in ${next.clusterName}. Nothing was changed.\n`)
  }
  const { raft = config.consensus.raft } = (await doing(joining, () => decoded(changed))).consensus
  const raftLog = context.logger.forComponent('raft')
  const storage = raft && new RaftFolder(folder, raft, raftLog)
  if (storage !== undefined && await storage.hasData()) {
    const count = await storage.hasGoData() ? '' : ` (files: ${(await readRaftInfo(storage, raftLog)).pinCount})`
    fail(
      `this server has data from a Raft cluster${count}, and that cluster may still need this server's vote. Before joining, remove this server from that cluster with \`peers rm\`. Alternatively, save the pinset with \`${invocation.service} state export\`, then run \`${invocation.service} state cleanup\``
    )
  }
  const pins = isLeaving ? await useCrdtState(context, config, async (state) => state.info().pins) : undefined
  err(changesText(config, next, replicationChanges(document, changed), pins, choice))
  await requireConsent(context, flags, 'A backup will be saved.')
  await backUp(context, config, place, choice)
  await save(context, changed, config, flags)
}

async function save (
  context: ServiceContext,
  document: JsonObject,
  config: Config,
  { starts, portable }: JoinFlags
): Promise<void> {
  const [{ folder, err, logger }, saved] = [context, decoded(document)]
  const { cluster: { peerAddresses, followerMode }, rewards, consensus: { crdt, raft } } = saved
  await doing('saving configuration', async () => {
    if (raft !== undefined) await new RaftFolder(folder, raft, logger.forComponent('raft')).setMembership('invited')
    await writeAtomic(folder.config, configText(document), 0o600)
    await writeAtomic(
      peerstorePath(folder, config.cluster),
      peerAddresses.map((address) => `${address.toString()}\n`).join(''),
      0o644
    )
  })
  err(
    `Joined ${crdt.clusterName}. Updated ${folder.config}${
      starts === true ? '' : '; the server connects at its next start'
    }.\n`
  )
  const note = portable === true && followerMode ? `${notForReaders}.` : portableOffer(context, saved)
  if (note !== undefined) err(`${note}\n`)
  if (rewards?.payTo === '') err('This cluster pays for storage. To be paid, join again with --pay-to.\n')
  else if (rewards !== undefined) err('Once the server is running, see its earnings with `pinswarm rewards`.\n')
}

/** Joins from a folder that has no configuration yet. Nothing is replaced, so no confirmation is needed. */
async function joinAsNewPeer (
  context: ServiceContext,
  invited: Invited & Offer,
  secret: string,
  flags: JoinFlags
): Promise<void> {
  const { ipfs, clusterName } = flags
  const { folder, environment, logger } = context
  await doing(
    'saving configuration',
    async () =>
      await setUpFolder(folder, {
        ipfs: ipfs === 'kubo' ? 'ipfshttp' : 'helia',
        environment,
        warn: (message) => {
          logger.forComponent('config').warn(message)
        }
      })
  )
  await takeFreePorts(context)
  await whileStopped(context, async () => {
    const document = await ownDocument(context)
    const config = decoded(document)
    const membership = { ...membershipOf(invited, secret, config, clusterName), portable: flags.portable }
    await save(context, joined(document, membership), config, flags)
  })
}

/**
 * Configures the peer to join the cluster. Returns the environment variables, if any, that would override the new
 * cluster settings at the next start.
 */
export async function join (
  context: ServiceContext,
  text: string | undefined,
  flags: JoinFlags
): Promise<readonly string[]> {
  const { folder, environment, err } = context
  const choice = choiceOf(flags)
  if (flags.ipfs !== 'kubo' && flags.ipfs !== 'helia') fail("--ipfs must be 'kubo' or 'helia'")
  if (text === undefined && choice !== undefined) {
    await decide(context, choice)
    return []
  }
  const isNew = !await exists(folder.config)
  // Before prompting the user, fail if the peer is running or its configuration comes from a remote source.
  if (!isNew) await whileStopped(context, async () => await ownDocument(context))
  const given = await promptInvitation(context, text)
  // The options are checked first, so that a mistake in them does not use up the invitation.
  const offer = await doing(joining, () => readOffer(flags, given.payer))
  const { invitation } = given
  // Ask for consent before the invitation is redeemed, because redeeming makes this peer a member. If the user declined
  // afterwards, the peer would be a member that does not follow the member list.
  const asksFirst = invitation !== undefined && await doing(joining, async () => await isRejoining(context, invitation))
  if (asksFirst) {
    err(
      "This machine is already in the inviter's cluster. It will keep its identity and its files, and follow the inviter's member list.\n"
    )
    await requireConsent(context, flags, 'A backup of its settings will be saved.')
  }
  const link = invitation === undefined
    ? given
    : await doing(joining, async () => await redeemInvitation(context, invitation, given.addresses))
  const hasOwnCopies = ['MIN', 'MAX'].some((end) => (environment[`CLUSTER_REPLICATIONFACTOR${end}`] ?? '') !== '')
  const invited = {
    ...link,
    copies: hasOwnCopies ? undefined : link.copies,
    ...offer
  }
  const secret = invited.secret ?? await promptSecret(context)
  if (isNew) await joinAsNewPeer(context, invited, secret, flags)
  else {
    await whileStopped(context, async () => {
      await replace(context, invited, secret, asksFirst ? { ...flags, yes: true } : flags)
    })
  }
  if (invitation !== undefined) await doing(joining, async () => await markUsed(context, invitation))
  if (isNew) err(await kuboNotice(context))
  const names = overridingVariables(await readDocument(folder), environment)
  if (names.length > 0) {
    err(
      `These environment variables will override service.json at the next start: ${
        names.join(', ')
      }. Unset them, including in any service unit or Compose file.\n`
    )
  }
  return names
}
