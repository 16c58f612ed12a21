/** The flags of the commands that upload local folders. */
import { ifGiven, repeated, toggle } from '../command.ts'

export const walkFlags = {
  exclude: repeated(
    'pattern',
    'leave out this path, or the entries that match this gitignore pattern; can be repeated'
  ),
  ignoreFile: repeated('file', 'read patterns for --exclude from this file; can be repeated'),
  allowPlaintext: ifGiven(
    toggle('store the files of encrypted folders as plaintext too; stays on for them until --allow-plaintext=false')
  ),
  allowKeys: ifGiven(
    toggle('store files that hold an age private key too; publish and sync remember them until --allow-keys=false')
  ),
  preserveMode: toggle('store permissions, which `get` restores; changes the CIDs'),
  preserveMtime: toggle('store modification times, which `get` restores; changes the CIDs')
} as const
