/** Changes a role or the mode of the member list. Before a mode change, prompts the user about each unlisted peer. */
import { raceSignal } from 'race-signal'
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import {
  type ListedPeer,
  memberListApi,
  type MemberListStatus
} from '../../../../../src/api/definitions/member-list.ts'
import { ApiError, hasStatus } from '../../../../../src/api/errors.ts'
import {
  type AccessChange,
  adviceWithoutList,
  nameOf,
  previewNotes,
  requestChange,
  resultNotes,
  roleText,
  unenforcedNote,
  whyNotInForce
} from '../../../../../src/api/overview/access.ts'
import { activeCount, roleCriteria } from '../../../../../src/api/overview/criteria.ts'
import { isLarge } from '../../../../../src/api/overview/triage.ts'
import type { Json } from '../../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { machineName } from '../../../../../src/cluster/members/machine-name.ts'
import { nextLine } from '../../../prompt.ts'
import { type CtlContext, repeated, toggle, UsageError, type Values } from '../../command.ts'
import { shortlist } from '../../format/shortlist.ts'
import { table, wrapped } from '../../format/table.ts'
import { askToConfirm, hasTerminal } from '../../lists/lists.ts'
import { resolveMachine } from '../../lookup/machines.ts'
import { selectorsOf } from '../../lookup/resolve.ts'
import { prettyJson } from '../../output.ts'

export const adminNote =
  'Changes need admin rights on a manager. `pinswarm` uses the admin.token in its folder. With --host, set CLUSTER_CREDENTIALS.'

export const decisionFlags = {
  members: repeated('NAME|ID,…', 'if the mode changes: the unlisted machines that become members'),
  readers: repeated('NAME|ID,…', 'if the mode changes: the unlisted machines that become readers'),
  unlisted: repeated('NAME|ID,…', 'if the mode changes: the machines that stay unlisted, and lose their rights'),
  yes: toggle('ask no questions before the mode changes', 'y')
} as const

const groups = ['members', 'readers', 'unlisted'] as const
type Group = typeof groups[number]
type Options = Partial<Values<typeof decisionFlags>> & { readonly force: boolean }

export async function requireMemberList ({ client, signal }: CtlContext): Promise<MemberListStatus> {
  return await clientOf(memberListApi, client, { signal }).memberList().catch((cause: unknown) => {
    if (!hasStatus(cause, 404)) throw cause
    throw new UsageError(
      'this machine has no member list, because it runs Go IPFS Cluster or an older pinswarm. Use --host to contact a manager',
      { cause }
    )
  })
}

/** Prints `value` with `--enc json`, and `text` otherwise. */
export const print = async ({ out }: CtlContext, value: Json, text: string): Promise<void> =>
  await out.text(out.encoding === 'json' ? prettyJson(value) : text)

/** Returns a function that tags a peer's name if another peer has it too, such as the machine that it has replaced. */
function distinctAmong (peers: readonly ListedPeer[]): (peer: ListedPeer) => ListedPeer {
  const named = ({ id, name }: ListedPeer) => ({ name, cid: id })
  const selectorOf = selectorsOf(peers.map(named))
  return (peer) => peer.name === '' ? peer : { ...peer, name: selectorOf(named(peer)) }
}

/** Formats peers with their full IDs, because a peer can give itself any name. */
export const formatRoles = (peers: readonly ListedPeer[], isBrief: boolean): string =>
  shortlist(
    peers.map(distinctAmong(peers)),
    isBrief,
    { ...roleCriteria, size: activeCount(peers), command: 'pinswarm peers mode --all' },
    (shown) =>
      [...table(['MACHINE', 'ROLE', 'ID'], shown.map((peer) => [nameOf(peer), roleText(peer), peer.id]))].join('')
  )

/** Asks for the role of each unlisted peer, or for one role for all if they are many. */
async function* askForRoles (
  context: CtlContext,
  peers: readonly ListedPeer[]
): AsyncGenerator<readonly [Group, readonly ListedPeer[]]> {
  const { err } = context
  if (isLarge(peers.length)) {
    err(`\n${formatRoles(peers, true)}`)
    err(wrapped(`To make exceptions, name them in --members, --readers or --unlisted. ${adviceWithoutList}`))
    yield [await askForGroup(context, 'Make all of them members or readers, or leave them unlisted?'), peers]
    return
  }
  for (const peer of peers) {
    err(`\n${printable(nameOf(peer))} (${peer.online ? 'online' : 'offline'}) is not listed.\n  ID: ${peer.id}\n`)
    if (peer.list === 'none') err(wrapped(`  It lacks the list. ${adviceWithoutList}`))
    yield [await askForGroup(context, 'Make it a member or a reader, or leave it unlisted?'), [peer]]
  }
}

