import type { StatelessTrackerComponents } from '../../src/cluster/tracker/stateless.ts'

/** The guards of a tracker that has no cluster, and so retains no copy. */
export const withoutCluster = {
  held: () => [],
  isNeededOnNode: () => false,
  reasonToRetain: async () => undefined
} satisfies Partial<StatelessTrackerComponents>
