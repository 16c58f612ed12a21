/** Tests `pin import` against the Pinning Service API of the Go implementation, which does not sort its results. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { pinToJson } from '../../../src/model/pin/pin-json.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { testCid } from '../../contract/values.ts'
import { freePort } from '../../ports.ts'
import { has, needs } from '../../prerequisites.ts'
import { run } from '../../processes.ts'
import { createGoPeer, createKubo, newSecret } from '../programs.ts'

test.runIf(has('go', 'kubo'))(`lists all 2,500 pins of a Go peer${needs('go', 'kubo')}`, async () => {
  const [kubo, port] = [await createKubo(), await freePort()]
  const go = await createGoPeer({
    name: 'go',
    secret: newSecret(),
    kuboApiPort: kubo.apiPort,
    env: { CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}` }
  })
  onTestFinished(async () => {
    for (const program of [go, kubo]) {
      await program.stop()
      await program.remove()
    }
  })
  // The first 1,200 pins have the same timestamp. The remaining pins are one second apart.
  const pins = Array.from({ length: 2500 }, (_, number) => ({
    ...pinWith(testCid(number), { replicationFactorMin: -1, replicationFactorMax: -1 }),
    timestamp: Date.parse('2026-01-01T00:00:00Z') + Math.max(0, number - 1199) * 1000
  }))
  const file = join(go.folder, 'pins.json')
  await writeFile(file, pins.map((pin) => JSON.stringify(pinToJson(pin))).join('\n'))
  go.service('state', 'import', '--force', file)
  await kubo.start()
  await go.start()
  const service = `http://127.0.0.1:${port}`
  await vi.waitFor(async () => {
    const response = await fetch(`${service}/pins?status=queued,pinning,pinned,failed&limit=1`)
    expect(await response.json()).toMatchObject({ count: 2500 })
  }, { timeout: 30_000, interval: 500 })
  const { code, stderr } = await run('ipfs-cluster-ctl', [
    'pin',
    'import',
    '--service',
    service,
    '--token',
    'x',
    '--dry-run'
  ])
  expect([code, stderr]).toEqual([0, `${service}: 2,500 CIDs\n`])
})
