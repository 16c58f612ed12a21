/** Requests changes to the member list, and describes them to the user. Shared by the CLI and the dashboard. */
import { plural } from '../../base/encoding/counts.ts'
import { listText } from '../../base/format-list.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import type { ClientOf } from '../client/client-of.ts'
import type {
  ListedPeer,
  memberListApi,
  MemberListChange,
  MemberListStatus,
  RoleDecisions
} from '../definitions/member-list.ts'

type Mode = MemberListStatus['mode']

/** A new role for one peer, or a new mode. */
export type AccessChange =
  | { readonly peer: string, readonly name: string, readonly role: 'member' | 'reader' | 'revoked' }
  | { readonly mode: Exclude<Mode, 'open'> }

/**
 * Requests a new role for a peer, or a new mode for the cluster. Either change can take the cluster out of `open` mode,
 * so both requests include `decisions`, which says what roles to give the peers that are not on the list yet.
 */
export const requestChange = async (
  calls: ClientOf<typeof memberListApi>,
  change: AccessChange,
  decisions: RoleDecisions
): Promise<MemberListChange> =>
  'mode' in change
    ? await calls.memberMode({ body: { ...decisions, mode: change.mode } })
    : await calls.memberSet({ peer: change.peer, body: { ...decisions, role: change.role } })

export const modeEffects: Readonly<Record<Mode, string>> = {
  open: 'any machine with the cluster secret can connect, and roles are not enforced',
  restricted: 'any machine with the cluster secret can read, but only members can change files',
  closed: 'only listed machines can connect, and only members can change files'
}

export const adviceWithoutList =
  'A machine that lacks this member list should be a reader, or stay unlisted until it joins with a new invitation.'

export const nameOf = ({ id, name }: ListedPeer): string => machineName(id, name)

/**
 * Formats the role of a peer. Adds "(not enforced)" if the role forbids changes but the cluster still accepts them, as
 * an open cluster does.
 */
export const roleText = ({ role, access }: ListedPeer): string =>
  (role === 'reader' || role === 'revoked') && access === 'write' ? `${role} (not enforced)` : role ?? 'unlisted'

export const managerBackupNote = 'Save its keys with `pinswarm config backup`.'

export const unenforcedNote = 'An open cluster does not enforce the role reader. The machine can still change files.'

const namesOf = (peers: readonly ListedPeer[]): string => listText(peers.slice(0, 20).map(nameOf), peers.length)

const modeText = (verb: string, mode: Mode): string => `The cluster ${verb} ${mode}: ${modeEffects[mode]}.`

const sentences = (...all: ReadonlyArray<string | false>): readonly string[] => all.filter((each) => each !== false)

/** Describes the mode, and names the machines that cannot enforce it. */
export function statusNotes ({ key, mode, peers }: MemberListStatus): readonly string[] {
  if (key === undefined) return ['This machine has no member list, so any machine with the cluster secret can connect.']
  const lacking = peers.filter(({ list, access }) => list === 'none' && access !== 'none')
  return sentences(
    modeText('is', mode),
    lacking.length > 0
      && `Without this member list: ${
        namesOf(lacking)
      }. A pinswarm server gets it by joining again. A follower of a template gets it at its next start, once the operator has published a new template. Go peers cannot use it.`
  )
}

/** Returns the sentences that explain the effects of a new member list key, to be shown before the key is created. */
export const keyNotes = ({ key, isFollower }: MemberListStatus): readonly string[] =>
  sentences(
    key === undefined
      ? 'This machine will create a member list, and become its manager.'
      : 'This machine will sign these roles with a new key, and become the only manager. Former managers become members.',
    isFollower === true && 'It has joined as a reader, so you must restart it afterwards.',
    'Every other machine must then join again with a new invitation from this one, which keeps its files.',
    key !== undefined && 'Until it does, it follows the old list, and ignores new revocations.'
  )

/** Describes a change of the mode before it is made. Returns no sentences if the mode stays the same. */
export const previewNotes = ({ mode, previousMode, demoted }: MemberListChange): readonly string[] =>
  mode === previousMode ? [] : sentences(
    modeText('will be', mode),
    previousMode === 'open' && 'It cannot be opened again, and only a manager can then invite machines.',
    mode === 'closed' && 'Unlisted browsers that are offline now will need a new invitation.',
    demoted.length > 0 && `These members become readers, because trusted_peers excludes them: ${namesOf(demoted)}.`
  )

function remainingNotes (remaining: NonNullable<MemberListChange['remaining']>): readonly string[] {
  const { read, write, peers, kubo, links = 0, linksWithoutCreator = 0 } = remaining
  const isShutOut = peers.some(({ access }) => access === 'none')
  return sentences(
    'It keeps the copies that it has, the cluster secret, and any API passwords or tokens.',
    peers.length > 0 && `These machines lack the member list, and still accept it: ${namesOf(peers)}.`,
    {
      no: 'It cannot read new files, even under a new identity.',
      through_peers: 'It can read new files through them, until you change the cluster secret.',
      yes:
        'Whoever has it can rejoin under a new identity, and read all files, because the cluster is not closed. To prevent that, run `pinswarm peers mode closed`, and leave every machine that you do not know unlisted.'
    }[read],
    {
      no: 'It cannot change files.',
      on_peers: 'It can change files on those whose trusted_peers has "*" or its ID. List only the managers there.',
      everywhere:
        'It can still change all files, because one of them is a member. Have them join again, or make them readers.'
    }[write],
    isShutOut && 'If it changes files on one of them, that one can join again only as a reader.',
    links > 0 && `It created ${plural(links, 'private link')}, which you may want to revoke.`,
    linksWithoutCreator > 0
      && `${plural(linksWithoutCreator, 'private link has', 'private links have')} no known creator.`,
    links + linksWithoutCreator > 0 && 'To list the links, run `pinswarm share --links`.',
    kubo && 'A machine uses kubo, which serves its files to anyone on its network who knows the CID.'
  )
}

/**
 * Returns the reason why a revocation is not yet effective, or undefined if it is effective. It is not effective while
 * an online member lacks the member list, because that member would relay the changes of the revoked machine.
 */
export function whyNotInForce ({ remaining }: MemberListChange): string | undefined {
  const relays = remaining?.peers.filter(({ online, access }) => online && access === 'write') ?? []
  return relays.length === 0 ? undefined : `the revoked machine can still change files through ${namesOf(relays)}`
}

/** Returns the sentences that describe a completed change. Warnings about the change are not included. */
export function resultNotes (change: AccessChange, result: MemberListChange): readonly string[] {
  const { mode, previousMode, remaining, demoted } = result
  const waiting = result.unconfirmed.filter(({ list }) => list !== 'none')
  const lacking = result.unconfirmed.filter(({ list }) => list === 'none')
  return sentences(
    'role' in change
      && (change.role === 'revoked'
        ? `Revoked ${change.name}.`
        : `${change.name} is now ${change.role === 'reader' && mode === 'open' ? 'listed as ' : ''}a ${change.role}.`),
    ...remaining === undefined ? [] : remainingNotes(remaining),
    mode === previousMode ? ('mode' in change || mode === 'open') && modeText('is', mode) : modeText('is now', mode),
    demoted.length > 0 && `Now readers, because trusted_peers excluded them: ${namesOf(demoted)}.`,
    waiting.length > 0
      && `Not confirmed yet by: ${
        namesOf(waiting)
      }. Each applies the change when it reconnects, or after a new key, when it joins again.`,
    remaining === undefined && lacking.length > 0
      && `These machines lack the member list, and ignore the change: ${namesOf(lacking)}.`
  )
}
