/** Rots the blocks of 20 pins on the disks of real daemons: one with the embedded store, and one with kubo. */
import { CID } from 'multiformats/cid'
import { randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { expect, it, onTestFinished } from 'vitest'
import { createKubo } from '../../interop/programs.ts'
import { blockFile } from '../../kubo/peers.ts'
import { freePort } from '../../ports.ts'
import { has, needs } from '../../prerequisites.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess } from '../../processes.ts'
import { Machines } from '../support/machines.ts'
import { copiesOf, corrupt } from '../support/stored-bytes.ts'

const eventually = { timeout: 30_000, interval: 50 }

const request = async (peer: PeerProcess, path: string, init?: RequestInit): Promise<string> =>
  await (await fetch(peer.base + path, init)).text()
const statuses = async (peer: PeerProcess): Promise<readonly string[]> =>
  Array.from((await request(peer, '/pins?local=true')).matchAll(/"status":"(\w+)"/g), ([, status = '']) => status)
const all = (status: string): readonly string[] => Array.from({ length: 20 }, () => status)
const flipBit = async (path: string): Promise<void> => {
  await writeFile(path, (await readFile(path)).map((byte, index) => index === 20 ? byte ^ 1 : byte))
}

it.runIf(has('kubo'))(`the scrub repairs the embedded store, and reports damage in kubo${needs('kubo')}`, async () => {
  const secret = randomBytes(32).toString('hex')
  const [kubo, metricsPort] = await Promise.all([createKubo(), freePort()])
  const env = { CLUSTER_REPLICATION_SCRUBINTERVAL: '1s' }
  const metrics = {
    CLUSTER_METRICS_ENABLESTATS: 'true',
    CLUSTER_METRICS_PROMETHEUSENDPOINT: `/ip4/127.0.0.1/tcp/${metricsPort}`
  }
  const [embedded, withKubo] = await Promise.all([
    createPeerProcess({ name: 'embedded', secret, ipfs: 'helia', env: { ...env, ...metrics } }),
    createPeerProcess({ name: 'kubo', secret, ipfs: kubo.apiPort, env })
  ])
  onTestFinished(async () => {
    await Promise.all([embedded, withKubo, kubo].map(async (daemon) => {
      await daemon.stop()
      await daemon.remove()
    }))
  })
  await Promise.all([embedded.start(), kubo.start()])
  const { addresses: [address = ''] } = JSON.parse(await request(embedded, '/id')) as { addresses: readonly string[] }
  await withKubo.start(['--bootstrap', address])
  const files = await Promise.all(
    all('').map(async () => {
      // One raw block, which is large enough to get its own file.
      const bytes = randomBytes(5000)
      const body = new FormData()
      body.append('file', new Blob([bytes]), 'file')
      const added = await request(embedded, '/add?cid-version=1&raw-leaves=true', { method: 'POST', body })
      return { cid: (JSON.parse(added) as { cid: string }).cid, bytes }
    })
  )
  for (const peer of [embedded, withKubo]) await expect.poll(() => statuses(peer), eventually).toEqual(all('pinned'))

  // Read the files directly, because a read through the peer would also detect the damage.
  for (const file of files) await corrupt(embedded.folder, file)
  for (const file of files) await expect.poll(() => copiesOf(embedded.folder, file), eventually).not.toEqual([])
  await expect.poll(() => statuses(embedded), eventually).toEqual(all('pinned'))
  expect(embedded.log()).toMatch(/scrub found damage in pin/)
  const scrape = async (): Promise<string> => await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text()
  await expect.poll(scrape, eventually).toMatch(/_timestamp_seconds\S* [1-9][^]*scrub_damaged_pins\S* [1-9]/)

  const paths = await Promise.all(files.map(({ cid }) => blockFile(kubo, CID.parse(cid))))
  await Promise.all(paths.map(flipBit))
  await expect.poll(() => statuses(withKubo), eventually).toEqual(all('pin_error'))
  await expect.poll(withKubo.log, eventually).toMatch(/scrub completed: 20 pins .* 20 damaged/)

  // Restart without the scrub, so that only the stored marks can cause the errors.
  await withKubo.stop('SIGKILL')
  withKubo.env['CLUSTER_REPLICATION_SCRUBINTERVAL'] = '0s'
  await withKubo.start()
  expect(await statuses(withKubo)).not.toContain('pinned')
  await expect.poll(() => statuses(withKubo), eventually).toEqual(all('pin_error'))
  await request(withKubo, '/pins/recover?local=true', { method: 'POST' })
  await expect.poll(() => statuses(withKubo), eventually).toEqual(all('pin_error'))

  await Promise.all(paths.map(flipBit))
  // The recovery at the start may still be reading the corrupt blocks, and `recover` skips a pin that is in progress.
  await expect.poll(async () => String(await statuses(withKubo)), eventually).not.toMatch(/pinning|queued/)
  await request(withKubo, '/pins/recover?local=true', { method: 'POST' })
  await expect.poll(() => statuses(withKubo), eventually).toEqual(all('pinned'))
})

it('`status` says on a terminal that a server does not scrub', async () => {
  const machines = new Machines()
  onTestFinished(async () => await machines.remove())
  const machine = await machines.start('alone')
  await machine.add('file', '--wait')
  expect(await machine.onTerminal('status')).not.toContain('Nothing checks the copies')
  await machine.stop()
  machine.env['CLUSTER_REPLICATION_SCRUBINTERVAL'] = '0s'
  await machine.start()
  expect(await machine.onTerminal('status')).toContain('Nothing checks the copies')
  expect(await machine.pinswarm('status')).not.toContain('Nothing checks the copies')
})
