/** Measures the server's resident memory after the pinning and listing benchmarks, and its peak resident memory. */
import { peakMemory, residentMemory } from '../process/proc.ts'
import type { ServerRow } from './row.ts'

export const memory: ServerRow = {
  name: 'memory',
  measure: async ({ record: note }, { pid }) => {
    if (pid === undefined) return
    note('memory', residentMemory(pid()) ?? Number.NaN)
    note('memoryPeak', peakMemory(pid()) ?? Number.NaN)
  }
}
