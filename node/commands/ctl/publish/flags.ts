/** The flags of the commands that create a version. */
import { copiesFlag } from '../../copies.ts'
import { recipientsFlag } from '../../recipients-flag.ts'
import {
  type CommandContext,
  ifGiven,
  integer,
  optional,
  repeated,
  toggle,
  UsageError,
  type Values
} from '../command.ts'
import { duration } from '../flags/duration.ts'
import { walkFlags } from '../flags/walk.ts'
import { timingFlags } from '../jobs/timing.ts'
import { waitFlags } from '../wait.ts'
import { confirmFlag } from './decisions.ts'

export const versionFlags = {
  share: toggle('make the new version public; required if the current version is shared'),
  keep: ifGiven(integer('how many versions with different content to keep (default: as before, or 10)')),
  keepFor: ifGiven(duration('also keep each version for this long after it is replaced, such as 90d')),
  keepDaily: ifGiven(
    integer(
      'also keep the last version of this many days, in UTC (default: as before, or 30 for a new name without --keep and --keep-for)'
    )
  ),
  keepMonthly: ifGiven(integer('also keep the last version of this many months, in UTC')),
  copies: copiesFlag('copies to keep'),
  allowHidden: repeated('name', 'allow dotfiles and dot folders with this name in shared versions; can be repeated'),
  wait: toggle('wait until the name is safe; exits with 4 if no online machine can take a missing copy'),
  waitTimeout: waitFlags.waitTimeout
} as const
export type VersionFlags = Values<typeof versionFlags>

/** The flags of the commands that upload to a name. Pass the attribute flags through `resolveAttributes`. */
export const sourceFlags = {
  ...walkFlags,
  preserveMode: ifGiven(
    toggle(
      'store permissions, which `get` restores; on for a new private name, and stays on until --preserve-mode=false'
    )
  ),
  preserveMtime: ifGiven(
    toggle(
      'store modification times, and count a new one as a change; a new private name stores them anyway, until --preserve-mtime=false'
    )
  )
} as const

export const publishFlags = {
  name: optional('name', 'the name to publish to', 'n'),
  site: optional('host', 'publish a website; short for `--name site:HOST --share`'),
  ...timingFlags,
  ...versionFlags,
  merge: ifGiven(toggle("send only this folder's changes, and keep other people's; stays on until --merge=false")),
  dryRun: toggle('list what would be added, changed and removed, and publish nothing'),
  quiet: toggle('print only the CID of the content, and warnings', 'q'),
  encryptTo: recipientsFlag('can be repeated, and stays on'),
  changeRecipients: toggle('turn encryption on for an existing name, or change its keys; uploads every file again'),
  visibleNames: toggle('with encryption, leave the file names readable; converts a name that hides them'),
  hideNames: toggle('convert an encrypted name so that it hides its file names; uploads every file again'),
  ...sourceFlags,
  excludeBase: optional('folder', 'read the paths in patterns relative to this folder, instead of the working folder'),
  unexclude: repeated('pattern|file', 'forget this --exclude or --ignore-file; can be repeated'),
  allowShrink: toggle(
    'accept an empty folder, less than half the size of the current version, or a merge that removes or replaces most files'
  ),
  confirm: confirmFlag,
  full: toggle('read and upload every file, even if it seems unchanged, and compute all CIDs anew'),
  maxSize: optional('size', 'the most to fetch for a CID or path, such as 500MB; required for /ipns/')
} as const

/** Returns the option `hideNames` of the library. */
export function hideNamesOf (
  { hideNames = false, visibleNames }: { readonly hideNames?: boolean, readonly visibleNames: boolean }
) {
  if (hideNames && visibleNames) throw new UsageError('give either --hide-names or --visible-names')
  return hideNames === visibleNames ? undefined : hideNames
}

export type PublishContext = CommandContext<typeof publishFlags> & { readonly isQuiet: boolean }
