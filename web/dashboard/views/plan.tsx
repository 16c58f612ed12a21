/** Lists the files that differ between two trees, as `pinswarm name diff` does. */
import type { JSX } from 'preact'
import type { UploadEntry } from '../../../src/api/client.ts'
import { type Change, changePath, changesBetween, countChanges } from '../../../src/content/versions/changes.ts'
import { folderOf, type TreeNode } from '../../../src/content/versions/merge/nodes.ts'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import { treeOf } from '../encryption/version-blocks.ts'
import { formatCount } from '../format.ts'
import { problemText } from '../problem.ts'
import type { Session } from '../session/session.ts'
import { Badge, Notice } from '../ui/index.ts'

const maxShown = 500
const tones = { removed: 'bad', changed: 'busy', added: 'good' } as const
const kinds = Object.keys(tones) as ReadonlyArray<Change['change']>

interface PlanOptions {
  /** The title of a change of the whole content. */
  readonly name: string
  /** The word for a file that both trees have, and whose content may differ. @default 'changed' */
  readonly changed?: string
}

/** Compares two trees, and returns the list of their differences, removals first. It says so if they cannot be read. */
export async function planOf (
  before: TreeNode,
  after: TreeNode,
  { name, changed = 'changed' }: PlanOptions
): Promise<JSX.Element> {
  const found: Record<Change['change'], Change[]> = { removed: [], changed: [], added: [] }
  const wordFor = (kind: Change['change']): string => kind === 'changed' ? changed : kind
  try {
    const counts = await countChanges(changesBetween(before, after), (each) => {
      if (found[each.change].length < maxShown) found[each.change].push(each)
    })
    const shown = kinds.flatMap((kind) => found[kind]).slice(0, maxShown)
    const summary = kinds.flatMap((kind) => counts[kind] === 0 ? [] : `${formatCount(counts[kind])} ${wordFor(kind)}`)
    if (summary.length === 0) return <p>No file differs.</p>
    return (
      <>
        <p>{summary.join(', ')}.</p>
        <ul class="folder changes" aria-label="Changes" tabIndex={0}>
          {shown.map((each) => (
            <li key={`${each.change}/${each.path}`}>
              <Badge tone={tones[each.change]}>{wordFor(each.change)}</Badge>
              <span dir="auto">{changePath(each, name)}</span>
            </li>
          ))}
        </ul>
        {counts.added + counts.changed + counts.removed > maxShown && (
          <p class="muted">These are the first {maxShown}.</p>
        )}
      </>
    )
  } catch (error) {
    return <Notice tone="warning">The affected files cannot be listed: {problemText(error)}.</Notice>
  }
}

/** Lists what changes if the content of `to` replaces that of `from`. */
export const planBetween = async (session: Session, from: NameVersion, to: NameVersion): Promise<JSX.Element> =>
  await planOf(treeOf(session, from, {}), treeOf(session, to, {}), to)

type Upload = Map<string, Upload | undefined>

const treeOfUpload = (upload: Upload | undefined): TreeNode =>
  upload === undefined
    ? { entries: async () => undefined }
    : folderOf(new Map(Array.from(upload, ([name, entry]) => [name, treeOfUpload(entry)])))

/** Lists what changes if an uploaded folder, or without `entries` a file, replaces the content of a version. */
export async function replacementPlan (
  session: Session,
  version: NameVersion,
  entries: readonly UploadEntry[] | undefined
): Promise<JSX.Element> {
  const root: Upload = new Map()
  for (const { kind, path } of entries ?? []) {
    const names = path.split('/').filter((name) => name !== '')
    const file = kind === 'directory' ? undefined : names.pop()
    let folder = root
    for (const name of names) {
      const inner: Upload = folder.get(name) ?? new Map()
      folder.set(name, inner)
      folder = inner
    }
    if (file !== undefined) folder.set(file, undefined)
  }
  return await planOf(treeOf(session, version, {}), treeOfUpload(entries && root), {
    name: version.name,
    changed: 'replaced'
  })
}
