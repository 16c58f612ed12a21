/** `ipfs-cluster-ctl peers rm`. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { decoded } from '../../../../../src/api/client/requests/route-call.ts'
import { memberListApi } from '../../../../../src/api/definitions/member-list.ts'
import { drainJson, peersApi } from '../../../../../src/api/definitions/peers.ts'
import { every, systemClock } from '../../../../../src/base/component.ts'
import { plural } from '../../../../../src/base/encoding/counts.ts'
import { asObject, asText } from '../../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { machineName } from '../../../../../src/cluster/members/machine-name.ts'
import { profileOfPing } from '../../../../../src/cluster/members/peer-profile.ts'
import type { DrainStatus } from '../../../../../src/features/repair/drains/status.ts'
import { decodePingValue } from '../../../../../src/network/monitor/ping-value.ts'
import { isPinswarm } from '../../../cli/command.ts'
import { command, type CtlContext, isForPerson, toggle, UsageError } from '../../command.ts'
import { statusOnlyNote, verificationProgress } from '../../format/drain.ts'
import { wrapped } from '../../format/table.ts'
import { askToConfirm, hasTerminal } from '../../lists/lists.ts'
import { resolveMachine } from '../../lookup/machines.ts'
import { loadInventory } from '../../overview.ts'
import { isInteractive, statusLine } from '../../progress/progress.ts'
import { soleSignerWarning } from '../share/ipns.ts'
import { changeRole, decisionFlags } from './change-access.ts'

/** Waits for `remove`, and meanwhile shows the progress of verifying the copies on the other peers. */
async function withProgress (
  { err }: CtlContext,
  status: (signal: AbortSignal) => Promise<DrainStatus>,
  remove: Promise<void>
): Promise<void> {
  const line = isInteractive() ? statusLine(err) : undefined
  const ended = new AbortController()
  let shown = ''
  const showing = every(systemClock, 2000, async () => {
    const { verification } = await status(ended.signal)
    if (verification === undefined) return
    const progress = verificationProgress(verification)
    if (line === undefined && progress !== shown) err(`${progress}\n`)
    line?.update(progress)
    shown = progress
  }, { signal: ended.signal, onError: () => {} })
  try {
    await remove
  } finally {
    ended.abort()
    await showing
    line?.clear()
  }
}

/**
 * Returns true if any online server is a Go peer or an earlier release of pinswarm. Such a server can report the status
 * of a pin, but cannot verify its blocks.
 */
const hasStatusOnlyServers = async ({ client, signal }: CtlContext): Promise<boolean> =>
  (await client.metrics('ping', { signal })).some((metric) => {
    const { kind, verifies } = profileOfPing(decodePingValue(asText(asObject(metric, 'metric')['value'], 'value')))
    return kind !== 'tab' && !verifies
  })

/** Returns a note on how to lock out a removed peer. `ipfs-cluster-ctl` prints it only if there is a member list. */
async function accessNote ({ client, signal, program }: CtlContext, peer: string): Promise<string> {
  const list = await clientOf(memberListApi, client, { signal }).memberList().catch(() => undefined)
  const note = 'The machine keeps its access to the cluster. To lock it out,'
  if (list?.key === undefined) return isPinswarm(program) ? `${note} see:\n  ${program} secret rotate --help\n` : ''
  const { access, role } = list.peers.find(({ id }) => id === peer) ?? {}
  if (role === 'manager') {
    return `The machine keeps its access and the manager key. If someone else may have it,\nreplace the key, and then revoke the machine. See:\n  ${program} peers manage --help\n`
  }
  if (access === 'none' || (access === undefined && list.mode === 'closed')) return ''
  return `${note} run${list.isManager ? '' : ' on a manager'}:\n${program} peers rm --revoke ${peer}\n`
}

interface RemovalFlags {
  readonly force: boolean
  readonly revoke: boolean
}

/** Returns a warning if the machine may have the last copy of a file. */
async function lastCopyWarning (context: CtlContext, peer: string, { force, revoke }: RemovalFlags): Promise<string> {
  const { peers = [] } = await loadInventory(context).catch(() => context.signal.throwIfAborted()) ?? {}
  const holdings = peers.find(({ id }) => id === peer)
  // Without these flags, the server itself refuses to remove a running machine that has a last copy.
  if (holdings === undefined || (holdings.problem === null && !force && !revoke)) return ''
  const count = holdings.unavailable.files + holdings.only_copy.files
  return count === 0 ? '' : wrapped(
    `warning: ${machineName(peer, holdings.peername)} may have the last copy of ${
      plural(count, 'item')
    }. Repair cannot restore that content. Start the machine again, or move its disk to another one. "pinswarm ls" shows which items are affected.`
  )
}

