/** `ipfs-cluster-ctl rewards report | payout | verify`. */
import { readFile } from 'node:fs/promises'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { rewardsApi } from '../../../../src/api/definitions/rewards.ts'
import { statementsApi } from '../../../../src/api/definitions/statements.ts'
import { decodeText, parseJsonText } from '../../../../src/base/input/text.ts'
import { paymentText } from '../../../../src/features/rewards/statements/views.ts'
import { StepError } from '../../cli/flags.ts'
import { command, text, UsageError } from '../command.ts'
import { allFlag } from '../format/shortlist.ts'
import { epochText } from './format.ts'

const statementFlag = text('number|month|last', 'use this statement instead of an epoch')

function checkOneSubject (args: readonly string[], statement: string): void {
  if (statement !== '' && args.length > 0) throw new UsageError(`give either --statement or ${args[0]}, not both`)
}

export const report = command({
  usage: '[epoch]',
  description: 'Shows the earnings of each machine in an epoch, and how they were determined.',
  examples: [['rewards report', 'show the last closed epoch'], ['rewards report 12', 'show epoch 12']],
  flags: allFlag,
  run: async ({ client, args: [epoch = 'last'], flags, out, signal }) => {
    await out.value(
      await clientOf(rewardsApi, client, { signal }).rewardsEpoch({ epoch }),
      (shown, isPlain) => epochText(shown, isPlain && !flags.all)
    )
  }
})

export const payout = command({
  usage: '[epoch]',
  description:
    'Prints the payout file of a statement, or of an epoch once it has enough signatures. The command makes no payments.',
  examples: [
    ['rewards payout --statement 2027-01', 'print the payments of a monthly statement'],
    ['rewards payout 12', 'use the format set in the policy'],
    ['rewards payout --format merkle 12', 'print the payout file for an on-chain distributor']
  ],
  flags: {
    format: text(
      'name',
      'output format: csv, json-signed or merkle for the payouts; peers for details as CSV; report for details as JSON'
    ),
    statement: statementFlag
  },
  run: async ({ client, args, flags: { format, statement }, out, err, signal }) => {
    checkOneSubject(args, statement)
    if (statement === '') {
      return await out.bytes(
        Buffer.from(
          (await clientOf(rewardsApi, client, { signal }).rewardsFile({ epoch: args[0] ?? 'last', format })).text
        )
      )
    }
    const calls = clientOf(statementsApi, client, { signal })
    const shown = await calls.rewardsStatement({ statement })
    await out.bytes(Buffer.from((await calls.rewardsStatementFile({ statement: shown.number, format })).text))
    if (shown.payment !== null) err(`warning: statement ${shown.number} was already ${paymentText(shown)}\n`)
    for (const remark of shown.remarks) err(`warning: ${remark}\n`)
  }
})

export const verify = command({
  usage: '[epoch|file]',
  description:
    'Verifies every signature of an epoch or a statement, and recomputes it locally. Verifying a file needs no running machine.',
  examples: [
    ['rewards verify', 'verify the last epoch'],
    ['rewards verify --statement last', 'verify the last statement, with all its epochs'],
    ['rewards verify payout.merkle.json', 'rebuild the Merkle root from the payments in the file']
  ],
  flags: { statement: statementFlag },
  run: async ({ client, args, flags: { statement }, out, signal }) => {
    checkOneSubject(args, statement)
    const { verifyEpoch } = await import('../../../../src/features/rewards/settle/verify-payout.ts')
    const { verifyFile } = await import('../../../../src/features/rewards/statements/files.ts')
    const what = statement === '' ? args[0] ?? 'last' : `statement ${statement}`
    const check = async (verify: () => Promise<string>): Promise<void> => {
      const shown = await verify().catch((cause: unknown) => {
        throw new StepError(`verifying ${what}`, cause)
      })
      await out.value({ shown }, () => `${shown}\n`)
    }
    const checkFile = async (read: () => string | Promise<string>): Promise<void> =>
      await check(async () => await verifyFile(parseJsonText(await read(), what)))
    if (statement !== '') {
      const file = await clientOf(statementsApi, client, { signal }).rewardsStatementFile({
        statement,
        format: 'json-signed'
      })
      return await checkFile(() => file.text)
    }
    if (!/^(?:\d+|last)$/.test(what)) return await checkFile(async () => decodeText(await readFile(what), what))
    const calls = clientOf(rewardsApi, client, { signal })
    const { epoch, paidBy } = await calls.rewardsEpoch({ epoch: what })
    if (paidBy === 'statement') {
      const records = await calls.rewardsRecords({ epoch })
      return await check(async () => await verifyEpoch(records))
    }
    const file = await calls.rewardsFile({ epoch, format: 'json-signed' })
    await checkFile(() => file.text)
  }
})
