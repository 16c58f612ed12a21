/** `pinswarm name rollback`, `name set`, `name mv` and `name rm`. */
import { nameCalls } from '../../../../src/api/client/names.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import { segmentsOf } from '../../../../src/content/adder/tree.ts'
import { pathBelow, splitPath } from '../../../../src/content/ipfs/dag/path-below.ts'
import { defaultSettings, headsOf } from '../../../../src/content/versions/history.ts'
import type { NameState, NameVersion, PublishOptions } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { sendVersion } from '../../../client/send-version.ts'
import { StoredPaths } from '../../../client/stored-paths.ts'
import { allowedHidden, publishOptionsOf } from '../../../client/version-options.ts'
import { selectVersion } from '../../../client/versions.ts'
import { command, type CommandContext, type CtlContext, dashed, repeated, toggle, UsageError } from '../command.ts'
import { mentionJob } from '../lookup/name-job.ts'
import { printUndo, printVersions, removeNames } from '../lookup/remove.ts'
import { warnOfLinks } from '../lookup/removed-pins.ts'
import { findGivenName, requireName } from '../lookup/requests.ts'
import { meaningsOf, pathRemovalAdvice } from '../lookup/resolve.ts'
import { mentionUnreached } from '../lookup/unreached.ts'
import { effectsOf } from '../publish/before.ts'
import { versionFlags } from '../publish/flags.ts'
import { orShortVersion, reportVersion } from '../publish/outcome.ts'
import { destinationOf, editName, innerPath } from './path-edit.ts'
import { findPath } from './path-log.ts'

/** Publishes the content of a version again, unless the name has changed since `state` was read. */
async function republish (
  context: CommandContext<typeof versionFlags>,
  state: NameState,
  { cid }: NameVersion,
  overrides: PublishOptions = {}
): Promise<void> {
  const options = {
    ...publishOptionsOf(context.flags, state),
    ...overrides,
    replaces: headsOf(state).map((head) => head.cid)
  }
  // Refer to the content through the version's root CID, which is pinned, so that the server can find its holders.
  const source = { kind: 'path', path: `/ipfs/${cid}/content` } as const
  const result = await sendVersion(context, state.name, () => source, options)
    .catch(orShortVersion(context, state.name))
  await reportVersion(context, { ...result, effects: await effectsOf(context, state, result.version) }, state)
}

export const rollback = command({
  usage: '<NAME> <VERSION>',
  minArguments: 2,
  description:
    'Publishes the content of an earlier version again, as a new version. This also resolves conflicts. VERSION is an ID from `name log`, or a date or duration, which selects the newest kept version up to then.',
  examples: [
    ['name rollback photos k3x7qa', 'make that content current again'],
    ['name rollback photos 2027-01-06', 'go back to the end of that day'],
    ['name rollback site:example.com k3x7qa --share', 'roll back a website']
  ],
  flags: versionFlags,
  run: async (context) => {
    const state = await requireName(context, context.args[0])
    await republish(context, state, selectVersion(context, state, context.args[1]))
    await mentionJob(context, state.name)
  }
})

export const set = command({
  usage: '<NAME>',
  minArguments: 1,
  description:
    'Publishes the current content again with new settings. Later versions inherit them, except for --share.',
  examples: [
    ['name set photos --keep 30', 'keep 30 versions'],
    ['name set photos --keep-daily 60 --keep-monthly 12', 'keep a version for each of 60 days and 12 months'],
    ['name set photos --copies 3', 'keep three copies of this and later versions']
  ],
  flags: { ...versionFlags, denyHidden: repeated('name', 'undo --allow-hidden for this name; can be repeated') },
  run: async (context) => {
    const { args: [name], flags } = context
    const { keep, keepFor, keepDaily, keepMonthly, copies, share, allowHidden, denyHidden } = flags
    if (
      (keep ?? keepFor ?? keepDaily ?? keepMonthly ?? copies ?? allowHidden[0] ?? denyHidden[0]) === undefined && !share
    ) {
      throw new UsageError('give a setting to change, as in: name set photos --keep 30')
    }
    const state = await requireName(context, name)
    if (state.conflicts.length > 0) {
      const remedy = state.current.shared
        ? 'Choose a version first'
        : 'Merge them first, with any change to a path or with a sync. Or choose a version'
      throw new UsageError(
        `this would replace the conflicts of ${
          JSON.stringify(state.name)
        }. ${remedy}, with "${context.program} name log" and "${context.program} name rollback"`
      )
    }
    const allowed = allowedHidden(flags, state)
    const unknown = denyHidden.find((each) => !allowed.includes(each) || defaultSettings.hidden.includes(each))
    if (unknown !== undefined) throw new UsageError(`${JSON.stringify(unknown)} was not added with --allow-hidden`)
    await republish(context, state, state.current, { hidden: allowed.filter((each) => !denyHidden.includes(each)) })
  }
})

