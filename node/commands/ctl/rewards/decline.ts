/** `pinswarm rewards decline`. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { rewardsApi } from '../../../../src/api/definitions/rewards.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import type { DeclinedJson } from '../../../../src/features/rewards/views.ts'
import { publishedName } from '../../../../src/features/sharing/titles.ts'
import { command, type CtlContext, toggle, UsageError } from '../command.ts'
import { resolvePins } from '../lookup/resolve.ts'
import { search, unsearchedProblems } from '../takedown/search.ts'
import { resolveContent } from '../takedown/target.ts'

const stateTexts: Readonly<Record<DeclinedJson['state'], string>> = {
  moving: 'stays here until another machine has it',
  moved: 'is not allocated to this machine',
  stays: 'stays here, because no other machine has taken it'
}

/** Returns the pin that an argument names. For a file inside folders, it returns the pins that contain it. */
async function pinsOf (
  context: CtlContext,
  text: string
): Promise<{ cids: readonly string[], problem?: string | undefined }> {
  const cid = await resolvePins(context, [text]).then(([pin]) => pin?.cid, () => undefined)
  if (cid !== undefined && await context.client.allocation(cid, context).then(() => true, () => false)) {
    return { cids: [cid] }
  }
  const found = await search(context, await resolveContent(context, text))
  const cids = found.places.flatMap((place) => place.removed ? [] : place.cid)
  return { cids, problem: unsearchedProblems(found)[0] ?? (cids.length === 0 ? 'no pin has this content' : undefined) }
}

export const decline = command({
  usage: '[CID|NAME]',
  description:
    `Declines to store a file on the contacted machine. That covers the whole pin, or the name with its later versions. For a file inside a folder, it covers each pin and name that has the file. Without an argument, it lists the declined files.

A declined file is no longer audited or paid, and the other files earn as before. It is deleted here once enough other machines have it. If none can take it, it stays, and \`rewards\` says so here and on the payer.`,
  examples: [['rewards decline QmT78z…', 'decline a file'], ['rewards decline', 'list the declined files']],
  flags: { undo: toggle('accept the file again') },
  run: async (context) => {
    const [{ args: [text, ...others], flags, out }, calls] = [context, clientOf(rewardsApi, context.client, context)]
    if (others.length > 0 || (flags.undo && text === undefined)) throw new UsageError('give one CID or name')
    const { cids = [], problem } = text === undefined ? {} : await pinsOf(context, text)
    for (const cid of cids) await (flags.undo ? calls.rewardsAccept({ cid }) : calls.rewardsDecline({ cid }))
    if (flags.undo && cids.length > 0) context.err(`This machine accepts ${printable(text ?? '')} again.\n`)
    const declined = await calls.rewardsDeclined()
    await out.value(
      declined.map((file) => ({ ...file })),
      () =>
        declined.map((file) =>
          `${printable(publishedName(file) ?? (file.name || file.cid))} is declined, and ${stateTexts[file.state]}.\n`
        )
          .join('') || 'This machine declines no file.\n'
    )
    if (problem !== undefined) throw new Error(printable(problem))
  }
})