/** Asks a person to confirm if a last copy or an IPNS key may be lost. A script gets only the warnings. */
async function confirmLoss (context: CtlContext, peer: string, flags: RemovalFlags): Promise<void> {
  const warnings = await lastCopyWarning(context, peer, flags) + await soleSignerWarning(context, peer)
  if (warnings === '') return
  context.err(warnings)
  const asks = !flags.force && isForPerson(context) && hasTerminal()
  if (asks && !await askToConfirm('Remove it anyway?', context)) throw new UsageError('the machine was not removed')
}

export const peersRm = command({
  usage: '<NAME|ID>',
  notes: 'Only pinswarm accepts a NAME. `pinswarm peers ls` lists the names.',
  description:
    `Removes a machine from the cluster. An offline machine can always be removed. If it may have the last copy of a file, or the only key of an IPNS address, pinswarm asks first on a terminal, and otherwise warns. With repair, its files are then replicated to other machines without waiting for the grace period.

A running machine is not removed while it holds the last copy of a file or, with repair, until "peers drain" has moved its files. Another server first hashes each file that the machine holds, which takes as long as reading it. With Raft, a removed machine stops by itself. With CRDT, a machine is a member for as long as it runs, so stop it too: without repair, stop it first.

A removed machine keeps its access, unless you pass --revoke on a manager, with admin rights. That disconnects it at once, without a drain. It also closes an open cluster to unlisted machines, or restricts one that has rewards or a public invitation. The exit code is 1 if a running member lacks the list, and could still pass on the machine's changes.`,
  examples: [
    ['peers rm attic', 'remove an offline or drained machine'],
    ['peers rm --revoke laptop', 'lock out a stolen or untrusted machine']
  ],
  flags: {
    force: toggle(
      'remove the machine even if content would be lost, or too few Raft voters would remain reachable to form a majority. With --revoke, also skip the checks of new members'
    ),
    revoke: toggle('also end its access to the cluster'),
    ...decisionFlags
  },
  needsAdmin: ({ revoke }) => revoke,
  run: async (context) => {
    const { client, args, flags, signal, err } = context
    if (flags.revoke) {
      // `changeRole` reports a name that is wrong. It also finds the machines that only the member list knows.
      const member = await resolveMachine({ ...context, err: () => {} }, args[0]).catch(() => undefined)
      if (member !== undefined) await confirmLoss(context, member, flags)
      return await changeRole(context, args[0], 'revoked', flags)
    }
    if ([flags.members, flags.readers, flags.unlisted].flat().length > 0) {
      throw new UsageError('--members, --readers and --unlisted need --revoke')
    }
    const peer = await resolveMachine(context, args[0])
    const status = async (abort: AbortSignal | undefined): Promise<DrainStatus> =>
      drainJson.decode(await client.peerDrainStatus(peer, { signal: abort }), 'drain')
    await confirmLoss(context, peer, flags)
    await withProgress(context, status, client.peerRemove(peer, { signal, force: flags.force }))
    if (isPinswarm(context.program)) err(`Removed ${printable(args[0] ?? peer)}.\n`)
    // Fetching the drain status costs one request for each pin. Skip it if all servers can verify blocks, because
    // `statusOnlyNote` then has nothing to report.
    if (!flags.force && await hasStatusOnlyServers(context).catch(() => true)) {
      err(await status(signal).then(statusOnlyNote, () => ''))
    }
    // Only a CRDT peer, which lacks the Raft route, keeps running. Failures of these requests do not affect the result.
    const members = await client.raft({ signal }).then(() => [], async () => await client.members({ signal }))
      .catch(() => [])
    if (decoded(peersApi.members, members).some(({ id, state }) => id === peer.toString() && state === 'present')) {
      err('The machine is still running. It gets no new files, and leaves the cluster when you stop it.\n')
    }
    err(await accessNote(context, peer))
  }
})
