/** `ipfs-cluster-ctl rewards report | payout | verify`. */
import { readFile } from 'node:fs/promises'
import { rewardsCalls } from '../../../../src/api/client/rewards-calls.ts'
import { errorText } from '../../../../src/component.ts'
import { decodeText, parseJsonText } from '../../../../src/input/text.ts'
import { command, text, UsageError } from '../command.ts'
import { epochText } from './format.ts'

export const report = command({
  usage: '[epoch]',
  description: 'Shows what each peer earned in an epoch, and why.',
  examples: [['rewards report', 'the last one that is closed'], ['rewards report 12', 'epoch 12']],
  run: async ({ client, args: [epoch = 'last'], out, signal }) => {
    await out.value(await rewardsCalls(client, { signal }).epoch(epoch), epochText)
  }
})

export const payout = command({
  usage: '[epoch]',
  description: 'Prints the file to pay an epoch from, once enough have signed it. Nothing is sent anywhere.',
  examples: [
    ['rewards payout 12', 'in the format that the policy names'],
    ['rewards payout --format merkle 12', 'for a distributor on a chain']
  ],
  flags: { format: text('name', 'csv, json-signed or merkle; or peers (CSV) or report (JSON)') },
  run: async ({ client, args: [epoch = 'last'], flags, out, signal }) => {
    await out.bytes(Buffer.from((await rewardsCalls(client, { signal }).file(epoch, flags.format)).text))
  }
})

export const verify = command({
  usage: '[epoch|file]',
  description: 'Checks every signature of an epoch and computes it again, in this program. A file needs no peer.',
  examples: [['rewards verify', 'the last epoch'], ['rewards verify payout.merkle.json', 'every proof in it']],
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