async function askForGroup ({ err, signal }: CtlContext, question: string): Promise<Group> {
  for (;;) {
    err(`  ${question} [m/r/u] `)
    const answer = (await raceSignal(nextLine(process), signal))?.trim().toLowerCase()
    if (answer === undefined) throw new UsageError('nothing was changed')
    const group = groups.find((each) => answer !== '' && each.startsWith(answer))
    if (group !== undefined) return group
  }
}

/**
 * Rethrows an error, and appends `--force` to the message if that flag overrides the error. The server's message omits
 * the flag, because the dashboard has no flags.
 */
function explainForce (cause: unknown): never {
  if (!(cause instanceof ApiError) || cause.errorCode !== 'needs_force') throw cause
  throw new ApiError(cause.code, `${cause.message} (--force)`, { cause })
}

export async function changeAccess (
  context: CtlContext,
  list: MemberListStatus,
  change: AccessChange,
  options: Options
): Promise<void> {
  const { client, signal, err } = context
  const calls = clientOf(memberListApi, client, { signal })
  const decisions: Record<Group, string[]> = { members: [], readers: [], unlisted: [] }
  for (const group of groups) {
    for (const text of options[group]?.flatMap((each) => each.split(',')) ?? []) {
      if (text !== '') decisions[group].push(await resolveMachine(context, text.trim(), list))
    }
  }
  const preview = await requestChange(calls, change, { ...decisions, force: options.force, dryRun: true }).catch(
    explainForce
  )
  if (preview.mode !== preview.previousMode && options.yes !== true && hasTerminal()) {
    err(wrapped(...previewNotes(preview)))
    for await (const [group, peers] of askForRoles(context, preview.undecided)) {
      decisions[group].push(...peers.map(({ id }) => id))
    }
    if (!await askToConfirm('\nContinue?', context)) throw new UsageError('nothing was changed')
  } else if (preview.undecided.length > 0) {
    err(formatRoles(preview.undecided, context.out.isPlain))
    throw new UsageError(
      `nothing was changed, because these machines would lose rights in a ${preview.mode} cluster. Name each in --members, --readers or --unlisted`
    )
  }
  const result = await requestChange(calls, change, { ...decisions, force: options.force }).catch(explainForce)
  const notes = resultNotes(change, { ...result, unconfirmed: result.unconfirmed.map(distinctAmong(list.peers)) })
  await print(context, memberListApi.memberSet.response.encode(result), wrapped(...notes))
  if (result.warnings.length > 0) {
    throw new Error(`the change is incomplete: ${result.warnings.join('; ')}. Run the command again`)
  }
  const reason = whyNotInForce(result)
  if (reason !== undefined) throw new Error(reason)
}

async function offerToRestrict (context: CtlContext): Promise<void> {
  context.err(wrapped(`Warning: ${unenforcedNote}`))
  if (hasTerminal() && await askToConfirm('Restrict the cluster, so that roles apply?', context)) {
    return await changeAccess(context, await requireMemberList(context), { mode: 'restricted' }, { force: false })
  }
  context.err(`To enforce roles, run: ${context.program} peers mode restricted\n`)
}

export async function changeRole (
  context: CtlContext,
  machine: string | undefined,
  role: 'member' | 'reader' | 'revoked',
  options: Options
): Promise<void> {
  const list = await requireMemberList(context)
  // A removed machine that was never listed keeps its access, so it must still be possible to revoke it by name.
  const removed = (role === 'revoked' ? list.removed ?? [] : [])
    .map((each): ListedPeer => ({ ...each, access: 'read', online: false, list: 'unknown' }))
  const peers = [...list.peers, ...removed]
  const peer = await resolveMachine(context, machine, { ...list, peers })
  const listed = peers.find(({ id }) => id === peer)
  const name = machineName(peer, listed && distinctAmong(peers)(listed).name)
  await changeAccess(context, list, { peer, name, role }, options)
  const isExcluded = list.peers.some(({ id, access }) => id === peer && access !== 'write')
  if (role === 'reader' && list.mode === 'open' && !isExcluded) await offerToRestrict(context)
}
