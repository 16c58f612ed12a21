/** Tests that a terminal gets a summary of a large cluster, and that other output stays complete. */
import { expect, it, onTestFinished } from 'vitest'
import { runClient } from '../../../../../node/commands/client.ts'
import { shortlist } from '../../../../../node/commands/ctl/format/shortlist.ts'
import { communityText } from '../../../../../node/commands/ctl/rewards/format.ts'
import { createApi } from '../../../../../src/api/api.ts'
import type { OverviewJson } from '../../../../../src/features/rewards/views.ts'
import { largeClusterSize } from '../../../../../src/network/monitor/pace.ts'
import { testCid } from '../../../../contract/values.ts'
import { LargeCluster, largeClusterRoutes } from '../../../../src/api/large-cluster.ts'
import { serveApi } from '../../../http/serve-api.ts'
import { runInProcess } from '../../run-in-process.ts'

async function serve () {
  const cluster = new LargeCluster()
  const { host } = await serveApi(createApi(cluster, { routes: largeClusterRoutes }))
  const { isTTY } = process.stdout
  onTestFinished(() => void Object.assign(process.stdout, { isTTY }))
  const run = async (line: string, isTerminal = true): Promise<string> => {
    process.stdout.isTTY = isTerminal
    const options = isTerminal ? { columns: 200 } : {}
    return (await runInProcess(runClient, ['--host', host, ...line.split(' ')], options)).stdout
  }
  return { cluster, run }
}

const rowsOf = (text: string): readonly string[] => text.match(/^ *home-\d+/gm)?.map((row) => row.trim()) ?? []
/** Undoes the wrapping of lines. */
const flat = (text: string): string => text.replaceAll(/\s+/g, ' ')

it('summarizes the machines without querying them, and lists the most urgent ones first', async () => {
  const { cluster, run } = await serve()
  const [status, list] = [await run('status'), await run('peers ls')]
  for (const text of [status, list]) {
    expect(flat(text)).toContain(
      '2,000 machines: 1,895 online, 100 offline, 2 storage failed, 1 behind, 1 draining, 1 full.'
    )
    expect(rowsOf(text)).toHaveLength(12)
    expect(rowsOf(text).slice(0, 6)).toEqual([150, 300, 301, 400, 600, 100].map((number) => `home-${number}`))
    expect(flat(text)).toContain('and 93 more. To list all machines, run: pinswarm peers ls --all')
  }
  expect(flat(status)).toContain('- 100 machines are offline: home-150, home-100, home-101 and 97 more.')
  expect(status).toContain('- home-600 is full.')
  expect(status).toContain('300 machines are fetching 300 copies.')
  expect(status.match(/^ {2}- /gm)).toHaveLength(5)
  expect(rowsOf(await run('peers ls --all'))).toHaveLength(2000)
  expect(cluster.broadcasts).toBe(0)
})

it.each([
  ['peers mode', '2,000 machines: 1,999 readers, 1 manager', 0, 2000],
  ['health problems', '101 alerts: 100 offline, 1 storage_full', 12, 101],
  [`status ${testCid(1).toString()}`, '1,900 machines: 1,898 pinned, 2 pin_error', 2, 1900]
])('shortens "%s" only on a terminal, and without --all', async (line, summary, shown, all) => {
  const { cluster, run } = await serve()
  await cluster.pin(testCid(1))
  const text = await run(line)
  expect(text).toContain(summary)
  const outputs = [text, await run(`${line} --all`), await run(line, false), await run(`--enc json ${line}`)]
  expect(outputs.map((output) => output.match(/home-\d+/g)?.length ?? 0)).toEqual([shown, all, all, all])
})

it('shortens the lists of the replication report', async () => {
  const text = await (await serve()).run('health replication')
  expect(text).toContain('and 95 more. To list all machines')
  expect(text.split('\n').length).toBeLessThan(60)
})

it('lists the applicants among many owners', () => {
  const owners = Array.from({ length: 2000 }, (_, number) => ({
    peer: String(number),
    name: `home-${number}`,
    operator: '',
    claimed: '',
    state: number < 1980 ? 'admitted' : 'applicant',
    standing: ''
  }))
  const text = communityText({ owners, epochs: [] } as unknown as OverviewJson, true)
  expect(text).toMatch(/^\n2,000 owners: 1,980 admitted, 20 applying.\n\nOwners:\n {2}1980 .*\nand 8 more/s)
})

it('lists every machine of a cluster that is not large', () => {
  const textFor = (length: number): string =>
    shortlist(Array.from({ length }), true, { stateOf: () => 'online', urgent: [], command: 'ls' }, () => 'all')
  expect(textFor(largeClusterSize)).toBe('all')
  expect(textFor(largeClusterSize + 1)).toBe('61 machines: 61 online.\nTo list all machines, run: ls\n')
})
