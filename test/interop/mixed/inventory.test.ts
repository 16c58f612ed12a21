/** Tests that the inventory counts the copies of Go peers correctly. */
import { expect, onTestFinished, test } from 'vitest'
import { ClusterClient } from '../../../src/api/client.ts'
import { collect } from '../../contract/values.ts'
import { has, needs } from '../../prerequisites.ts'
import { run } from '../../processes.ts'
import { startMixed, wait } from '../members.ts'

const title = `a copy on a Go peer counts only while its kubo runs and has the pin${needs('go', 'kubo')}`

test.runIf(has('go', 'kubo'))(title, { timeout: 300_000 }, async () => {
  const cluster = await startMixed([
    { name: 'ours', side: 'ours', ipfs: 'helia' },
    { name: 'go', side: 'go', ipfs: 'kubo' }
  ])
  onTestFinished(cluster.close)
  const go = cluster.member('go')
  const { base, host } = cluster.member('ours')
  const client = new ClusterClient({ url: base })
  // Uses `fetch`, because the client has no option for sharding.
  const add = async (size: number, query: string): Promise<string> => {
    const body = new FormData()
    body.append('file', new Blob([new Uint8Array(size).map((_, at) => at % 251)]), 'file')
    const response = await fetch(`${base}/add?stream-channels=false&${query}`, { method: 'POST', body })
    if (!response.ok) throw new Error(await response.text())
    const added = await response.json() as ReadonlyArray<{ readonly name: string, readonly cid: string }>
    return String(added.find(({ name }) => name === 'file')?.cid)
  }
  // The first add waits for the Go peer's metrics, without which it would not get the single copy.
  const sharded = await add(900_000, 'replication=2&shard=true&shard-size=600000')
  const everywhere = await add(1000, '')
  const single = await add(2000, `replication=1&user-allocations=${go.id}`)
  expect(await client.pinGet(sharded)).toMatchObject({ type: 'meta-pin' })
  const summary = async (): Promise<readonly string[]> => {
    await client.inventory()
    const files = await collect(client.inventoryFiles())
    return [everywhere, single, sharded].map((cid) => {
      const { state, copies, size, missing = {} } = files.find((file) => file.cid === cid) ?? {}
      return [state, copies, String(size), ...Object.values(missing)].join(' ')
    })
  }
  await expect.poll(summary, wait).toEqual(['safe 2 1000', 'safe 1 null', 'safe 2 900000'])
  const addAndWait = async (text: string): Promise<number | null> =>
    (await run('pinswarm', ['--host', host, 'add', '--wait', '--name', text, '-'], { stdin: Buffer.from(text) })).code
  expect(await addAndWait('while both run')).toBe(0)

  await go.kubo?.call(`pin/rm?arg=${single}`)
  await expect.poll(summary, wait).toEqual(['safe 2 1000', 'unavailable 0 null error', 'safe 2 900000'])

  await go.kubo?.stop()
  await expect.poll(summary, wait).toEqual([
    'at_risk 1 1000 unresponsive',
    'unavailable 0 null unresponsive',
    'at_risk 1 900000 unresponsive'
  ])
  await go.stop('SIGKILL')
  await expect.poll(async () => await client.metrics('ping'), wait).toHaveLength(1)
  expect(await addAndWait('after the Go peer has died')).toBe(4)
})
