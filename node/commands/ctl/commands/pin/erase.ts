/** `ipfs-cluster-ctl pin erase`. */
import { plural } from '../../../../../src/base/encoding/counts.ts'
import type { JsonObject } from '../../../../../src/base/encoding/go/json.ts'
import { asList, asObject, asText } from '../../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../../src/base/format-list.ts'
import type { NameVersion } from '../../../../../src/content/versions/names.ts'
import { command, type CtlContext, UsageError } from '../../command.ts'
import { printResults, supported } from '../../editing.ts'
import { failOn } from '../../lists/lists.ts'
import { cidsToErase, versionsKeeping } from '../../lookup/removed-pins.ts'
import { withTag } from '../../lookup/resolve.ts'
import { unlessUnsupported } from '../../overview.ts'
import { isRepeated, openNote, trashNote } from '../../takedown/erase-pins.ts'
import { listText, placeLines, search } from '../../takedown/search.ts'

const labels: Readonly<Record<string, string>> = {
  erased: 'erased',
  absent: 'not found on any machine',
  incomplete: 'not erased everywhere'
}

const keptText = (versions: readonly NameVersion[]): string =>
  `its content was kept, because these versions have it: ${
    shortList(versions.map((version) => withTag(version)))
  }. Remove them with "pin rm" if you have not yet, and erase them too`

const sharedNote =
  'Everything is erased, except for the blocks that other files or versions also use. That is usual for a version of a name. To erase one file from all versions, run "pinswarm erase NAME/PATH".\n'

/** Says so if content remains because it is inside something that is still stored. Returns true in that case. */
async function mentionFolders (context: CtlContext, cid: string): Promise<boolean> {
  const { places = [] } = await unlessUnsupported(search(context, cid)) ?? {}
  const inside = places.filter((place) => place.cid !== cid)
  context.err(listText(`Nothing of ${cid} was erased, because it is stored inside:`, placeLines(inside)))
  if (inside.length > 0) context.err(`To erase it there too, run: ${context.sameMachine} erase ${cid}\n`)
  return inside.length > 0
}

/** Erases removed pins, and prints the result of each. Throws if any content may remain. */
async function erase (context: CtlContext, cids: readonly string[]): Promise<void> {
  const { client, err, signal } = context
  const keeping = await versionsKeeping(context, cids)
  const incomplete: string[] = []
  const reasons = new Set<string | undefined>()
  const format = (result: JsonObject): string => {
    const [cid, outcome] = [asText(result['cid'], 'cid'), asText(result['outcome'], 'outcome')]
    if (outcome !== 'erased' && outcome !== 'absent') incomplete.push(cid)
    for (const copy of asList(result['remaining'], 'remaining')) {
      const [peer, name, reason, message] = ['peer', 'name', 'reason', 'message'].map((key) =>
        asText(asObject(copy, 'remaining')[key], key)
      )
      reasons.add(reason)
      const versions = keeping.get(cid) ?? []
      const text = reason === 'shared' && versions.length > 0 ? keptText(versions) : message
      err(`${printable(`${cid} may remain on ${name === '' ? peer : `${name} (${peer})`}: ${text}`)}\n`)
    }
    return `${cid} | ${labels[outcome] ?? outcome}`
  }
  const results = supported(client.pinErase(cids, { signal }), 'erase files')
  const left = await printResults(results, { total: 0, labels, format }, context) + incomplete.length
  let isInside = false
  for (const cid of incomplete.filter((each) => !keeping.has(each))) {
    isInside = await mentionFolders(context, cid) || isInside
  }
  const isOnlyShared = left === incomplete.length && reasons.size === 1 && reasons.has('shared')
  if (isOnlyShared && !isInside && incomplete.every((cid) => keeping.get(cid)?.length === 0)) err(sharedNote)
  if (reasons.values().some((reason = '') => isRepeated(reason))) err(openNote(context))
  if (keeping.size > 0) err(trashNote)
  if (left > 0) failOn([`some of the content of ${plural(left, 'file')} may still be stored`], 'was erased')
}

export const pinErase = command({
  usage: '<NAME|CID>…',
  description:
    `Deletes the content of removed files on every machine now, for example a secret that was added by mistake. This cannot be
undone. Remove the files with "pin rm" first. Other removed files stay restorable. Only pinswarm accepts a NAME or
NAME@VERSION, which must match exactly one file.

Each machine on which the content may remain is listed with the remedy, and the exit code is then 1. That applies to
offline machines, kubo, Go peers, earlier releases and browser tabs, and to blocks that another file uses. An offline machine
erases when it is back. For a file inside a folder or a name, use \`erase\`.

Local folders keep their files. A folder that merges also keeps replaced ones in its trash, which \`get --update --empty-trash\` empties.`,
  examples: [['pin erase QmT78z…', 'erase a removed file']],
  flags: {},
  run: async (context) => {
    const { args } = context
    if (args.length === 0) throw new UsageError('give a CID. To see the removed files, use "pin restore --list"')
    await erase(context, await cidsToErase(context, args))
  }
})
