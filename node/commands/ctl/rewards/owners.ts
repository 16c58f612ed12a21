/** `ipfs-cluster-ctl rewards status | vouch | audit`. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { rewardsApi } from '../../../../src/api/definitions/rewards.ts'
import { statementsApi } from '../../../../src/api/definitions/statements.ts'
import { auditText } from '../../../../src/features/rewards/views.ts'
import { command, text, UsageError } from '../command.ts'
import { allFlag } from '../format/shortlist.ts'
import { parseMachineId } from '../ids.ts'
import { communityText, peerStatusText, peerText } from './format.ts'
import { balanceText, statementsText } from './statement-format.ts'

const shownStatements = 3

export const status = command({
  usage: '[peer ID]',
  description: "Shows the reward rates, the deductions and a machine's earnings. On the payer, also lists the owners.",
  examples: [
    ['rewards status', 'show the contacted machine; same as `rewards`'],
    ['rewards status --epoch last', 'list every audit of the last epoch']
  ],
  flags: { epoch: text('number|last', 'list every audit of this epoch'), ...allFlag },
  run: async ({ client, args: [given], flags, out, signal }) => {
    const calls = clientOf(rewardsApi, client, { signal })
    const overview = await calls.rewards()
    const id = parseMachineId(given ?? overview.self)
    const peer = overview.owners.some((owner) => owner.peer === id)
      ? await calls.rewardsPeer({ peer: id, epoch: flags.epoch })
      : null
    const hasCommunity = given === undefined && (peer === null || id === overview.payer)
    const paying = overview.now !== null && 'statements' in (overview.now.next ?? overview.now.terms)
      ? clientOf(statementsApi, client, { signal })
      : undefined
    const balance = peer === null ? undefined : await paying?.rewardsBalance({ peer: id })
    const statements = hasCommunity ? await paying?.rewardsStatements() : undefined
    await out.value(
      { ...overview, peer, ...balance && { balance }, ...statements && { statements } },
      () =>
        peerStatusText(overview, id) + (balance === undefined ? '' : `\n${balanceText(balance, shownStatements)}`)
        + (peer === null ? '' : peerText(peer, flags.epoch !== ''))
        + (hasCommunity ? communityText(overview, out.isPlain && !flags.all) : '')
        + (statements === undefined ? '' : `\n${statementsText(statements, shownStatements)}`)
    )
  }
})

export const vouch = command({
  usage: '<peer ID>',
  description:
    'Declares that you also own another machine. The payer can then admit that machine with your payout address.',
  examples: [['rewards vouch 12D3KooW…', 'run this on your first machine, passing the ID of your second machine']],
  run: async ({ client, args, out, signal }) => {
    await out.value(
      await clientOf(rewardsApi, client, { signal }).rewardsVouch({ peer: parseMachineId(args[0]) }),
      ({ peer, operator }) => `The payer can now admit ${peer} with payout address ${operator}.\n`
    )
  }
})

export const audit = command({
  usage: '[peer ID]',
  description:
    'Sends one storage challenge to a machine now. The result does not affect payment. Exits with code 1 if the machine does not pass.',
  examples: [
    ['rewards audit', 'request an audit of the contacted machine'],
    ['rewards audit 12D3KooW…', 'audit another machine, from the payer or an auditor']
  ],
  run: async ({ client, args, out, signal }) => {
    const calls = clientOf(rewardsApi, client, { signal })
    const done = await calls.rewardsAudit({ peer: parseMachineId(args[0] ?? (await calls.rewards()).self) })
    await out.value(done, () => `${auditText(done)}\n`)
    if (done.verdict === 'empty') throw new UsageError('there is nothing to audit yet')
    if (done.verdict !== 'pass') throw new UsageError('the machine did not pass the audit')
  }
})
