/** `ipfs-cluster-ctl health retained`. */
import type { JsonObject } from '../../../../../src/base/encoding/go/json.ts'
import { asText } from '../../../../../src/base/encoding/go/json.ts'
import { command, toggle, UsageError } from '../../command.ts'

const format = (copy: JsonObject): string => `${asText(copy['cid'], 'cid')} | ${asText(copy['reason'], 'reason')}\n`

export const healthRetained = command({
  usage: '[CID…]',
  description:
    `Lists the content that this machine keeps although its files were moved to other machines. A machine unpins such a copy once the minimum number of holders confirm that they have it.
Go peers confirm this only to machines that they trust. If they do not trust this machine, run "status CID" on a trusted machine, check that the new holders report PINNED, and then use --release.`,
  examples: [
    ['health retained', 'list the copies that this machine retains, and why'],
    ['health retained --release bafy…', 'unpin a retained copy on this machine']
  ],
  flags: { release: toggle('unpin the given copies on this machine, even if no other machine has the content') },
  run: async ({ client, args, flags, out, signal, err }) => {
    if (flags.release !== args.length > 0) throw new UsageError('--release and a list of CIDs must be given together')
    for (const cid of args) {
      await client.release(cid, { signal })
      err(`released ${cid}\n`)
    }
    if (!flags.release) { for await (const copy of client.retained({ signal })) await out.value(copy, format) }
  }
})
