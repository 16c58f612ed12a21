/** `ipfs-cluster-ctl health retained`. */
import type { JsonObject } from '../../../../../src/base/encoding/go/json.ts'
import { asText } from '../../../../../src/base/encoding/go/json.ts'
import { command, toggle, UsageError } from '../../command.ts'

const format = (copy: JsonObject): string => `${asText(copy['cid'], 'cid')} | ${asText(copy['reason'], 'reason')}\n`

export const healthRetained = command({
  usage: '[CID…]',
  description:
    `Lists the content that this peer keeps although its pins were moved to other peers. A peer unpins such a copy once the minimum number of holders confirm that they have it.
Go peers and pinswarm 0.2.0 confirm this only to peers that they trust. If they do not trust this peer, run "status CID" on a trusted peer, check that the new holders report PINNED, and then use --release.`,
  examples: [
    ['health retained', 'list the copies that this peer retains, and why'],
    ['health retained --release bafy…', 'unpin a retained copy on this peer']
  ],
  flags: { release: toggle('unpin the given copies on this peer, even if no other peer has the content') },
  run: async ({ client, args, flags, out, signal, err }) => {
    if (flags.release !== args.length > 0) throw new UsageError('--release and a list of CIDs must be given together')
    for (const cid of args) {
      await client.release(cid, { signal })
      err(`released ${cid}\n`)
    }
    if (!flags.release) { for await (const copy of client.retained({ signal })) await out.value(copy, format) }
  }
})
