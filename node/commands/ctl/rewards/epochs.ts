/** `ipfs-cluster-ctl rewards report | payout | verify`. */
import { readFile } from 'node:fs/promises'
import { rewardsCalls } from '../../../../src/api/client/rewards-calls.ts'
import { errorText } from '../../../../src/component.ts'
import { decodeText, parseJsonText } from '../../../../src/input/text.ts'
import { command, text, UsageError } from '../command.ts'
import { epochText } from './format.ts'

export const report = command({
  usage: '[epoch]',
  description: 'Shows the earnings of each peer in an epoch, and how they were determined.',
  examples: [['rewards report', 'show the last closed epoch'], ['rewards report 12', 'show epoch 12']],
  run: async ({ client, args: [epoch = 'last'], out, signal }) => {
    await out.value(await rewardsCalls(client, { signal }).epoch(epoch), epochText)
  }
})

export const payout = command({
  usage: '[epoch]',
  description:
    'Prints the payout file of an epoch, once the epoch has enough signatures. The command makes no payments.',
  examples: [
    ['rewards payout 12', 'use the format set in the policy'],
    ['rewards payout --format merkle 12', 'print the payout file for an on-chain distributor']
  ],
  flags: {
    format: text(
      'name',
      'output format: csv, json-signed or merkle for the payouts; peers for details as CSV; report for details as JSON'
    )
  },
  run: async ({ client, args: [epoch = 'last'], flags, out, signal }) => {
    await out.bytes(Buffer.from((await rewardsCalls(client, { signal }).file(epoch, flags.format)).text))
  }
})

export const verify = command({
  usage: '[epoch|file]',
  description:
    'Verifies every signature of an epoch, and recomputes the epoch locally. Verifying a file does not require a peer.',
  examples: [
    ['rewards verify', 'verify the last epoch'],
    ['rewards verify payout.merkle.json', 'verify every proof in the file']
  ],
  run: async ({ client, args: [what = 'last'], out, signal }) => {
    const { verifyPayout } = await import('../../../../src/rewards/settle/verify-payout.ts')
    const given = /^(?:\d+|last)$/.test(what)
      ? await rewardsCalls(client, { signal }).file(what, 'json-signed')
      : undefined
    try {
      const shown = await verifyPayout(parseJsonText(given?.text ?? decodeText(await readFile(what), what), what))
      await out.value({ shown }, () => `${shown}\n`)
    } catch (cause) {
      throw new UsageError(`error verifying ${what}: ${errorText(cause)}`, { cause })
    }
  }
})
