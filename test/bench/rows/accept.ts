/** Pins from many concurrent clients, and measures response time, time until kubo has the pins, and CPU per pin. */
import { pinRun } from '../load/load.ts'
import { costOf, withCosts } from '../process/proc.ts'
import type { Server } from '../servers/server.ts'
import type { RowContext } from './row.ts'

/** Fills the server with pins, and returns one of their CIDs. */
export async function accept (
  { record: note, pins, clients, log: say }: RowContext,
  { base, control, pid }: Server
): Promise<string> {
  const parties = { server: pid, mock: control?.mock?.pid }
  const { result, seconds } = await withCosts(
    parties,
    async () => await pinRun(base, pins, clients, { standIn: control?.mock, progress: say })
  )
  note('accepted', result.acceptedPerSecond)
  note('pinned', result.pinnedPerSecond)
  note('p50', result.p50)
  note('p99', result.p99)
  // The CPU times show whether the bottleneck was the server or the benchmark itself.
  note('processor', costOf(seconds, pins, 'server'))
  note('mockProcessor', costOf(seconds, pins, 'mock'))
  note('clientProcessor', result.clientCpu)
  return result.sample
}
