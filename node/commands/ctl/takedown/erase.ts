/** `pinswarm erase`. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { nameCalls } from '../../../../src/api/client/names.ts'
import { takedownApi } from '../../../../src/api/definitions/takedown.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { machineName } from '../../../../src/cluster/members/machine-name.ts'
import { note } from '../../../client/notes.ts'
import { sendVersion } from '../../../client/send-version.ts'
import { command, type CtlContext, toggle, UsageError } from '../command.ts'
import { supported } from '../editing.ts'
import { formatDate } from '../format/table.ts'
import { askToConfirm } from '../lists/lists.ts'
import { mentionJob } from '../lookup/name-job.ts'
import { withTag } from '../lookup/resolve.ts'
import { waitFlags, waitUntilSafe } from '../wait.ts'
import { eraseAll, trashNote } from './erase-pins.ts'
import { type ErasePlan, planOf, planText } from './erase-plan.ts'
import { labelOf, search, unsearchedProblems } from './search.ts'
import { resolveContent } from './target.ts'

async function list (context: CtlContext): Promise<void> {
  const all = await toArray(supported(clientOf(takedownApi, context.client, context).erasures(), 'list erasures'))
  const groups = Map.groupBy(
    all,
    ({ peer, name, open, message }) => `${open ? 'Open' : 'Ended'} on ${machineName(peer, name)}: ${message}.`
  )
  if (all.length === 0) note(context, 'No erasure is waiting for a machine.')
  await context.out.value(
    all.map(takedownApi.erasures.lines.encode),
    () =>
      Array.from(
        groups,
        ([heading, erasures]) =>
          `${printable(heading)}\n${
            erasures.map(({ cid, requestedAt }) => `  ${cid}  ${formatDate(requestedAt)}\n`).join('')
          }`
      )
        .join('')
  )
  const open = all.filter((each) => each.open)
  if (open.length > 0) throw new Error(`${plural(open.length, 'erasure')} ${open.length === 1 ? 'is' : 'are'} open`)
}

/** Publishes the new versions, waits until they are safe, and then removes the old ones. Returns the CIDs of those. */
async function replaceVersions (context: CtlContext, plan: ErasePlan, timeout: number): Promise<readonly string[]> {
  const { client, signal } = context
  for (const { state: { name, current }, remove, doomed } of plan.names) {
    // The search reports hidden file names as they are stored, so the edit needs no key.
    const options = { share: current.shared, nameKey: current.nameKey, replaces: [current.cid], allowFewerCopies: true }
    const { version } = remove.length === 0
      ? { version: current }
      : await sendVersion(context, name, () => ({ kind: 'edit', entries: [], remove }), options)
    if (doomed.some(({ cid }) => cid === version.cid)) continue
    note(context, `Waiting until ${printable(withTag(version))} is safe.`)
    await waitUntilSafe(context, version.cid, { limit: undefined, timeout }).catch((cause: unknown) => {
      signal.throwIfAborted()
      throw new Error(
        `nothing was erased, because ${
          printable(withTag(version))
        } is not safe yet. Run this command again once "${context.program} status" shows enough machines`,
        { cause }
      )
    })
  }
  for (const { state: { name }, doomed } of plan.names) {
    for (const { cid } of doomed) await nameCalls(client).remove(name, { version: cid, signal })
    await mentionJob(context, name)
  }
  for (const { cid } of plan.pins) await client.unpin(cid, { signal })
  return [...plan.names.flatMap(({ doomed }) => doomed), ...plan.pins].map(({ cid }) => cid)
}

export const erase = command({
  usage: '<CID|URL|NAME/PATH>',
  description:
    `Deletes a file or folder from every name, from their histories, and from every machine. This cannot be undone.

The command searches all stored folders, lists what will go, and asks. It publishes a version without the file in each name, and waits until that is safe. It then removes and erases each version and rescued pin that has the file's CID. It rewrites none, so files that exist only in those versions are also erased.

A machine that is offline erases when it is back, and one with kubo in its next \`ipfs gc --local\`. Backups and local folders keep their copies. To keep the file from being uploaded again, run \`deny\` first.

Needs admin rights. Exits with 1 while the content may remain on a machine.`,
  examples: [
    ['erase documents/passwords.txt', 'erase a secret from the history of a name'],
    ['erase --list', 'list the erasures that are not complete']
  ],
  flags: {
    list: toggle('list the erasures that the contacted machine has requested, and that have left content'),
    dryRun: toggle('only show what would go'),
    yes: toggle('do not ask for confirmation', 'y'),
    waitTimeout: { ...waitFlags.waitTimeout, help: 'how long to wait for a new version to be safe (default: no limit)' }
  },
  needsAdmin: () => true,
  run: async (context) => {
    const { args, flags, out, err } = context
    if (flags.list && args.length === 0) return await list(context)
    const [text, ...others] = args
    if (text === undefined || others.length > 0 || flags.list) {
      throw new UsageError('give either one CID, URL or NAME/PATH, or --list')
    }
    const cid = await resolveContent(context, text)
    const found = await search(context, cid, true)
    const plan = await planOf(context, found)
    err(
      await planText(context, plan, cid)
        || `No version or removed file has ${cid}. Machines may still have its blocks.\n`
    )
    const problems = [...unsearchedProblems(found)]
    if (plan.kept.length > 0) {
      problems.push(
        `it stays in ${
          shortList(plan.kept.map(labelOf))
        }, which cannot be edited. Remove that with "rm", and run this command again`
      )
    }
    for (const problem of problems) note(context, `warning: ${printable(problem)}`)
    if (flags.dryRun) return note(context, 'This was a dry run, so nothing was changed.')
    if (!flags.yes && !await askToConfirm('Erase it for good?', context)) {
      throw new UsageError('not confirmed, so nothing was changed')
    }
    const pins = [...await replaceVersions(context, plan, flags.waitTimeout), ...plan.removed.map((pin) => pin.cid)]
    const complete = await eraseAll(context, pins, plan.kept.length > 0 ? [] : found.aliases) && problems.length === 0
    await out.value({ cid, pins, complete }, () => complete ? `No machine has ${cid} any more.\n` : '')
    if (plan.names.length > 0) err(trashNote)
    if (!complete) throw new Error(printable(problems[0] ?? 'the content is not erased on every machine yet'))
  }
})
