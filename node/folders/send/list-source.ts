/** Lists the entries that a publish or a sync sends. */
import { rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { FolderRecord } from '../../../src/features/folders/record.ts'
import type { ClientContext } from '../../client/context.ts'
import { note } from '../../client/notes.ts'
import { defaultExclusion, isExcludedByDefault } from '../disk/default-exclusions.ts'
import type { Exclusions } from '../disk/exclusions.ts'
import { type Found, onDisk, realPathOf } from '../disk/files.ts'
import { type AttributeFlags, LocalWalk, type SourceScope } from '../disk/local-walk.ts'
import { isAbandoned } from '../disk/partial.ts'
import { sha256 } from '../record/places.ts'
import { KeySearch } from './key-search.ts'
import type { FolderOptions } from './settings.ts'
import { checkSources, openSource, walkPolicy } from './source.ts'

export interface Listing extends SourceScope {
  readonly flags: AttributeFlags
  /** The exclusions that this command has given. */
  readonly ownExclusions: Exclusions
  readonly record: Pick<FolderRecord, 'name' | 'allowedKeys'>
  /** The cache folder, if there is one. */
  readonly caches: string | undefined
  /** The public keys to which the files are encrypted. */
  readonly recipients: readonly string[] | undefined
}

/** Deletes the temporary file of a download whose process has ended. */
function removeAbandoned ({ path, kind }: Found): void {
  if (kind !== 'directory' && isAbandoned(basename(path))) rmSync(onDisk(path), { force: true })
}

/** `applied` has all exclusions, and `excluded` the paths that those of the user leave out, and the private keys. */
export async function listSource (
  context: ClientContext,
  path: string,
  options: FolderOptions,
  { flags, exclusions = [], ownExclusions, isEncrypted, record: { name, allowedKeys }, caches, recipients }: Listing
) {
  const { sync, dryRun, confirm, allowKeys, full } = options
  const onTemporary = sync && (dryRun ? () => {} : removeAbandoned)
  const walk = new LocalWalk(
    { ...flags, allowKeys },
    { ...walkPolicy(options), onTemporary, allowedKeys },
    ownExclusions
  )
  const search = new KeySearch(caches && join(caches, `keys-${sha256(JSON.stringify([name, realPathOf(path)]))}`))
  if (!full) await search.load()
  const applied = sync ? [defaultExclusion, ...exclusions] : exclusions
  const source = await openSource(
    walk,
    path,
    { exclusions: applied, isEncrypted },
    sync ? { scan: sync.scan } : { holds: true },
    search
  )
  note(context, ...await walk.keys.ownKeyWarnings(recipients, search.holdsKeyOf))
  await search.save()
  checkSources(context, walk, [source], { ...options, allowShrink: confirm.includes('shrink') || sync !== undefined })
  const leftOut = Array.from(walk.excluded.values(), ({ relative }) => relative)
  const excluded = sync ? leftOut.filter((each) => !isExcludedByDefault(each)) : leftOut
  return { walk, source, applied, excluded: [...excluded, ...source.keyFiles] }
}
