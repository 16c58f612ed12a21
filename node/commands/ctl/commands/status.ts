/** `ipfs-cluster-ctl status`. */
import { parseStatusFilter } from '../../../../src/pin/status.ts'
import { StepError } from '../../cli/flags.ts'
import { command, text, toggle } from '../command.ts'
import { formatStatus } from '../format/pin.ts'
import { parseCid } from '../ids.ts'
import { printSelected, rejectSelection, selectionFlags } from '../selection.ts'

export const status = command({
  usage: '[CID]…',
  description: `Shows the status of all pins, or of the given pins, on each peer.

--filter selects pins that have one of these statuses on any peer: cluster_error, error, pin_error, pin_queued, pinned,
pinning, queued, remote, sharded, unexpectedly_unpinned, unpin_error, unpin_queued, unpinned, unpinning.`,
  examples: [
    ['status', 'show all pins'],
    ['status QmT78z…', 'show one pin'],
    ['status --filter error,queued', 'show failed and queued pins'],
    ['status --local --filter pinning', 'show the pins that the contacted peer is fetching'],
    ['status --owner ana --filter error', "show the failed pins that were created with ana's tokens"],
    ['status --limit 100 --after bafy…', 'show the 100 pins that follow the given CID']
  ],
  flags: {
    local: toggle('show only the status on the contacted peer'),
    filter: text('statuses', 'comma-separated statuses'),
    ...selectionFlags
  },
  run: async (context) => {
    const { client, args, flags, out, signal } = context
    if (flags.filter !== '' && parseStatusFilter(flags.filter) === 0) {
      throw new StepError('parsing filter flag', 'invalid filter name')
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
    rejectSelection(flags)
    if (cids.length === 1) await out.value(await client.status(only, { local: flags.local, signal }), formatStatus)
    else await out.values(client.statusAll({ local: flags.local, cids, signal }), formatStatus)
  }
})
