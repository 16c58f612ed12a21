/** Creates, lists and cancels invitations, through the API of the peer that runs in the local folder. */
import type { ClientOf } from '../../../../src/api/client/client-of.ts'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import type {
  CreatedInvitation,
  InvitationInfo,
  InvitationRequest
} from '../../../../src/api/definitions/invitations.ts'
import { invitationsApi } from '../../../../src/api/definitions/invitations.ts'
import { memberListApi } from '../../../../src/api/definitions/member-list.ts'
import { previewNotes } from '../../../../src/api/overview/access.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import type { Config } from '../../../../src/config/config.ts'
import { defaultColumns, wrap } from '../../cli/wrap.ts'
import { formatDate, table, wrapped } from '../../ctl/format/table.ts'
import { confirm } from '../../prompt.ts'
import type { ServiceContext } from '../context.ts'
import { askingPeer, runningClient } from './running-peer.ts'

const apiOf = async (context: ServiceContext, config: Config): Promise<ClientOf<typeof invitationsApi>> =>
  clientOf(invitationsApi, (await runningClient(context, config, 'invite')).json)

export async function createInvitation (
  context: ServiceContext,
  config: Config,
  body: InvitationRequest
): Promise<CreatedInvitation> {
  const created = await askingPeer(
    context,
    'creating the invitation',
    async () => await (await apiOf(context, config)).invitationCreate({ body })
  )
  if (created.uses === undefined) {
    const warning = `Warning: anyone who sees this invitation can read all files, even after you cancel it. ${
      config.rewards === undefined
        ? "The cluster will also store copies on strangers' machines, and count on them."
        : 'They can also read all payout addresses.'
    }`
    context.err(`${wrap(warning, defaultColumns)}\n\n`)
  }
  return created
}

/**
 * Offers to switch the member list from the mode `open` to `restricted`, if this peer is a manager and the command runs
 * on a terminal. If the cluster has unlisted machines, there is no offer, and the user must run `peers mode` instead.
 */
export async function offerToRestrict (context: ServiceContext, config: Config): Promise<void> {
  const { stdin, outIsTerminal, err } = context
  if (outIsTerminal !== true || !('isTTY' in stdin && stdin.isTTY === true)) return
  await askingPeer(context, 'restricting the cluster', async () => {
    const calls = clientOf(memberListApi, (await runningClient(context, config, 'admin')).json)
    const { mode, isManager } = await calls.memberList()
    if (mode !== 'open' || !isManager) return
    const preview = await calls.memberMode({ body: { mode: 'restricted', dryRun: true } })
    if (preview.undecided.length > 0) return
    err(wrapped('An open cluster does not enforce the role reader. You can restrict it now.', ...previewNotes(preview)))
    if (await confirm(context, 'Answer n to invite without that.') === true) {
      await calls.memberMode({ body: { mode: 'restricted' } })
    }
  })
}

export async function listInvitations (context: ServiceContext, config: Config): Promise<void> {
  const all = await askingPeer(
    context,
    'listing the invitations',
    async () => await (await apiOf(context, config)).invitations()
  )
  if (all.length === 0) return context.err('This machine has no invitations.\n')
  const rows = all.map(({ id, role, uses, joined, expiresAt }) => [
    id,
    role,
    uses === undefined ? 'public' : `${joined.length} of ${uses}`,
    expiresAt === undefined ? 'never' : formatDate(expiresAt)
  ])
  context.out([...table(['ID', 'ROLE', 'USED', 'EXPIRES'], rows)].join(''))
}

export async function cancelInvitation (context: ServiceContext, config: Config, id: string): Promise<void> {
  await askingPeer(
    context,
    'cancelling the invitation',
    async () => await (await apiOf(context, config)).invitationCancel({ id })
  )
  context.out(`Cancelled invitation ${id}. Machines that have joined keep their access.\n`)
}

/** Describes whom an invitation admits, and for how long. */
export const termsText = ({ id, role, uses, expiresAt = 0 }: InvitationInfo): string =>
  uses === undefined
    ? `Invitation ${id} admits anyone as a reader, until you cancel it.\nThis machine must be running when it is used.`
    : `Invitation ${id} admits ${plural(uses, role)} until ${
      formatDate(expiresAt)
    }.\nShare it like a password, and keep this machine running until it is used.`
