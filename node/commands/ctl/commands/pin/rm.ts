/** `ipfs-cluster-ctl pin rm`. */
import { absent } from '../../../../../src/api/client/many.ts'
import { plural } from '../../../../../src/base/encoding/counts.ts'
import { asObject, asText, type JsonObject } from '../../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../../src/base/format-list.ts'
import { pinReplicationJson } from '../../../../../src/features/repair/reconciler/report-json.ts'
import type { PinReplication } from '../../../../../src/features/repair/reconciler/report.ts'
import { shareKey } from '../../../../../src/model/pin/sharing.ts'
import { isPinswarm } from '../../../cli/command.ts'
import { command, type CommandContext, type CtlContext, toggle, UsageError } from '../../command.ts'
import { parseTarget } from '../../ids.ts'
import {
  askToConfirm,
  checkListFlags,
  failOn,
  listFlags,
  problemsOf,
  processItems,
  readList
} from '../../lists/lists.ts'
import { nameOfPin, warnOfLinks } from '../../lookup/removed-pins.ts'
import { namesNote, pathRemovalAdvice, resolvePins } from '../../lookup/resolve.ts'
import { mentionUnreached } from '../../lookup/unreached.ts'
import { printChanges, waitFlags, waitUntil } from '../../wait.ts'

async function removeReappeared (context: CtlContext, isConfirmed: boolean): Promise<void> {
  const { client, err, signal } = context
  const pins: PinReplication[] = []
  for await (const pin of client.replicationPins('reappeared', { signal })) {
    pins.push(pinReplicationJson.decode(pin, 'pin'))
  }
  if (pins.length === 0) return err('No files have reappeared.\n')
  if (!isConfirmed) {
    for (const { cid, name } of pins) err(name === '' ? `${cid}\n` : `${cid} | ${JSON.stringify(name)}\n`)
    if (!await askToConfirm(`Remove ${plural(pins.length, 'reappeared file')}?`, context)) return
  }
  await processItems({
    items: pins,
    problems: [],
    titleOf: ({ cid }) => cid,
    words: ['unpinned', 'no longer reappeared'],
    change: async ({ cid }) => await client.removeReappeared(cid, { signal }).catch(absent)
  }, context)
}

const isPublic = (pin: JsonObject): boolean => asObject(pin['metadata'] ?? {}, 'metadata')[shareKey] === pin['cid']

/** Removes pins. `pinswarm` then names the removed ones and says how to undo that, even if others have failed. */
async function removePins (context: CommandContext<typeof waitFlags>, targets: readonly string[]): Promise<void> {
  const { client, flags, out, err, program, signal } = context
  const titles = new Map<string, string>()
  let wasPublic = false
  const unpin = async (target: string): Promise<JsonObject> => {
    const pin = await client.unpin(target, { signal })
    const cid = asText(pin['cid'], 'cid')
    wasPublic ||= isPublic(pin)
    titles.set(cid, nameOfPin(pin) || cid)
    return pin
  }
  await warnOfLinks(context, targets)
  await printChanges(targets, 'unpinned', unpin, context, flags).finally(() => {
    if (titles.size === 0 || !isPinswarm(program) || out.encoding === 'json') return
    err(`Removed ${printable(shortList(titles.values()))}.\n`)
    err(`To undo, run: ${context.sameMachine} pin restore ${printable([...titles.keys()].join(' '))}\n`)
  }).finally(async () => await mentionUnreached(context, { wasPublic, isName: false }))
}

