/** The list of the problems that a cluster can have. A server raises alerts for them, and the overview lists them. */
import type { ProblemSource } from '../../model/problem.ts'
import { type RepairFacts, repairSources } from '../repair/problems.ts'
import { type ServersFacts, serverSources } from './server-problems.ts'

export interface ClusterFacts extends ServersFacts, RepairFacts {
  /** Set if a Raft cluster has no leader, to the explanation. */
  readonly withoutLeader?: string | undefined
}

const noLeader: ProblemSource<ClusterFacts, 'no_leader'> = {
  name: 'no_leader',
  shownAs: 'task',
  find: ({ withoutLeader: advice }) =>
    advice === undefined ? [] : [{ title: 'Files cannot be added or removed', advice, isUrgent: true }]
}

const oneServer: ProblemSource<ClusterFacts, 'one_server'> = {
  name: 'one_server',
  shownAs: 'task',
  find: ({ hasOneServer }) =>
    hasOneServer !== true ? [] : [{
      title: 'Only one machine stores your files',
      advice: 'A second machine protects your files against a disk failure.',
      action: 'add-machine'
    }]
}

/** A problem raises an alert if the name of its source is in `alertNames`. */
export const problemSources: ReadonlyArray<ProblemSource<ClusterFacts>> = [
  noLeader,
  ...serverSources,
  oneServer,
  ...repairSources
]
