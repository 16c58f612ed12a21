/** `ipfs-cluster-ctl status`. */
import { parseStatusFilter } from '../../../../src/pin/status.ts'
import { command, text, toggle, UsageError } from '../command.ts'
import { formatStatus } from '../format/pin.ts'
import { parseCid } from '../ids.ts'
import { printSelected, refuseSelection, selectionFlags } from '../selection.ts'

export const status = command({
  usage: '[CID]…',
  description:
    `Shows how far each peer is with each pin, or with these. A filter shows pins that have one of these statuses somewhere:
cluster_error, error, pin_error, pin_queued, pinned, pinning, queued, remote, sharded, unexpectedly_unpinned, unpin_error, unpin_queued, unpinned, unpinning.`,
  examples: [
    ['status', 'every pin'],
    ['status QmT78z…', 'one'],
    ['status --filter error,queued', 'what is not done'],
    ['status --local --filter pinning', 'what the peer that answers is fetching'],
    ['status --owner ana --filter error', 'what went wrong of what ana pinned'],
    ['status --limit 100 --after bafy…', 'a hundred pins, behind the last CID of the hundred before']
  ],
  flags: {
    local: toggle('only what the peer that answers has to say'),
    filter: text('statuses', 'comma list of statuses'),
    ...selectionFlags
  },
  run: async (context) => {
    const { client, args, flags, out, signal } = context
    if (flags.filter !== '' && parseStatusFilter(flags.filter) === 0) {
      throw new UsageError('error parsing filter flag: invalid filter name')
    }
    const cids = args.map((each) => parseCid(each))
    const [only] = cids
    if (only === undefined) {
      await printSelected(
        context,
        flags,
        (selection) => client.statusAll({ ...selection, local: flags.local, filter: flags.filter, signal }),
        formatStatus
      )
      return
    }
    refuseSelection(flags)
    if (cids.length === 1) await out.value(await client.status(only, { local: flags.local, signal }), formatStatus)
    else await out.values(client.statusAll({ local: flags.local, cids, signal }), formatStatus)
  }
})
