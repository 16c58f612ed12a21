/** Describes a recovery file, and tells the user what a restore has done and what remains. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { listText } from '../../../../src/base/format-list.ts'
import { machineName } from '../../../../src/cluster/members/machine-name.ts'
import type { Config } from '../../../../src/config/config.ts'
import { configOf, type Recovery } from '../../../features/access/recovery/recovery-file.ts'
import type { Job } from '../../../features/jobs/job.ts'
import { addressOfKey } from '../../../ipfs/ipns/private-key.ts'
import { defaultColumns, wrapLine } from '../../cli/wrap.ts'
import { formatDate } from '../../ctl/format/table.ts'
import { commandOf, intervalText } from '../../ctl/jobs/flags.ts'
import { quoted } from '../../invocation.ts'
import type { ServiceContext } from '../context.ts'
import { commandFor } from '../folder-command.ts'

/** A paragraph, followed by its commands. */
type Step = readonly [text: string, ...commands: string[]]
/** Returns a command for the restored server. */
type Here = (words: string) => string

const present = <T>(...items: ReadonlyArray<T | false>): readonly T[] =>
  items.filter((item): item is T => item !== false)

/** `isStolen` omits the parts that a theft makes unusable. */
export const contentsText = ({ managerKey, members, jobs, ipns }: Recovery, isStolen = false): string =>
  new Intl.ListFormat('en-GB').format(present(
    !isStolen && 'the identity',
    'the configuration',
    !isStolen && managerKey !== undefined && 'the manager key',
    !isStolen && members.length > 0 && 'the member list',
    jobs.length > 0 && plural(jobs.length, 'job'),
    ipns.length > 0 && plural(ipns.length, 'IPNS key')
  ))

const start = (here: Here, text: string): Step => [text, here('config check'), here('autostart on')]

const withoutOthers = (here: Here, { consensus: { raft } }: Config): Step =>
  raft === undefined
    ? [
      'Only if no other server is left, restore the files from a backup, and accept the result:',
      here('restore BACKUP'),
      here('health sync --give-up')
    ]
    : ['If most voters are lost, see "Recover from a lost majority" in docs/raft.md.']

function sameIdentity (here: Here, { savedAt }: Recovery, config: Config): readonly Step[] {
  const { memberListKey: key } = config.cluster
  return present<Step>(
    key !== '' && [
      `The saved member list admits any machine that you have revoked since. Replace members-${key}.json with that file of a server that you trust. If no server is left, repeat those revocations after the start. If the key has been replaced, join with a new invitation instead.`
    ],
    start(
      here,
      'Make sure that the old machine never runs again, and that the other servers run. Then start this one:'
    ),
    [
      'If no server connects, stop this one, and start it once with an address that `pinswarm id` prints on another:',
      here('--bootstrap ADDRESS')
    ],
    [`Repeat the changes of settings and passwords that you made after ${formatDate(savedAt)}.`],
    withoutOthers(here, config)
  )
}

function asNewManager (here: Here, saved: Recovery, config: Config): readonly Step[] {
  const others = saved.members.flatMap(({ id, name, value }) =>
    ['manager', 'member', 'reader'].includes(value) && id !== saved.identity.peerId.toString()
      ? [`${machineName(id, name)} (${value})`]
      : []
  )
  const known = others.length === 0 ? '' : ` The file lists ${listText(others.slice(0, 20), others.length)}.`
  return [
    ['Stop every other server now. Until it has joined again, it obeys the old key, and the thief can change its files.'],
    start(here, 'Start this server:'),
    [
      `Let each machine that you still trust join again, with its own invitation. It keeps its identity and its files. Begin with a server that has the files, because this one takes its pinset, and wait until \`pinswarm ls\` shows them here. For the readers among the others, add --role reader.${known}`,
      `${here('invite')}    # here`,
      'pinswarm service join    # there; then start that server'
    ],
    withoutOthers(here, config)
  ]
}

function asNewMember (here: Here, saved: Recovery, { cluster, consensus: { raft } }: Config): readonly Step[] {
  const stolen = saved.identity.peerId.toString()
  const lockOut: Step = raft === undefined && cluster.memberListKey !== ''
    ? [
      'On the manager, revoke the stolen machine now. If no manager is left, first run `pinswarm peers manage` on a server that stays.',
      `pinswarm peers rm --revoke ${stolen}`
    ]
    : [
      'On a trusted server, remove the stolen machine. Then change the cluster secret on all servers that stay:',
      `pinswarm peers rm ${stolen}`,
      'pinswarm secret rotate --help'
    ]
  return [
    lockOut,
    ['Join with a new invitation:', 'pinswarm invite    # there', `${here('service join')}    # here`],
    start(here, 'Start this server:')
  ]
}

