/** Measures resident memory after the load and the listings, and its peak. */
import { peakMemory, residentMemory } from '../proc.ts'
import type { ServerRow } from './row.ts'

export const memory: ServerRow = {
  name: 'memory',
  measure: async ({ record: note }, { pid }) => {
    if (pid === undefined) return
    note('memory', residentMemory(pid()) ?? Number.NaN)
    note('memoryPeak', peakMemory(pid()) ?? Number.NaN)
  }
}
