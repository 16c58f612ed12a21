/** `ipfs-cluster-ctl pin ls`. */
import { command, text } from '../command.ts'
import { formatPin } from '../format/pin.ts'
import { parseCid } from '../ids.ts'
import { printEach } from '../many.ts'
import { printSelected, refuseSelection, selectionFlags } from '../selection.ts'

export const pinLs = command({
  usage: '[CID]…',
  description:
    'Lists the pinset: what the cluster keeps, with how many copies and where. Says nothing about how far the peers are: see status.',
  examples: [
    ['pin ls', 'everything'],
    ['pin ls QmT78z…', 'one pin'],
    ['pin ls --filter pin', 'without the parts of sharded adds'],
    ['pin ls --name-prefix photos/ --metadata year=2026', 'pins for which both are so'],
    ['pin ls --limit 100', 'the first hundred'],
    ['pin ls --limit 100 --after bafy…', 'the next hundred, behind the last CID of those'],
    ['--enc json pin ls', 'one JSON object for each']
  ],
  flags: {
    filter: text('types', 'comma list of pin, meta-pin, clusterdag-pin, shard-pin, all (default: all)'),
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
    refuseSelection(flags)
    await printEach(context, cids, async (cid) => await client.allocation(cid, { signal }), formatPin)
  }
})
