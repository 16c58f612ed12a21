/** `ipfs-cluster-ctl rewards admit | reject | remove | leave`. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { drainJson } from '../../../../src/api/definitions/peers.ts'
import { rewardsApi } from '../../../../src/api/definitions/rewards.ts'
import { ApiError } from '../../../../src/api/errors.ts'
import { backoffTime } from '../../../../src/base/async/backoff.ts'
import { systemClock } from '../../../../src/base/component.ts'
import type { Json } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { command, type CtlContext, text, toggle, UsageError } from '../command.ts'
import { duration } from '../flags/duration.ts'
import { parseMachineId } from '../ids.ts'
import { WaitTimeoutError } from '../wait.ts'

const reason = text('text', 'the reason, which every member can read')

/** Decides on each peer in turn, with one result per peer. A refusal for one peer does not stop the others. */
async function forEachPeer<T extends Json> (
  { out, err }: CtlContext,
  args: readonly string[],
  decide: (peer: string) => Promise<T>,
  format: (result: T) => string
): Promise<void> {
  const peers = new Set(args.map((each) => parseMachineId(each)))
  let refused = 0
  for (const peer of peers) {
    try {
      await out.value(await decide(peer), format)
    } catch (error) {
      if (peers.size === 1 || !(error instanceof ApiError) || error.code !== 409) throw error
      err(`${peer}: ${printable(error.message)}\n`)
      refused++
    }
  }
  if (refused > 0) throw new UsageError(`the command failed for ${refused} of ${peers.size} machines`)
}

export const admit = command({
  usage: '<peer ID>…',
  minArguments: 1,
  description:
    'Admits machines to rewards, starting with the next epoch. Run it on the payer. `rewards` lists the applicants. Admitting a machine that is leaving or was removed also cancels its drain.',
  examples: [
    ['rewards admit 12D3KooW… 12D3KooW…', 'pay two machines, each to the address that it has claimed'],
    ['rewards admit --pay-to eth:0x… 12D3KooW…', 'admit a Go peer']
  ],
  flags: { payTo: text('scheme:address', 'payout address for a machine that has not sent a claim') },
  run: async (context) => {
    const { client, args, flags, signal } = context
    if (flags.payTo !== '' && args.length > 1) throw new UsageError('--pay-to takes one machine')
    await forEachPeer(
      context,
      args,
      async (peer) => await clientOf(rewardsApi, client, { signal }).rewardsAdmit({ peer, 'pay-to': flags.payTo }),
      ({ peer, operator, fromEpoch }) =>
        `${peer} is admitted with payout address ${operator}, starting with epoch ${fromEpoch}.\n`
    )
  }
})

export const reject = command({
  usage: '<peer ID>…',
  minArguments: 1,
  description:
    'Declines applicants, or the new payout address of an admitted machine. Run it on the payer. A machine that claims another address applies again.',
  examples: [['rewards reject --reason "we have enough storage" 12D3KooW…', 'decline an applicant']],
  flags: { reason },
  run: async (context) => {
    const { client, args, flags, signal } = context
    await forEachPeer(
      context,
      args,
      async (peer) => await clientOf(rewardsApi, client, { signal }).rewardsReject({ peer, reason: flags.reason }),
      ({ peer, operator }) => `The claim of ${peer} with payout address ${operator} is rejected.\n`
    )
  }
})

export const remove = command({
  usage: '<peer ID>',
  description:
    'Ends the pay of a machine with the current epoch, and moves its files to other machines. Run it on the payer. The owner keeps what the machine has earned. The machine still has the cluster secret, so it can read the content and the ledger.',
  examples: [['rewards remove --reason "offline since March" 12D3KooW…', 'remove a machine']],
  flags: { reason },
  run: async ({ client, args, flags, out, signal, program }) => {
    const removed = await clientOf(rewardsApi, client, { signal }).rewardsRemove({
      peer: parseMachineId(args[0]),
      reason: flags.reason
    })
    await out.value(
      removed,
      ({ peer, fromEpoch, draining }) =>
        `${peer} is removed, and earns nothing from epoch ${fromEpoch}.\n${
          draining
            ? `Its files are moving to other machines. To follow them: ${program} peers drain --wait ${peer}\n`
            : ''
        }`
    )
    if (removed.drainError !== '') throw new UsageError(`its files are not moving: ${printable(removed.drainError)}`)
  }
})

/** The pause after a poll is at least this many times its duration, because it scans the pinset. */
const restFactor = 4

/** Polls until the payer has confirmed that the peer has left. */
async function waitUntilLeft ({ client, err, signal }: CtlContext, peer: string, timeout: number): Promise<void> {
  const deadline = timeout === 0 ? Infinity : performance.now() + timeout
  let [shown, wasLeaving] = [-1, false]
  for (let polls = 1;; polls++) {
    const started = performance.now()
    const own = (await clientOf(rewardsApi, client, { signal }).rewards()).owners.find((owner) => owner.peer === peer)
    if (own?.state === 'left') return
    // The request takes a moment to reach the local ledger.
    if (own?.state !== 'leaving' && (wasLeaving || own?.state !== 'admitted')) {
      throw new UsageError(
        `the payer has ended the exit. This machine's status: ${printable(own?.standing ?? 'unknown')}`
      )
    }
    wasLeaving = own.state === 'leaving'
    const { allocated } = drainJson.decode(await client.peerDrainStatus(peer, { signal }), 'drain')
    if (allocated !== shown) {
      err(
        allocated === 0
          ? 'Waiting for the payer to confirm.\n'
          : `Files still allocated to this machine: ${allocated}\n`
      )
    }
    shown = allocated
    const now = performance.now()
    if (now >= deadline) {
      throw new WaitTimeoutError(`the machine is still leaving after ${timeout / 1000} seconds. Keep it running`)
    }
    const pause = Math.max(backoffTime(polls, 250, 5000), restFactor * (now - started))
    await systemClock.sleep(Math.min(pause, deadline - now), { signal })
  }
}

export const leave = command({
  description:
    `Asks the payer to move this machine's files to other machines, and then to end its pay. The machine earns for what it stores until then, and you keep your balance. Keep pinswarm running until \`rewards\` shows that it has left. The exit continues without this command, and only the payer can undo it, with \`rewards admit\`.

The files can move only if enough other machines have free space. With --wait, the exit code is 0 only if the machine has left.`,
  examples: [['rewards leave --wait', 'leave, and wait until the machine can be turned off']],
  flags: {
    wait: toggle('show the progress until the machine has left', 'w'),
    waitTimeout: duration('timeout for --wait, such as 30m or 12h (default: none)', 'wt')
  },
  run: async (context) => {
    const { client, flags, out, signal, program } = context
    const { peer, left } = await clientOf(rewardsApi, client, { signal }).rewardsLeave()
    if (flags.wait && !left) await waitUntilLeft(context, peer, flags.waitTimeout)
    await out.value({ peer, left: left || flags.wait }, (result) =>
      result.left
        ? 'This machine has left. Other machines hold its files, so you can turn it off.\n'
        : `This machine is leaving. Keep it running until its files have moved. To wait for that: ${program} rewards leave --wait\n`)
  }
})