/** Returns the steps for the secrets that the thief can still use outside the cluster, or through its APIs. */
function stolenSecrets (here: Here, { identity, ipns }: Recovery, { cluster, api, rewards }: Config): readonly Step[] {
  const apis = [api.restapi, api.pinsvcapi]
  const hasCredentials = apis.some((each) =>
    Object.keys(each?.basicAuthCredentials ?? {}).length > 0 || each?.privateKey
  )
  const addresses = ipns.flatMap(({ key, binding }) =>
    binding?.attached === true
      ? [here(`unshare --ipns ${addressOfKey(key)}`), here(`share --ipns -- ${quoted(binding.name)}`)]
      : []
  )
  return present<Step>(
    hasCredentials && ['Give your programs the new API passwords and libp2p IDs, which are in service.json.'],
    [
      'Replace all passwords and tokens of other servers that the stolen machine knew, and any age or TLS keys that it had. Then look for links that the thief has created, and for removed files:',
      here('share'),
      here('share --links'),
      'pinswarm pin restore --list --since 720h    # on a server that stayed'
    ],
    (cluster.alertWebhookUrl !== '' || cluster.heartbeatUrl !== '')
      && ['Replace the URLs of the webhook and the heartbeat, because the thief can call them:', here('settings')],
    addresses.length > 0 && [
      'The thief can redirect the IPNS addresses, and their keys cannot be revoked. Replace them, and announce the new ones. This makes the names public:',
      ...addresses
    ],
    rewards?.payer === identity.peerId.toString() && [
      'The stolen machine paid the rewards, and the thief can sign its ledger, so rewards are now off. To start a new ledger, see:',
      here('service rewards init --help')
    ]
  )
}

/** Returns the command that gives a job the folder or the registration that it needs on a new machine. */
function preparation ({ kind, target, interval, args }: Job): string | undefined {
  if (kind === 'backup') return commandOf({ kind, args: [`--every=${intervalText(interval)}`, ...args] })
  // `--share` would make a name public again that was unshared after the file was saved.
  if (kind === 'sync') return commandOf({ kind, args: args.filter((arg) => arg !== '--share') })
  const source = args.at(-1) ?? ''
  return source.startsWith('/ipns/') ? undefined : `get -o ${quoted(source)} -- ${quoted(target)}`
}

const jobStep = (here: Here, { jobs }: Recovery): Step => [
  'Remove the jobs that you no longer want. The others fail, and change nothing, until their folders are back. Once this server lists all files, download those folders, and mount and register the backup disks. Give a sync its exclusions again.',
  here('jobs'),
  ...jobs.flatMap((job) => preparation(job) ?? []).map(here)
]

/** `restored` is `saved` itself, unless the machine was stolen. */
export function restoreReport (context: ServiceContext, saved: Recovery, restored: Recovery): string {
  const here: Here = (words) => commandFor(context, words)
  const config = configOf(saved)
  const [isStolen, manages] = [restored !== saved, restored.managerKey !== undefined]
  const done = present(
    `Restored ${config.cluster.peername} in ${context.folder.path}, with ${contentsText(saved, isStolen)}.`,
    isStolen && `It has the new identity ${restored.identity.peerId.toString()}.`,
    isStolen && (manages
      ? 'It has a new manager key, and has revoked the stolen machine. The cluster is closed, because the thief has its secret.'
      : 'The stolen machine is NOT revoked yet, because it was not a manager when the file was saved.'),
    'Tokens, invitations and TLS certificates are not in the file. Create them again if you need them.'
  )
  const steps = [
    ...(!isStolen ? sameIdentity : manages ? asNewManager : asNewMember)(here, saved, config),
    ...isStolen ? stolenSecrets(here, saved, config) : [],
    ...present<Step>(
      saved.jobs.length > 0 && jobStep(here, saved),
      isStolen && ['Save a new recovery file:', here('config backup FILE --encrypt-to RECIPIENT')]
    )
  ]
  const lines = (text: string): string[] => [...wrapLine(printable(text), (context.columns ?? defaultColumns) - 4)]
  return [
    ...done.flatMap(lines),
    '',
    'What remains:',
    ...steps.flatMap(([text, ...commands], index) => [
      '',
      ...lines(text).map((line, number) => `${number === 0 ? `${index + 1}.` : ''}`.padEnd(4) + line),
      ...commands.map((command) => `      ${printable(command)}`)
    ]),
    ''
  ].join('\n')
}
