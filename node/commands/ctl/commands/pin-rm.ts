/** `ipfs-cluster-ctl pin rm`. */
import { absent } from '../../../../src/api/client/many.ts'
import { command, toggle, UsageError } from '../command.ts'
import { parseTargets } from '../ids.ts'
import {
  askToConfirm,
  checkListFlags,
  failOn,
  listFlags,
  plural,
  problemsOf,
  processItems,
  readList
} from '../lists/lists.ts'
import { printChanges, waitFlags } from '../wait.ts'

export const pinRm = command({
  usage: '<CID|path>…',
  description:
    `Removes CIDs from the pinset. Every peer unpins them, and its IPFS node frees the space at the next garbage collection.

--from reads a list as \`pin add\` does, but takes the CIDs of one field only. If the list has other CIDs that are not
recognized, nothing is unpinned: choose the field with --field.`,
  examples: [
    ['pin rm QmT78z…', 'unpin a CID'],
    ['pin rm --wait QmT78z…', 'wait until every peer has unpinned it'],
    ['pin rm --from old.txt', 'unpin all CIDs in a list, after one confirmation']
  ],
  flags: { ...listFlags, yes: toggle('with --from: do not ask for confirmation', 'y'), ...waitFlags },
  run: async (context) => {
    const { client, args, flags, signal } = context
    checkListFlags(context)
    if (flags.from === '') {
      await printChanges(
        parseTargets(args),
        'unpinned',
        async (target) => await client.unpin(target, { signal }),
        context,
        flags
      )
      return
    }
    if (flags.field.length > 1) {
      throw new UsageError('error : pin rm accepts only one --field. Run it once for each field')
    }
    const list = await readList('remove', context)
    const { pins, unexplained } = list
    if (unexplained.length > 0) {
      throw new UsageError(
        `error : nothing was unpinned, because ${
          plural(unexplained.length, 'CID')
        } in the list would be skipped. Select the CID field with --field, or edit the list`
      )
    }
    if (flags.dryRun) return failOn(problemsOf(list), 'would be unpinned')
    if (!flags.yes && !await askToConfirm(`Unpin ${plural(pins.length, 'CID')}?`, context)) return
    await processItems({
      items: pins,
      problems: problemsOf(list),
      titleOf: ({ cid }) => cid,
      words: ['unpinned', 'not in the pinset'],
      change: async ({ cid }) => await client.unpin(cid, { signal }).catch(absent)
    }, context)
  }
})
