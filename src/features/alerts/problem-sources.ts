/** The checks for the problems of a cluster. Their results feed a server's alerts and the cluster overview. */
import { plural } from '../../base/encoding/counts.ts'
import { addMachine, type ProblemSource } from '../../model/problem.ts'
import { type RepairFacts, repairSources } from '../repair/problems.ts'
import { type ServersFacts, serverSources } from './server-problems.ts'

export interface ClusterFacts extends ServersFacts, RepairFacts {
  /** The explanation to show while a Raft cluster has no leader. Undefined otherwise. */
  readonly withoutLeader?: string | undefined
  /** The minimum number of copies that this machine gives new files. */
  readonly minimumCopies?: number | undefined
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

/** Says that a minimum of copies exceeds the number of servers. Returns undefined if it does not, or if none is known. */
export const unmetMinimumText = (minimum: number, servers: number): string | undefined =>
  servers === 0 || minimum <= servers
    ? undefined
    : `A file needs ${minimum} copies, but the cluster has only ${plural(servers, 'machine')} to store them.`

const unmetMinimum: ProblemSource<ClusterFacts, 'unmet_minimum'> = {
  name: 'unmet_minimum',
  shownAs: 'task',
  find: ({ minimumCopies = 0, servers }) => {
    const cause = unmetMinimumText(minimumCopies, servers.filter(({ isMember }) => isMember).length)
    return cause === undefined ? [] : [{
      title: 'New files cannot be added',
      advice: `${cause} Lower the number of copies, or add machines.`,
      action: 'lower-copies',
      commands: [['To lower it', 'pinswarm settings set copies=NUMBER'], addMachine],
      isUrgent: true
    }]
  }
}

/** A problem raises an alert if the name of its source is in `alertNames`. */
export const problemSources: ReadonlyArray<ProblemSource<ClusterFacts>> = [
  noLeader,
  unmetMinimum,
  ...serverSources,
  oneServer,
  ...repairSources
]
