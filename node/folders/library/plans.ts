/** Describes a plan as plain data. */
import { parentsOf } from '../../../src/content/ipfs/dag/path-below.ts'
import type { DetailedPlan, Incoming } from '../../../src/features/folders/types.ts'
import type { Subject } from '../send/open-folder.ts'
import type { FolderChange, FolderPlan } from './types.ts'

export const emptyPlan = ({ name, recipients }: Subject): FolderPlan => ({
  name,
  isEncrypted: recipients !== undefined,
  outgoing: [],
  incoming: [],
  copies: [],
  newlyPublic: [],
  rescued: [],
  decisions: []
})

export const sortedByPath = (changes: readonly FolderChange[]): readonly FolderChange[] =>
  changes.toSorted((one, other) => Number(one.path > other.path) - Number(one.path < other.path))

function outgoingOf ({ changes = [], moves }: DetailedPlan): readonly FolderChange[] {
  const leaves = changes.filter(({ isLeaf, isFolder, path }) => isLeaf && !(isFolder && path === ''))
  const removed = new Set(leaves.flatMap(({ change, path }) => change === 'removed' ? path : []))
  const described = leaves.map(({ change, path, isFolder }): FolderChange => {
    const from = change === 'added' ? moves.get(path) : undefined
    return from !== undefined && removed.delete(from)
      ? { change: 'moved', path, from, isFolder }
      : { change, path, isFolder }
  })
  return described.filter(({ change, path }) => change !== 'removed' || removed.has(path))
}

function incomingOf (incoming: Incoming): readonly FolderChange[] {
  const file = (change: FolderChange['change'], path: string): FolderChange => ({ change, path, isFolder: false })
  const all: readonly FolderChange[] = [
    ...incoming.removedFiles.map((path) => file('removed', path)),
    ...incoming.removedFolders.map((path) => ({ ...file('removed', path), isFolder: true })),
    ...incoming.folders.map(({ path }) => ({ ...file('added', path), isFolder: true })),
    ...incoming.moves.map(({ path, from }) => ({ ...file('moved', path), from })),
    ...incoming.downloads.map(({ path, replaces }) => file(replaces ? 'changed' : 'added', path))
  ]
  const parents = new Set(all.flatMap(({ path, from = '' }) => [...parentsOf(path), ...parentsOf(from)]))
  const modes = incoming.modes.map(({ path, isFolder }) => ({ ...file('changed', path || '.'), isFolder }))
  const respelled = incoming.respellings.map(({ from, to, isFolder }) => ({ ...file('moved', to), from, isFolder }))
  return sortedByPath([...all.filter(({ path, isFolder }) => !isFolder || !parents.has(path)), ...respelled, ...modes])
}

export const describePlan = (subject: Subject, plan: DetailedPlan): FolderPlan => ({
  ...emptyPlan(subject),
  outgoing: outgoingOf(plan),
  incoming: incomingOf(plan.incoming),
  copies: plan.copies,
  newlyPublic: plan.newlyPublic,
  rescued: [...plan.rescues.keys()],
  decisions: plan.decisions
})
