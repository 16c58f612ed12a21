/** `ipfs-cluster-ctl pin erase`. */
import { plural } from '../../../../../src/base/encoding/counts.ts'
import type { JsonObject } from '../../../../../src/base/encoding/go/json.ts'
import { asList, asObject, asText } from '../../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { command, UsageError } from '../../command.ts'
import { printResults, supported } from '../../editing.ts'
import { failOn } from '../../lists/lists.ts'
import { cidsToErase } from '../../lookup/removed-pins.ts'

const labels: Readonly<Record<string, string>> = {
  erased: 'erased',
  absent: 'not found on any machine',
  incomplete: 'not erased everywhere'
}

export const pinErase = command({
  usage: '<NAME|CID>…',
  description:
    `Deletes the content of removed files on every machine now, for example a secret that was added by mistake. This cannot be
undone. Remove the files with "pin rm" first. Other removed files stay restorable. Only pinswarm accepts a NAME or
NAME@VERSION, which must match exactly one file.

Each machine on which the content may remain is listed with the remedy, and the exit code is then 1. That applies to
offline machines, kubo, Go peers, earlier releases and browser tabs, and to blocks that another file uses.`,
  examples: [['pin erase QmT78z…', 'erase a removed file']],
  flags: {},
  run: async (context) => {
    const { client, args, err, signal } = context
    if (args.length === 0) throw new UsageError('give a CID. To see the removed files, use "pin restore --list"')
    let incomplete = 0
    const format = (result: JsonObject): string => {
      const [cid, outcome] = [asText(result['cid'], 'cid'), asText(result['outcome'], 'outcome')]
      if (outcome !== 'erased' && outcome !== 'absent') incomplete++
      for (const copy of asList(result['remaining'], 'remaining')) {
        const [peer, name, message] = ['peer', 'name', 'message'].map((key) =>
          asText(asObject(copy, 'remaining')[key], key)
        )
        err(`${printable(`${cid} may remain on ${name === '' ? peer : `${name} (${peer})`}: ${message}`)}\n`)
      }
      return `${cid} | ${labels[outcome] ?? outcome}`
    }
    const results = supported(client.pinErase(await cidsToErase(context, args), { signal }), 'erase files')
    const left = await printResults(results, { total: 0, labels, format }, context) + incomplete
    if (left > 0) failOn([`some of the content of ${plural(left, 'file')} may still be stored`], 'was erased')
  }
})
