/** The checks for the problems of a cluster. Their results feed a server's alerts and the cluster overview. */
import { addMachine, type ProblemSource } from '../../model/problem.ts'
import { type RepairFacts, repairSources } from '../repair/problems.ts'
import { type ServersFacts, serverSources } from './server-problems.ts'

export interface ClusterFacts extends ServersFacts, RepairFacts {
  /** The explanation to show while a Raft cluster has no leader. Undefined otherwise. */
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
      action: 'add-machine',
      commands: [addMachine]
    }]
}

/** A problem raises an alert if the name of its source is in `alertNames`. */
export const problemSources: ReadonlyArray<ProblemSource<ClusterFacts>> = [
  noLeader,
  ...serverSources,
  oneServer,
  ...repairSources
]
