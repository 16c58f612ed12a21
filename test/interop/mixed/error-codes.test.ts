import { expect, onTestFinished, test } from 'vitest'
import { testCid } from '../../contract/values.ts'
import { has, needs } from '../../prerequisites.ts'
import { startMixed } from '../members.ts'

const wait = { timeout: 60_000, interval: 250 }

test.runIf(has('go'))(`Go reads RPC errors, pin statuses and REST errors that have a code${needs('go')}`, async () => {
  const cluster = await startMixed([
    { name: 'go', side: 'go', ipfs: 'stand-in' },
    { name: 'ours', side: 'ours', ipfs: 'helia', storageMax: '100kB' }
  ])
  onTestFinished(cluster.close)
  const [go, ours] = [cluster.member('go'), cluster.member('ours')]
  const cid = testCid(1).toString()
  await expect(cluster.ctl('go', ours, 'pin', 'ls', cid)).rejects.toThrow('Message: pin is not part of the pinset')

  await go.ctl('pin', 'add', '--no-status', cid)
  await expect.poll(() => ours.get(`/pins/${cid}`), wait).toContain('"error_code":"no_provider"')
  for (const peer of [go, ours]) {
    expect(await cluster.ctl('go', peer, 'status', cid)).toContain('PIN_ERROR: no connected')
  }

  const body = new FormData()
  body.set('file', new Blob([new Uint8Array(200_000)]))
  await (await fetch(`${go.base}/add?replication=1&user-allocations=${ours.id}`, { method: 'POST', body })).text()
  await expect.poll(go.log, wait).toContain('the IPFS store is full')
}, 120_000)