export const mv = command({
  usage: '<NAME> <FROM> <TO>',
  minArguments: 3,
  description:
    `Moves or renames a file or folder inside a name, as a new version. Nothing is uploaded, and everything that is moved keeps its CID.

If TO is an existing folder or ends with a slash, FROM is moved into it. Missing folders are created. Nothing is ever overwritten: remove the destination first, with \`name rm --path\`.`,
  examples: [
    ['name mv docs draft.txt final.txt', 'rename a file'],
    ['name mv photos trip 2026/', 'move a folder into the folder 2026'],
    ['name mv photos 2026/trip /', 'move it back to the top']
  ],
  flags: versionFlags,
  run: async (context) => {
    const [name, source = '', target = ''] = context.args
    const given = innerPath(source)
    const state = await requireName(context, name)
    await editName(context, state.name, state, async ({ current }) => {
      const stored = new StoredPaths(context, current)
      const from = await stored.spelled(given)
      const [folder, own] = splitPath(from)
      const typed = segmentsOf(target).join('/')
      // A move to another Unicode form of the same name changes its spelling.
      const isRespelled = splitPath(typed)[1] !== own && await stored.spelled(typed) === from
      const to = isRespelled ? pathBelow(folder, splitPath(typed)[1]) : await destinationOf(target, own, stored)
      return {
        source: () => ({ kind: 'edit', entries: [], move: [{ from, to }] }),
        links: [to],
        summary: `Moved ${from} to ${to}.`
      }
    })
  }
})

const pathFlags = { ...versionFlags, allowShrink: toggle('with --path, allow removing more than half of the content') }
const rmFlags = {
  yes: toggle('do not ask for confirmation', 'y'),
  path: repeated('PATH', 'remove only this file or folder, as a new version; can be repeated'),
  ...pathFlags
} as const

async function removePaths (context: CommandContext<typeof rmFlags>): Promise<void> {
  const { args: [name, id], flags } = context
  if (id !== undefined) throw new UsageError('give either a version or --path. A stored version cannot be changed')
  const given = flags.path.map(innerPath)
  const state = await requireName(context, name)
  await editName(context, state.name, state, async ({ current }) => {
    const stored = new StoredPaths(context, current)
    const paths = [...new Set(await Promise.all(given.map(async (path) => await stored.spelled(path))))]
    const remove = paths.filter((path) => !paths.some((folder) => path.startsWith(`${folder}/`)))
    return { source: () => ({ kind: 'edit', entries: [], remove }), options: { refuseShrink: !flags.allowShrink } }
  }).catch((cause: unknown) => {
    if (errorCodeOf(cause) !== 'content_shrunk') throw cause
    throw new UsageError('this would remove more than half of the content. To do so, use --allow-shrink', { cause })
  })
  await mentionJob(context, state.name)
}

/** Splits `NAME@VERSION`, unless a name has exactly that text. */
async function splitVersion (context: CtlContext, text = ''): Promise<readonly string[]> {
  const [, tagged] = meaningsOf(text)
  return tagged === undefined || await findGivenName(context, text) !== undefined ? [text] : [tagged.name, tagged.tag]
}

export const rm = command({
  usage: '<NAME> [VERSION]',
  minArguments: 1,
  description:
    `Removes a name with all of its versions, after a confirmation, or removes one version, which can also be given as NAME@VERSION. VERSION must be an ID, not a time. If that is the current version, the previous one becomes current.

With --path, it publishes a new version without that file or folder instead. Earlier versions still have it. The flags for the new version, such as --share, require --path.

\`pin restore\` brings removed versions back, as long as their content has not been deleted.`,
  examples: [
    ['name rm photos --path 2025/blurry.jpg', 'remove one file'],
    ['name rm photos k3x7qa', 'remove one version'],
    ['name rm --yes photos', 'remove all versions']
  ],
  flags: rmFlags,
  run: async (context) => {
    const { client, args, flags, out, err, signal } = context
    if (flags.path.length > 0) return await removePaths(context)
    // Such a flag shows that the user meant to remove a path, and not the name.
    const stray = Object.entries(pathFlags).find(([key, { initial }]) =>
      flags[key as keyof typeof pathFlags] !== initial
    )
    if (stray !== undefined) throw new UsageError(`--${dashed(stray[0])} requires --path, so nothing was removed`)
    const [given, id] = args.length > 1 ? args : await splitVersion(context, args[0])
    const state = await requireName(context, given).catch(async (cause: unknown) => {
      const inside = cause instanceof UsageError ? await findPath(context, given ?? '') : undefined
      if (inside === undefined || inside.path === '') throw cause
      const advice = pathRemovalAdvice(context, inside.state, inside.path)
      throw new UsageError(`${JSON.stringify(given)} is a path inside ${JSON.stringify(inside.state.name)}. ${advice}`)
    })
    const { name, versions } = state
    if (id === undefined) return await removeNames(context, [state], flags.yes)
    const version = selectVersion(context, state, id, pathRemovalAdvice(context, state, id))
    const next = versions.find((each) => each !== version)
    await warnOfLinks(context, [version.cid])
    const removed = await nameCalls(client).remove(name, { version: version.cid, signal })
    await printVersions(context, removed, `Removed version ${versionId(version, versions)} of ${name}.`)
    if (next === undefined) err('That was its only version, so the name no longer exists.\n')
    else if (version.cid === state.current.cid) {
      err(`Version ${versionId(next, versions)} is current now, and is ${next.shared ? 'shared' : 'not shared'}.\n`)
    }
    if (version.cid === state.current.cid) {
      await mentionJob(context, name)
      await mentionUnreached(context, { wasPublic: version.shared, isName: next === undefined })
    }
    if (out.encoding === 'text') await printUndo(context, name, () => version.cid)
  }
})
