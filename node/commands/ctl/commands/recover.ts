/** `ipfs-cluster-ctl recover`. */
import { command, toggle } from '../command.ts'
import { formatStatus } from '../format/pin.ts'
import { resolveCids } from '../lookup/resolve.ts'
import { printEach } from '../many.ts'

export const recover = command({
  usage: '[NAME|CID]…',
  description:
    `Retries files that are in an error state or unexpectedly unpinned. Without a CID, retries all such files and lists only
those.`,
  examples: [
    ['recover', 'retry all failed files'],
    ['recover QmT78z…', 'retry one file'],
    ['recover --local', 'retry only on the contacted machine']
  ],
  flags: { local: toggle('retry only on the contacted machine') },
  run: async (context) => {
    const { client, args, flags, out, signal, err } = context
    const cids = await resolveCids(context, args)
    if (cids.length > 0) {
      await printEach(
        { out, err, signal },
        cids,
        async (cid) => await client.recover(cid, { local: flags.local, signal }),
        formatStatus
      )
    } else await out.values(client.recoverAll({ local: flags.local, signal }), formatStatus)
  }
})
