/** `pinswarm name rollback`, `name set` and `name rm`. */
import { nameCalls } from '../../../../src/api/client/names.ts'
import { defaultSettings, headsOf } from '../../../../src/content/versions/history.ts'
import type { NameState, NameVersion, PublishOptions } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { command, type CommandContext, repeated, toggle, UsageError } from '../command.ts'
import { printVersions, removeNames } from '../lookup/remove.ts'
import { warnOfLinks } from '../lookup/removed-pins.ts'
import { requireName, sendVersion } from '../lookup/requests.ts'
import { allowedHidden, publishOptionsOf, versionFlags } from './flags.ts'
import { orShortVersion, reportVersion } from './outcome.ts'
import { selectVersion } from './versions.ts'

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
  await reportVersion(context, result, state)
}

export const rollback = command({
  usage: '<NAME> <VERSION>',
  minArguments: 2,
  description:
    'Publishes the content of an earlier version again, as a new version. This also resolves conflicts. `name log` lists the versions.',
  examples: [
    ['name rollback photos k3x7qa', 'make that content current again'],
    ['name rollback site:example.com k3x7qa --share', 'roll back a website']
  ],
  flags: versionFlags,
  run: async (context) => {
    const state = await requireName(context, context.args[0])
    await republish(context, state, selectVersion(context, state, context.args[1]))
  }
})

export const set = command({
  usage: '<NAME>',
  minArguments: 1,
  description:
    'Publishes the current content again with new settings. Later versions inherit them, except for --share.',
  examples: [
    ['name set photos --keep 30', 'keep 30 versions'],
    ['name set photos --copies 3', 'keep three copies of this and later versions']
  ],
  flags: { ...versionFlags, denyHidden: repeated('name', 'undo --allow-hidden for this name; can be repeated') },
  run: async (context) => {
    const { args: [name], flags, program } = context
    const { keep, keepFor, copies, share, allowHidden, denyHidden } = flags
    if ((keep ?? keepFor ?? copies ?? allowHidden[0] ?? denyHidden[0]) === undefined && !share) {
      throw new UsageError('give a setting to change, as in: name set photos --keep 30')
    }
    const state = await requireName(context, name)
    if (state.conflicts.length > 0) {
      throw new UsageError(
        `this would replace the conflicts of ${
          JSON.stringify(state.name)
        }. Choose a version first, with "${program} name log" and "${program} name rollback"`
      )
    }
    const allowed = allowedHidden(flags, state)
    const unknown = denyHidden.find((each) => !allowed.includes(each) || defaultSettings.hidden.includes(each))
    if (unknown !== undefined) throw new UsageError(`${JSON.stringify(unknown)} was not added with --allow-hidden`)
    await republish(context, state, state.current, { hidden: allowed.filter((each) => !denyHidden.includes(each)) })
  }
})

export const rm = command({
  usage: '<NAME> [VERSION]',
  minArguments: 1,
  description:
    `Removes a name with all of its versions, after a confirmation, or removes one version. If that is the current version, the previous one becomes current.

\`pin restore\` brings removed versions back, as long as their content has not been deleted.`,
  examples: [['name rm photos k3x7qa', 'remove one version'], ['name rm --yes photos', 'remove all versions']],
  flags: { yes: toggle('do not ask for confirmation', 'y') },
  run: async (context) => {
    const { client, args: [given, id], flags, err, signal } = context
    const state = await requireName(context, given)
    const { name, versions } = state
    if (id === undefined) return await removeNames(context, [state], flags.yes)
    const version = selectVersion(context, state, id)
    const next = versions.find((each) => each !== version)
    await warnOfLinks(context, [version.cid])
    const removed = await nameCalls(client).remove(name, { version: version.cid, signal })
    await printVersions(context, removed, `Removed version ${versionId(version, versions)} of ${name}.`)
    if (next === undefined) err('That was its only version, so the name no longer exists.\n')
    else if (version.cid === state.current.cid) {
      err(`Version ${versionId(next, versions)} is current now, and is ${next.shared ? 'shared' : 'private'}.\n`)
    }
  }
})
