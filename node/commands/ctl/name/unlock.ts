/** `pinswarm name unlock`. */
import { headsOf } from '../../../../src/content/versions/history.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { acceptNameCipher, acceptVisibleNames, findNameCipher, requireNameCipher } from '../../../client/name-keys.ts'
import { note } from '../../../client/notes.ts'
import { command, UsageError } from '../command.ts'
import { decryptFlags, useIdentityFlag } from '../decrypt-flags.ts'
import { requireName } from '../lookup/requests.ts'

export const unlock = command({
  usage: '<NAME>',
  minArguments: 1,
  description:
    `Saves the key for the hidden file names of an encrypted name on this computer, so that commands can use plain paths. It does not save your private key.

This computer then writes to the name only with that key. If the name gets another one, commands refuse until you run this again. Do that only if you know who has published the current version, because they can read the file names that you add.`,
  examples: [['name unlock taxes --identity key.txt', 'use the paths of taxes on this computer']],
  flags: { identity: decryptFlags.identity },
  run: async (context) => {
    await useIdentityFlag(context)
    const state = await requireName(context, context.args[0])
    const { name, current, current: { nameKey, recipientsHash, writer }, versions } = state
    if (recipientsHash === undefined) throw new UsageError(`${JSON.stringify(name)} is not encrypted`)
    if (nameKey === undefined) await acceptVisibleNames(context, name)
    else await acceptNameCipher(context, name, await requireNameCipher(context, { name, nameKey }))
    // A rescue must read the conflicts too. Those with other recipients stay closed.
    for (const { nameKey: other } of headsOf(state)) {
      if (other !== undefined) await findNameCipher(context, { name, nameKey: other }).catch(() => {})
    }
    const version = `version ${versionId(current, versions)}${writer === undefined ? '' : ` by ${writer}`}`
    note(
      context,
      nameKey === undefined
        ? `This computer now writes visible file names to ${name}, as ${version} has them.`
        : `This computer now uses the key of ${version} for the file names in ${name}.`
    )
  }
})
