/** The flags of the commands that create a version. */
import { settingsOf } from '../../../../src/content/versions/history.ts'
import type { NameState, PublishOptions } from '../../../../src/content/versions/names.ts'
import { copiesFlag } from '../../copies.ts'
import { ifGiven, integer, repeated, toggle, type Values } from '../command.ts'
import { duration } from '../flags/duration.ts'
import { walkFlags } from '../upload/local-walk.ts'
import { waitFlags } from '../wait.ts'

export const versionFlags = {
  share: toggle('make the new version public; required if the current version is shared'),
  keep: ifGiven(integer('how many versions with different content to keep (default: as before, or 10)')),
  keepFor: ifGiven(duration('also keep each version for this long after it is replaced, such as 90d')),
  copies: copiesFlag('copies to keep'),
  allowHidden: repeated('name', 'allow dotfiles and dot folders with this name in shared versions; can be repeated'),
  wait: toggle('wait until the name is safe; exits with 4 if no online machine can take a missing copy'),
  waitTimeout: waitFlags.waitTimeout
} as const
export type VersionFlags = Values<typeof versionFlags>

/** The flags of the commands that upload to a name. Pass the attribute flags through `resolveAttributes`. */
export const sourceFlags = {
  ...walkFlags,
  preserveMode: ifGiven(toggle('store permissions, which `get` restores; stays on until --preserve-mode=false')),
  preserveMtime: ifGiven(
    toggle('store modification times, which `get` restores; stays on until --preserve-mtime=false')
  )
} as const

/** Returns the dotfile names that a shared version may contain: the names allowed earlier, plus `--allow-hidden`. */
export const allowedHidden = ({ allowHidden }: VersionFlags, state: NameState | undefined): readonly string[] => [
  ...new Set([...settingsOf(state).hidden, ...allowHidden.map((name) => name.replace(/\/$/, ''))])
]

export const publishOptionsOf = (flags: VersionFlags, state: NameState | undefined): PublishOptions => ({
  share: flags.share,
  keep: flags.keep,
  keepFor: flags.keepFor === undefined ? undefined : Math.ceil(flags.keepFor),
  hidden: flags.allowHidden.length === 0 ? undefined : allowedHidden(flags, state),
  replicationFactorMin: flags.copies?.[0],
  replicationFactorMax: flags.copies?.[1]
})
