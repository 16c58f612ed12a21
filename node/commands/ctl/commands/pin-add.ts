/** `ipfs-cluster-ctl pin add`. */
import { listedRequest } from '../../../../src/input/list/request.ts'
import type { PinRequest } from '../../../../src/pin/pin.ts'
import { command, integer, text, UsageError } from '../command.ts'
import { parseTargets } from '../ids.ts'
import { checkListFlags, failOn, listFlags, pinMissing, problemsOf, readList } from '../lists/lists.ts'
import { factorsOf, pinFlags, pinRequest } from '../pin-options.ts'
import { printChanges, waitFlags } from '../wait.ts'

export const pinAdd = command({
  usage: '<CID|path>…',
  description:
    `Makes the cluster keep a CID, or what a path or the address of a gateway leads to. Returns when the pin is part
of the pinset; the peers then fetch the content. Prints where that stands; of several a line each.

--from reads a list, and detects the fields with the CIDs and the names. Each CID in the file is pinned, ignored for a
stated reason, or reported with its line; then the exit code is 1. The JSON of \`pin ls\` keeps its pin options unless
flags override them. Existing pins are not changed, so you can interrupt the command and run it again.`,
  examples: [
    ['pin add QmT78z…', 'keep it, as the cluster is configured'],
    ['pin add -r 2 --name photos QmT78z…', 'on two peers, with a name'],
    ['pin add --wait --wait-timeout 10m bafy…', 'return when it is held'],
    ['pin add --from photos.csv --dry-run', 'show which CIDs and names would be taken'],
    ['pin add --from nfts.csv --field image --field 3', 'take the CIDs of two columns'],
    ['pin add /ipns/docs.example.org', 'what a name leads to now']
  ],
  flags: {
    replication: integer('peers that must hold it: sets --replication-min and --replication-max', 'r'),
    ...pinFlags,
    mode: text('recursive|direct', 'everything below the CID, or its own block alone (default: recursive)'),
    ...listFlags,
    ...waitFlags
  },
  run: async (context) => {
    const { client, args, flags, signal } = context
    checkListFlags(context)
    const targets = flags.from === '' ? parseTargets(args) : []
    if (!['', 'recursive', 'direct'].includes(flags.mode)) {
      throw new UsageError(`error : --mode: ${JSON.stringify(flags.mode)} is neither recursive nor direct`)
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
        async (target) => await client.pin(target, { ...request, mode: request.mode ?? 'recursive' }, { signal }),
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
