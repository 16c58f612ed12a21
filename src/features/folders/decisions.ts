/** Finds the doubts that apply to every plan, whether or not the folder merges. */
import { shortList } from '../../base/format-list.ts'
import { isWithin, parentsOf } from '../../content/ipfs/dag/path-below.ts'
import { sitePrefix } from '../../content/versions/syntax.ts'
import type { LocalTree } from './local-tree.ts'
import { noIncoming } from './plan-incoming.ts'
import type { FolderRecord } from './record.ts'
import { syncDecisions, trashedBy } from './sync-checks.ts'
import type { Decision, Outline, PlanInput } from './types.ts'

/** The maximum number of excluded entries that a record recognizes after a rename. */
const maxFingerprinted = 2000

/** Returns the value for the record's `excluded`. Entries near the top come first, because they tend to be folders. */
export const excludedEntries = ({ excluded, fingerprintsOf }: LocalTree): FolderRecord['excluded'] =>
  Object.fromEntries(
    excluded.toSorted((one, other) => one.split('/').length - other.split('/').length).slice(0, maxFingerprinted)
      .flatMap((path) => fingerprintsOf(path).map((fingerprint) => [fingerprint, path]))
  )

/** Lists the entries that become public, and were excluded under another path. */
function renamedExclusions ({ local, record }: PlanInput, newlyPublic: readonly string[]): readonly string[] {
  const gone = new Map(Object.entries(record.excluded).filter(([, path]) => local.spellingOf(path) !== path))
  const paths = new Set(gone.size === 0 ? [] : newlyPublic.flatMap((path) => [path, ...parentsOf(path)]))
  return [...paths].flatMap((path) => {
    const from = gone.get(local.fingerprintsOf(path).find((each) => gone.has(each)) ?? '')
    return from === undefined || path === '' ? [] : `${path} (was ${from})`
  })
}

/** Matches the entries that a system leaves in an otherwise empty folder or disk. */
const systemEntry = /(?:^|\/)(?:\.|(?:desktop\.ini|Thumbs\.db|\$RECYCLE\.BIN|System Volume Information)(?:\/|$))/i

/** Returns true if the folder has had files of the user, and has none now. */
const isEmptied = ({ local, record }: PlanInput): boolean =>
  ![...local.listing].some(([path, isFolder]) => !isFolder && !systemEntry.test(path))
  && [...record.base].some(([path, { isFolder }]) => !isFolder && !systemEntry.test(path))

function recordProblem (
  { local, record, origin, state, options }: PlanInput,
  { removed, incoming = noIncoming }: Outline
): string | undefined {
  if (origin !== 'foreign') return undefined
  const [{ recordedRecipients }, trashed] = [options, trashedBy(incoming)]
  const effects = [
    ...(recordedRecipients ?? state?.current.recipientsHash) === state?.current.recipientsHash
      ? []
      : [`encrypt to ${record.recipients?.join(', ')}`],
    ...removed.length === 0 ? [] : [`remove ${shortList(removed)}`],
    ...trashed.length === 0 ? [] : [`move ${shortList(trashed)} to the trash`]
  ]
  return effects.length === 0
    ? undefined
    : `the record in ${local.path} was not written in this folder on this computer, and would ${effects.join(', and ')}`
}

/** Returns true if others merge into the name, and this folder is a download that has not chosen whether it does too. */
export const needsChoice = ({ record, origin, state }: PlanInput): boolean =>
  record.merges === undefined && origin !== 'none' && state?.current.merges === true
  && !record.name.startsWith(sitePrefix)

export function decisionsOf (input: PlanInput, outline: Outline, newlyPublic: readonly string[]): readonly Decision[] {
  const [{ local, record, options }, { removed, returning }] = [input, outline]
  const name = JSON.stringify(record.name)
  const listing = (paths: readonly string[], text: string) =>
    paths.length === 0 ? undefined : `${text}: ${shortList(paths)}`
  const unmounted = removed.length === 0
    ? []
    : [...record.base].flatMap(([path, { isMount }]) =>
      isMount === true && local.statOf(path)?.isMount !== true && removed.some((file) => isWithin(file, path))
        ? path || local.path
        : []
    )
  const problems: ReadonlyArray<readonly [Decision['kind'], string | false | undefined]> = [
    ...options.ignoreProblems.map((problem) => ['ignore-file', problem] as const),
    ['record', recordProblem(input, outline)],
    [
      'record',
      record.isIncomplete === true
      && listing(newlyPublic, 'the damaged record may have excluded some of the files that would become public')
    ],
    [
      'replace',
      needsChoice(input) && outline.changes?.length !== 0
      && `other folders are merged into ${name}, but this one would replace it, and undo their changes`
    ],
    ['mount', listing(unmounted, 'the disks that were mounted here are missing, so their files would be removed')],
    [
      'shrink',
      (options.sync === undefined ? options.isUnattended : removed.length > 0) && isEmptied(input)
      && `${local.path} has only hidden or system files left. Check that it is complete and mounted`
    ],
    [
      'withdrawn',
      listing(
        returning,
        `these files were removed or replaced in ${name}, and would ${options.share ? 'be public again' : 'come back'}`
      )
    ],
    [
      'excluded',
      listing(renamedExclusions(input, newlyPublic), 'these entries were excluded before, and would become public')
    ]
  ]
  const ofSync = options.sync === undefined ? [] : syncDecisions(input, outline, outline.incoming ?? noIncoming)
  const confirmed: ReadonlySet<string> = options.confirmed
  return [
    ...problems.flatMap(([kind, problem]) => problem ? { kind, problem } : []),
    ...outline.decisions ?? [],
    ...ofSync
  ]
    .filter(({ kind }) => !confirmed.has(kind))
}
