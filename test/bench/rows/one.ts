/** Measures repeated reads of one allocation, on an idle server and while another client reads full listings. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { end } from '../../processes.ts'
import { onConnections } from '../load/connection.ts'
import { median, quantile } from '../load/load.ts'
import type { ServerRow } from './row.ts'

/** Duration of a run in ms. Long enough to cover several listings and the gaps between them. */
const span = 2000

/** Sends one request at a time, with `pause` ms between them. */
async function times (base: string, cid: string, pause = 0): Promise<number[]> {
  const all: number[] = []
  await onConnections(base, 1, async (connection) => {
    for (const end = performance.now() + span; performance.now() < end;) {
      const { status, total } = await connection.request('GET', `/allocations/${cid}`)
      if (status !== 200) throw new Error(`GET /allocations/${cid} returned ${status}`)
      all.push(total)
      if (pause > 0) await sleep(pause)
    }
  })
  return all
}

export const one: ServerRow = {
  name: 'one',
  measure: async ({ record: note }, { base }, sample) => {
    note('one', median(await times(base, sample)))
    // Use a separate process, so that reading the listings does not block the measured client.
    const reader = spawn(process.execPath, [
      join(import.meta.dirname, '../load/list-reader.ts'),
      base,
      '/pins?local=true'
    ], {
      stdio: ['ignore', 'pipe', 'inherit']
    })
    try {
      await once(reader.stdout, 'data')
      const busy = await times(base, sample)
      note('oneBusy', median(busy))
      note('oneBusyWorst', quantile(busy, 0.99))
      note('onePaced', median(await times(base, sample, 10)))
    } finally {
      await end(reader)
    }
  }
}
