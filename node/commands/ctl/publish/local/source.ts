/** Opens a file or folder of this computer for a new version, and checks that it may be published. */
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../../src/base/format-list.ts'
import type { NameState } from '../../../../../src/content/versions/names.ts'
import { type CtlContext, UsageError } from '../../command.ts'
import type { Totals } from '../../upload/files.ts'
import { listedPath, LocalWalk, type WalkFlags } from '../../upload/local-walk.ts'
import { allowedHidden, type VersionFlags } from '../flags.ts'
import { LocalContent } from './content.ts'

type Flags = VersionFlags & WalkFlags & { readonly allowShrink: boolean, readonly dryRun?: boolean }
type Context = CtlContext & { readonly flags: Flags }

export interface OpenSource {
  /** The path as the user gave it. */
  readonly path: string
  readonly content: LocalContent
  readonly totals: Totals
}

/** Opens and checks local files and folders. Warns about the files that will be left out. */
export async function openSources (
  { flags, err }: Context,
  [first, ...others]: readonly [string, ...string[]],
  state: NameState | undefined
) {
  const allowed = allowedHidden(flags, state)
  const walk = await LocalWalk.of(flags, {
    includesHidden: (each) => !flags.share || allowed.includes(each),
    skipsSpecial: true
  })
  async function open (path: string): Promise<OpenSource> {
    const content = await LocalContent.open(path, walk)
    const totals = await content.totals()
    if (!flags.share || walk.withKeys.size === 0) return { path, content, totals }
    throw new UsageError(
      `${path} is the folder of a server, so sharing it would make its private key public. Choose another folder`
    )
  }
  const sources: [OpenSource, ...OpenSource[]] = [await open(first)]
  for (const path of others) sources.push(await open(path))
  const [hidden, excluded] = [
    Array.from(walk.hidden.values(), listedPath),
    Array.from(walk.excluded.values(), listedPath)
  ]
  if (flags.dryRun === true && excluded.length > 0) err(`Left out by patterns: ${printable(shortList(excluded))}\n`)
  if (hidden.length > 0) {
    err(`Skipped hidden files: ${printable(shortList(hidden))}\nTo make one public, use --allow-hidden NAME.\n`)
  }
  err(walk.warnings())
  const empty = sources.find(({ totals }) => totals.files === 0)
  if (empty !== undefined && !flags.allowShrink) {
    throw new UsageError(
      `${empty.path} has no files to publish. Check that it is complete and mounted, or use --allow-shrink`
    )
  }
  return { walk, sources }
}

/** Like `openSources`, for one file or folder. */
export async function openLocal (context: Context, path: string, state: NameState | undefined) {
  const { walk, sources: [{ content, totals }] } = await openSources(context, [path], state)
  return { walk, content, totals }
}