/** Removes the published names and the pins that the arguments select. */
async function removeArguments (context: CommandContext<typeof waitFlags>, isConfirmed: boolean): Promise<void> {
  const { args, flags } = context
  if (args.length === 0 && isPinswarm(context.program)) {
    throw new UsageError('give the names or CIDs to remove, as in: rm photos')
  }
  const pins = await resolvePins(
    { ...context, needsId: true },
    args.length === 0 ? [''] : args,
    parseTarget,
    (state, path) => pathRemovalAdvice(context, state, path)
  )
  const names = pins.flatMap(({ published }) => published ?? [])
  const versions = names.flatMap((name) => name.versions.map(({ cid }) => cid))
  if (names.length > 0) await (await import('../../lookup/remove.ts')).removeNames(context, names, isConfirmed)
  const removed = new Set(versions.map((cid) => parseTarget(cid)))
  const targets = pins.map(({ cid }) => cid).filter((target) => !removed.has(target))
  if (targets.length > 0) await removePins(context, targets)
  for (const cid of flags.wait ? versions : []) {
    await waitUntil(context, cid, 'unpinned', flags.waitLimit, flags.waitTimeout)
  }
}

export const pinRm = command({
  usage: '<NAME|CID|path>…',
  notes: namesNote,
  description:
    `Removes CIDs from the pinset. Every machine unpins them. The embedded store keeps the content in its bin until the space
is needed, and kubo until its next garbage collection. See also \`pin restore\` and \`pin erase\`.

A published name is removed with all of its versions, after a confirmation. NAME@VERSION removes one version.

--from reads a list as \`pin add\` does, but takes the CIDs of one field only. If the list has other CIDs that are not
recognized, nothing is unpinned: choose the field with --field.

--reappeared removes the files that \`health replication\` reports as reappeared, including shards. They were probably
removed while a reconciler was changing their holders. To keep one of them, add it again first.`,
  examples: [
    ['pin rm photos', 'remove a file or folder'],
    ['pin rm --from old.txt', 'unpin all CIDs in a list, after one confirmation'],
    ['pin rm --reappeared', 'list the reappeared files, and remove them after a confirmation']
  ],
  flags: {
    ...listFlags,
    reappeared: toggle('remove all reappeared files'),
    yes: toggle('with --from, --reappeared or a published name: do not ask for confirmation', 'y'),
    ...waitFlags,
    wait: toggle("wait until this server's pinset has the removal; the other machines are not asked", 'w')
  },
  run: async (context) => {
    const { client, args, flags, signal } = context
    checkListFlags(context)
    if (flags.reappeared) {
      if (args.length > 0 || flags.from !== '' || flags.wait) {
        throw new UsageError('--reappeared cannot be used with CID arguments, --from or --wait')
      }
      return await removeReappeared(context, flags.yes)
    }
    if (flags.from === '') return await removeArguments(context, flags.yes)
    if (flags.field.length > 1) {
      throw new UsageError('pin rm accepts only one --field. Run it once for each field')
    }
    const list = await readList('remove', context)
    const { pins, unexplained } = list
    if (unexplained.length > 0) {
      throw new UsageError(
        `nothing was unpinned, because ${
          plural(unexplained.length, 'CID')
        } in the list would be skipped. Select the CID field with --field, or edit the list`
      )
    }
    if (flags.dryRun) return failOn(problemsOf(list), 'would be unpinned')
    await warnOfLinks(context, pins.map(({ cid }) => cid))
    if (!flags.yes && !await askToConfirm(`Unpin ${plural(pins.length, 'CID')}?`, context)) return
    let wasPublic = false
    await processItems({
      items: pins,
      problems: problemsOf(list),
      titleOf: ({ cid }) => cid,
      words: ['unpinned', 'not in the pinset'],
      change: async ({ cid }) => {
        const pin = await client.unpin(cid, { signal }).catch(absent)
        wasPublic ||= pin !== undefined && isPublic(pin)
        return pin
      }
    }, context).finally(async () => await mentionUnreached(context, { wasPublic, isName: false }))
  }
})

export const rm = command({
  ...pinRm,
  description:
    `Removes files and folders from the cluster. This is the same command as \`pin rm\`, and \`pin restore\` undoes it.

A published name is removed with all of its versions, after a confirmation. NAME@VERSION removes one version.`,
  examples: [['rm photos', 'remove a file or folder'], ['rm photos@k3x7qa', 'remove one version of a published name']]
})
