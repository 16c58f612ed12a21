/** `ipfs-cluster-ctl rewards resume`. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { rewardsApi } from '../../../../src/api/definitions/rewards.ts'
import { command } from '../command.ts'

export const resume = command({
  description:
    `Lets the payer sign again without waiting for a member to confirm its ledger. It applies until the next restart.

After each start, the payer first compares its ledger with those of its members. Skip this only if no machine has a newer
ledger. Otherwise the payer may close an epoch that was already paid, or sign outdated terms.`,
  examples: [['rewards resume', 'run this on the payer, when `rewards` reports that it is waiting']],
  run: async ({ client, out, signal }) => {
    await out.value(
      await clientOf(rewardsApi, client, { signal }).rewardsResume(),
      ({ wasWaiting }) =>
        wasWaiting ? 'The payer continues with its own copy of the ledger.\n' : 'The payer was not waiting.\n'
    )
  }
})
