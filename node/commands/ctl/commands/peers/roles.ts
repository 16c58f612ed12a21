/** `peers set`, `peers mode` and `peers manage`. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { memberListApi } from '../../../../../src/api/definitions/member-list.ts'
import { keyNotes, managerBackupNote, statusNotes } from '../../../../../src/api/overview/access.ts'
import { command, required, toggle, UsageError } from '../../command.ts'
import { allFlag } from '../../format/shortlist.ts'
import { wrapped } from '../../format/table.ts'
import { askToConfirm } from '../../lists/lists.ts'
import {
  adminNote,
  changeAccess,
  changeRole,
  decisionFlags,
  formatRoles,
  print,
  requireMemberList
} from './change-access.ts'

const force = toggle(
  'make a machine a member even if it may have unseen changes, such as removals, which then take effect'
)
const { encode } = memberListApi.memberList.response

export const peersSet = command({
  usage: '<NAME|ID>',
  minArguments: 1,
  description:
    'Sets the role of a machine. A member can change all files, and a reader only stores and reads them. This also undoes a revocation, and admits a Go peer to a closed cluster. An open cluster does not enforce roles.',
  notes: adminNote,
  examples: [
    ['peers set attic --role reader', 'stop a machine from making changes'],
    ['peers set 12D3KooW… --role reader', 'admit a Go peer']
  ],
  flags: { role: required('member|reader', 'the new role'), force },
  needsAdmin: () => true,
  run: async (context) => {
    const { args, flags } = context
    if (flags.role !== 'member' && flags.role !== 'reader') {
      throw new UsageError(
        '--role must be member or reader. To revoke a machine, use `peers rm --revoke`. To make it a manager, copy manager.key to it'
      )
    }
    await changeRole(context, args[0], flags.role, flags)
  }
})

export const peersMode = command({
  usage: '[restricted|closed]',
  description:
    `Sets the rights of machines that have the cluster secret, but are not on the member list. A restricted cluster lets them read, and a closed one refuses them. A new cluster is open, and cannot return to that mode.

Without an argument, shows the mode and the roles.`,
  notes: adminNote,
  examples: [
    ['peers mode', 'show the member list'],
    ['peers mode closed', 'ask for the role of each unlisted machine, and close the cluster'],
    ['peers mode closed --members "attic,nas"', 'give the answers in advance, for scripts']
  ],
  flags: { ...decisionFlags, force, ...allFlag },
  needsAdmin: () => true,
  run: async (context) => {
    const [mode] = context.args
    if (mode !== undefined && mode !== 'restricted' && mode !== 'closed') {
      throw new UsageError('the mode must be restricted or closed. Opening a cluster would readmit revoked machines')
    }
    const list = await requireMemberList(context)
    if (mode !== undefined) return await changeAccess(context, list, { mode }, context.flags)
    await print(
      context,
      encode(list),
      `${formatRoles(list.peers, context.out.isPlain && !context.flags.all)}\n${wrapped(...statusNotes(list))}`
    )
  }
})

export const peersManage = command({
  description:
    'Makes the contacted machine the only manager, with a new key for the member list. Use it if the key is lost or stolen, or if the cluster has no member list. It also works on a reader. All other machines must then join again.',
  notes: 'Needs admin rights. To add a manager instead, copy manager.key from the folder of an existing one.',
  examples: [['peers manage', 'take over from a manager that is lost']],
  flags: { yes: toggle('do not ask for confirmation', 'y') },
  needsAdmin: () => true,
  run: async (context) => {
    const { client, flags, signal, err, program } = context
    const before = await requireMemberList(context)
    err(`${formatRoles(before.peers, context.out.isPlain)}\n${wrapped(...keyNotes(before))}`)
    if (!flags.yes && !await askToConfirm('Continue?', context)) throw new UsageError('nothing was changed')
    await print(
      context,
      encode(await clientOf(memberListApi, client, { signal }).memberKey()),
      wrapped(
        `This machine is now the manager. ${managerBackupNote}`,
        ...before.isFollower === true ? ['Restart it now, because it runs as a reader until then.'] : [],
        ...before.peers.flatMap(({ id, role }, index) =>
          role === 'manager' && index > 0
            ? ['If the former manager is lost, revoke it:', `  ${program} peers rm --revoke ${id}`]
            : []
        ),
        'For each other machine, run `pinswarm invite` here. Then stop pinswarm there, and run the printed command.'
      )
    )
  }
})
