/** `ipfs-cluster-ctl pin update`. */
import { command } from '../../command.ts'
import { pinFlags, pinRequest } from '../../flags/pin-options.ts'
import { parseCid, parseTarget } from '../../ids.ts'
import { pinnedPath } from '../../lookup/encrypted-cids.ts'
import { printOutcome, waitFlags } from '../../wait.ts'

export const pinUpdate = command({
  usage: '<existing CID> <new CID|path>',
  description:
    `Pins new content with the options and holders of an existing file, so that shared blocks are not fetched again. The
old file remains: remove it once the new content is pinned.`,
  examples: [
    ['pin update QmOld… QmNew…', 'pin the next version on the same machines'],
    ['pin update --name v2 --wait QmOld… QmNew…', 'pin the next version under a new name, and wait until it is pinned']
  ],
  flags: { name: pinFlags.name, expireIn: pinFlags.expireIn, ...waitFlags },
  run: async (context) => {
    const { client, args, flags, signal } = context
    const from = parseCid(args[0] ?? '', 'from Cid')
    const { name, expireAt } = pinRequest(flags, Date.now())
    const path = await pinnedPath(context, parseTarget(args[1] ?? ''))
    const pin = await client.pin(path, { name, expireAt, pinUpdate: from }, { signal })
    await printOutcome({ pin, target: 'pinned' }, context, flags)
  }
})
