/**
 * Stops the server gracefully, restarts it on the same folder, and measures the time until it reports its IPFS
 * identity.
 */
import { call } from '../load/load.ts'
import { cpuTime } from '../process/proc.ts'
import type { ServerRow } from './row.ts'

export const restart: ServerRow = {
  name: 'restart',
  measure: async ({ record: note }, { base, control, pid }, sample) => {
    if (control === undefined) return
    await control.stop()
    note('restart', await control.start() / 1000)
    if (pid !== undefined) note('restartProcessor', cpuTime(pid()))
    const { status } = await call(base, 'GET', `/allocations/${sample}`)
    if (status !== 200) throw new Error(`after the restart GET /allocations/${sample} returned ${status}`)
  }
}
