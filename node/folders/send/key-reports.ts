/** Reports the private keys that a command leaves out, if the name or a job has stored them so far. */
import { shortList } from '../../../src/base/format-list.ts'
import { nodeAt } from '../../../src/content/versions/merge/nodes.ts'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import type { FolderRecord } from '../../../src/features/folders/record.ts'
import type { ClientContext } from '../../client/context.ts'
import { isUnattended } from '../../client/job-run.ts'
import { note } from '../../client/notes.ts'
import { rootOf } from '../../client/versions.ts'
import { quoted } from '../../system/shell.ts'
import type { Before } from './settings.ts'

/** Returns a warning if a version has one of these paths. With `stays`, the command does not remove them. */
async function exposureOf (
  context: ClientContext,
  paths: readonly string[],
  version: NameVersion | undefined,
  stays: boolean
): Promise<string | undefined> {
  if (version === undefined || paths.length === 0) return undefined
  const [{ name, shared, recipientsHash }, root, stored] = [version, rootOf(context, version), [] as string[]]
  // A version that cannot be read may have the file.
  for (const path of paths) if (await nodeAt(root, path).catch(() => root) !== undefined) stored.push(path)
  context.signal.throwIfAborted()
  if (stored.length === 0) return undefined
  const readers = shared ? 'anyone' : recipientsHash === undefined ? 'every member' : 'every recipient'
  const flags = [...shared ? ['--share'] : [], ...stored.slice(0, 20).map((path) => `--path ${quoted(path)}`)]
  const removal = `. It also stays in the name until you run: ${context.program} name rm ${quoted(name)} ${
    flags.join(' ')
  }`
  return `the name ${name} already has ${
    shortList(stored)
  }. If that copy holds the private key, ${readers} may have read it, so replace the key, and erase the versions that have it${
    stays ? removal : ''
  }`
}

/** Warns if the current version has a file at a path that is left out because it holds a private key. */
export async function warnOfStoredKeys (...args: Parameters<typeof exposureOf>): Promise<void> {
  const exposure = await exposureOf(...args)
  if (exposure !== undefined) note(args[0], `warning: ${exposure}`)
}

/** Raises an alert when a job starts to leave out a private key, because nobody reads its output. */
export async function alertOfLeftOutKeys (
  context: ClientContext,
  { name, state, isReadable, record, keyFiles }: Before & {
    readonly record: FolderRecord,
    readonly keyFiles: readonly string[]
  }
): Promise<void> {
  const unreported = keyFiles.filter((path) => !record.reported.includes(path))
  if (!isUnattended(context.job) || unreported.length === 0) return
  context.job?.report({
    notice: `The job for ${name} now leaves out these files, because they hold an age private key: ${
      context.job.hidden(shortList(unreported))
    }. To store them, run its command once by hand with --allow-keys`
  })
  const exposure = await exposureOf(
    context,
    unreported,
    isReadable ? state?.current : undefined,
    record.merges === true
  )
  if (exposure !== undefined) {
    context.job?.report({ notice: `A private key may have leaked: ${context.job.hidden(exposure)}` })
  }
}
