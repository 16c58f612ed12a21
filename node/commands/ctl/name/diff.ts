/** `pinswarm name diff`. */
import { printable } from '../../../../src/base/encoding/printable.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import { namesHidden } from '../../../../src/content/encryption/hidden-names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { changesOfVersions, selectVersion } from '../../../client/versions.ts'
import { backupFlags, readingBackup } from '../backup/backup-flags.ts'
import { command, UsageError } from '../command.ts'
import { namesIdentityFlag, useIdentityFlag } from '../decrypt-flags.ts'
import { requireName } from '../lookup/requests.ts'
import { printChanges } from '../publish/print-changes.ts'

const flags = { ...namesIdentityFlag, ...backupFlags } as const

export const diff = command({
  usage: '<NAME> [FROM] [TO]',
  minArguments: 1,
  description:
    'Lists the files that were added, changed and removed between two versions. TO is the current version by default, and FROM the one before it. Each is an ID from `name log`, or a date or duration, which selects the newest kept version up to then. Folders that are the same in both are not read.',
  examples: [
    ['name diff photos', 'show what the last publish changed'],
    ['name diff photos k3x7qa', 'compare that version with the current one'],
    ['name diff photos 3d', 'show what has changed in the last three days']
  ],
  flags,
  ...readingBackup<typeof flags>(async (context) => {
    const { args: [name, fromId, toId], err } = context
    await useIdentityFlag(context)
    const found = await requireName(context, name)
    const state = fromId === undefined ? found : await context.backup?.withEarlier(found) ?? found
    const from = fromId === undefined ? state.versions[1] : selectVersion(context, state, fromId)
    const to = toId === undefined ? state.current : selectVersion(context, state, toId)
    if (from === undefined) {
      throw new UsageError(`${JSON.stringify(state.name)} has only one version, so there is nothing to compare`)
    }
    err(
      `Changes of ${printable(state.name)} from ${versionId(from, state.versions)} to ${
        versionId(to, state.versions)
      }:\n`
    )
    await printChanges(context, state.name, changesOfVersions(context, from, to)).catch((error: unknown) => {
      throw errorCodeOf(error) === 'names_hidden' ? namesHidden(state.name, 'Add --identity KEYFILE once') : error
    })
  })
})
