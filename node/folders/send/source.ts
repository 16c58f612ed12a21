/** Opens files and folders of this computer for a new version, and checks that they may be published. */
import type { BigIntStats } from 'node:fs'
import { shortList } from '../../../src/base/format-list.ts'
import type { ClientContext } from '../../client/context.ts'
import { note } from '../../client/notes.ts'
import { UsageError } from '../../system/usage-error.ts'
import type { Found, Totals } from '../disk/files.ts'
import { listedPath, type LocalWalk, type SourceScope, type WalkPolicy } from '../disk/local-walk.ts'
import { stampOf } from '../record/file-cache.ts'
import { LocalContent, type UseRules } from './content.ts'
import { Disks } from './disks.ts'
import { KeySearch } from './key-search.ts'

export interface SourceOptions {
  readonly share: boolean
  /** The dotfiles that a shared version may contain. */
  readonly hidden: readonly string[]
  readonly allowShrink: boolean
  readonly dryRun: boolean
}

export interface OpenSource {
  /** The path as the user gave it. */
  readonly path: string
  readonly content: LocalContent
  readonly totals: Totals
  /** The paths of its entries. The value is true for a folder. */
  readonly listing: ReadonlyMap<string, boolean>
  /** The result of `stampOf` for each path, which saves the cache a second system call. */
  readonly stamps: ReadonlyMap<string, string | undefined>
  readonly disks: Disks
  /** The paths of the files that are left out because they hold a private key. */
  readonly keyFiles: readonly string[]
}

export const walkPolicy = ({ share, hidden }: Pick<SourceOptions, 'share' | 'hidden'>): WalkPolicy => ({
  includesHidden: (name) => !share || hidden.includes(name),
  skipsSpecial: true
})

/** Opens and lists a file or folder. */
export async function openSource (
  walk: LocalWalk,
  path: string,
  scope: SourceScope,
  rules: UseRules = {},
  search = new KeySearch()
): Promise<OpenSource> {
  const [content, listing] = [new LocalContent(path, walk, scope, rules), new Map<string, boolean>()]
  const [stamps, disks] = [new Map<string, string | undefined>(), new Disks()]
  const withKey: string[] = []
  function holdsKey (file: Found, stats: BigIntStats): boolean {
    const isKey = search.holdsKey(file, stats)
    if (isKey) withKey.push(file.relative)
    return isKey
  }
  const totals = await content.totals({ holdsKey }, (found, stats) => {
    const stamp = stampOf(stats)
    listing.set(found.relative, found.kind === 'directory')
    stamps.set(found.relative, stamp)
    disks.add(found, stats)
    rules.scan?.add(found, stats, stamp)
  })
  rules.scan?.complete()
  return { path, content, totals, listing, stamps, disks, keyFiles: withKey.filter((each) => !listing.has(each)) }
}

/** Warns about the files that a walk has left out. Throws if one of its sources must not be published. */
export function checkSources (
  context: ClientContext,
  walk: LocalWalk,
  sources: readonly OpenSource[],
  { share, allowShrink, dryRun }: SourceOptions
): void {
  const withKey = sources.find(({ content }) => share && walk.withKeys.has(content.path))
  if (withKey !== undefined) {
    throw new UsageError(
      `${withKey.path} is the folder of a server, so sharing it would make its private key public. Choose another folder`
    )
  }
  const [hidden, excluded] = [walk.hidden, walk.excluded].map((found) => shortList(found.values().map(listedPath)))
  if (dryRun && excluded) note(context, `Left out by patterns: ${excluded}`)
  if (hidden) note(context, `Skipped hidden files: ${hidden}`, 'To make one public, use --allow-hidden NAME.')
  context.err(walk.warnings())
  const empty = sources.find(({ totals }) => totals.files === 0)
  if (empty !== undefined && !allowShrink) {
    throw new UsageError(
      `${empty.path} has no files to publish. Check that it is complete and mounted, or use --allow-shrink`
    )
  }
}
