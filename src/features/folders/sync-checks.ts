/** Finds the doubts that only a sync has. */
import { formatCount, plural } from '../../base/encoding/counts.ts'
import { shortList } from '../../base/format-list.ts'
import { descendsFrom } from '../../content/versions/ancestry.ts'
import { headsOf } from '../../content/versions/history.ts'
import type { NameState } from '../../content/versions/names.ts'
import { isMost } from './merge-checks.ts'
import type { FolderRecord } from './record.ts'
import type { Decision, Incoming, Outline, PlanInput } from './types.ts'

/** Returns the local files that go to the trash. */
export const trashedBy = ({ removedFiles, downloads }: Incoming): readonly string[] => [
  ...removedFiles,
  ...downloads.flatMap(({ path, replaces }) => replaces ? path : [])
]

/** Returns the number of the version that has last rolled the name back, or 0. */
export const lastRollback = (state: NameState | undefined): number =>
  Math.max(0, ...headsOf(state).map(({ rolledBack = 0 }) => rolledBack))

/** Returns what has happened to the name since the folder last agreed with it, unless it has only moved forward. */
function setbackOf ({ base, synced }: FolderRecord, state: NameState): string | undefined {
  const [seen, rollback, { current, versions }] = [base.get('')?.version, lastRollback(state), state]
  if (seen !== undefined && descendsFrom(state, seen) === false) return 'restored, rolled back or created again'
  const isNew = synced === undefined ? rollback > (seen?.number ?? 0) : rollback !== synced.rolledBack
  // A server up to 0.7.0 does not record a rollback.
  const isRepeated = current.ancestry === undefined
    && versions.some(({ content, number }) => content === current.content && number < (seen?.number ?? 0))
  return isNew || isRepeated ? 'rolled back' : undefined
}

function joinProblem (
  { local, record, state, options }: PlanInput,
  { changes, isNameEmpty }: Outline
): string | undefined {
  if (record.base.size > 0) return undefined
  const name = JSON.stringify(record.name)
  const others = options.sync?.otherNames ?? []
  if (others.length > 0) return `${local.path} syncs with ${shortList(others)}, and would now also sync with ${name}`
  const sent = changes?.filter(({ isFolder }) => !isFolder).length ?? 0
  return state === undefined || isNameEmpty === true || sent === 0
    ? undefined
    : `both ${local.path} and ${name} have files. Joining them would send ${
      plural(sent, 'file')
    } to everyone who uses the name, keep both files where they differ, and remove nothing`
}

export function syncDecisions (input: PlanInput, outline: Outline, incoming: Incoming): readonly Decision[] {
  const [{ local, record, origin, state }, name] = [input, JSON.stringify(input.record.name)]
  const [trashed, removed] = [trashedBy(incoming), incoming.removedFiles]
  const setback = state && trashed.length > 0 ? setbackOf(record, state) : undefined
  const total = [...local.listing.values()].filter((isFolder) => !isFolder).length
  const problems: ReadonlyArray<readonly [Decision['kind'], string | false | undefined]> = [
    ['join', joinProblem(input, outline)],
    [
      'withdrawn',
      state === undefined && origin !== 'none' && record.synced !== undefined
      && `${name} no longer exists, and would be created again from this folder`
    ],
    ['rollback', setback && `${name} was ${setback}, so these files would go to the trash: ${shortList(trashed)}`],
    [
      'shrink',
      setback === undefined && (isMost(removed.length, total) || (removed.length === total && total > 1))
      && `someone has removed ${formatCount(removed.length)} of the ${
        formatCount(total)
      } files of ${local.path} from ${name}, so they would go to the trash: ${shortList(removed)}`
    ]
  ]
  return problems.flatMap(([kind, problem]) => problem ? { kind, problem } : [])
}
