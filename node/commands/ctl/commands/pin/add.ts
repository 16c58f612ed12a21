/** `ipfs-cluster-ctl pin add`. */
import { listedRequest } from '../../../../../src/api/pin-lists/request.ts'
import type { PinRequest } from '../../../../../src/model/pin/pin.ts'
import { command, integer, text, UsageError } from '../../command.ts'
import { factorsOf, pinFlags, pinRequest } from '../../flags/pin-options.ts'
import { parseTargets } from '../../ids.ts'
import { checkListFlags, failOn, listFlags, pinMissing, problemsOf, readList } from '../../lists/lists.ts'
import { pinnedPath } from '../../lookup/encrypted-cids.ts'
import { printChanges, waitFlags } from '../../wait.ts'

export const pinAdd = command({
  usage: '<CID|path>…',
  description:
    `Pins a CID, or the CID that a path or gateway URL resolves to. Returns once the file is in the pinset; the machines then
fetch the content. Prints the status of a single file, or one line for each of several files.

Pinning a CID again replaces all of its options, including its name and metadata. To change only some, use \`pin set\`.

--from reads a list, and detects the fields with the CIDs and the names. Each CID in the list is pinned, ignored for a
stated reason, or reported with its line, which gives the exit code 1. The JSON of \`pin ls\` keeps its options unless
flags override them. Existing files are not changed, so you can interrupt the command and run it again.`,
  examples: [
    ['pin add QmT78z…', 'pin with the default number of copies'],
    ['pin add --copies 2 --name photos QmT78z…', 'pin on two machines, with a name'],
    ['pin add --wait --wait-timeout 10m bafy…', 'wait until the content is pinned'],
    ['pin add --from photos.csv --dry-run', 'show which CIDs and names would be pinned'],
    ['pin add --from nfts.csv --field image --field 3', 'pin the CIDs of two columns'],
    ['pin add /ipns/docs.example.org', 'pin the current target of a DNSLink name or an IPNS key']
  ],
  flags: {
    replication: integer('number of copies; sets --replication-min and --replication-max', 'r'),
    ...pinFlags,
    mode: text('recursive|direct', 'pin the whole DAG, or only the root block (default: recursive)'),
    ...listFlags,
    ...waitFlags
  },
  run: async (context) => {
    const { client, args, flags, signal } = context
    checkListFlags(context)
    const targets = flags.from === '' ? parseTargets(args) : []
    if (!['', 'recursive', 'direct'].includes(flags.mode)) {
      throw new UsageError(`invalid --mode ${JSON.stringify(flags.mode)}: expected recursive or direct`)
    }
    const request: PinRequest = {
      ...pinRequest(flags, Date.now()),
      ...factorsOf(flags.replication),
      mode: flags.mode === 'direct' || flags.mode === 'recursive' ? flags.mode : undefined
    }
    if (flags.from === '') {
      await printChanges(
        targets,
        'pinned',
        async (target) =>
          await client.pin(
            await pinnedPath(context, target),
            { ...request, mode: request.mode ?? 'recursive' },
            { signal }
          ),
        context,
        flags
      )
      return
    }
    const list = await readList('add', context)
    if (flags.dryRun) return failOn(problemsOf(list), 'would be pinned')
    await pinMissing(
      list.pins.map(({ cid, name, options }) => ({ cid, request: listedRequest({ ...options, name }, request) })),
      problemsOf(list),
      context
    )
  }
})
