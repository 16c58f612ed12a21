/** `ipfs-cluster-ctl pin ls`. */
import { command, text } from '../../command.ts'
import { printSelected, rejectSelection, selectionFlags } from '../../flags/selection.ts'
import { formatPin } from '../../format/pin.ts'
import { parseCid } from '../../ids.ts'
import { printEach } from '../../many.ts'

export const pinLs = command({
  usage: '[CID]…',
  description:
    'Lists the files, each with its number of copies and its holders. For the progress of the machines, see `status`.',
  examples: [
    ['pin ls', 'list all files'],
    ['pin ls QmT78z…', 'show one file'],
    ['pin ls --filter pin', 'omit the parts of sharded adds'],
    ['pin ls --name-prefix photos/ --metadata year=2026', 'list files that match both filters'],
    ['pin ls --limit 100', 'list the first 100 files'],
    ['pin ls --limit 100 --after bafy…', 'list the next 100, after the last CID of that page'],
    ['--enc json pin ls', 'print one JSON object per file']
  ],
  flags: {
    filter: text('types', 'comma-separated pin types: pin, meta-pin, clusterdag-pin, shard-pin, all (default: all)'),
    ...selectionFlags
  },
  run: async (context) => {
    const { client, args, flags, signal } = context
    const cids = args.map((each) => parseCid(each))
    if (cids.length === 0) {
      await printSelected(
        context,
        flags,
        (selection) => client.allocations({ ...selection, filter: flags.filter === '' ? 'all' : flags.filter, signal }),
        formatPin
      )
      return
    }
    rejectSelection(flags)
    await printEach(context, cids, async (cid) => await client.allocation(cid, { signal }), formatPin)
  }
})
