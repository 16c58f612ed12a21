import { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { runCtl } from '../../../../../node/commands/ctl/program.ts'
import { createApi } from '../../../../../src/api/api.ts'
import { editingRoutes } from '../../../../../src/api/routes/editing.ts'
import type { Cluster } from '../../../../../src/cluster/cluster.ts'
import type { VerifyStep } from '../../../../../src/cluster/ipfs/verify.ts'
import { each } from '../../../../contract/ipfs-connector.ts'
import { MemoryCluster } from '../../../../src/api/memory-cluster.ts'
import { serveApi } from '../../../http/serve-api.ts'
import { runInProcess } from '../../run-in-process.ts'

const cid = 'bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky'

async function ctl (args: readonly string[], change: Partial<Cluster> = {}) {
  const { host } = await serveApi(createApi(Object.assign(new MemoryCluster(), change), { routes: editingRoutes }))
  return await runInProcess(runCtl, ['--host', host, ...args])
}

it('lists damaged pins, suggests --repair and exits with 4', async () => {
  expect(await ctl(['ipfs', 'verify'])).toEqual({
    code: 4,
    stdout:
      `${cid} | lost | UNEXPECTEDLY_UNPINNED | at least 3 blocks missing\n2 of 2 pins checked, 1 damaged, 0 repaired, 5 B read\n`,
    stderr: '1 file damaged. Run the command again with --repair\n'
  })
  expect(await ctl(['ipfs', 'verify', '--repair'])).toMatchObject({
    code: 4,
    stdout: expect.stringContaining('| NOT REPAIRED: not found\n') as string,
    stderr: '1 file could not be repaired\n'
  })
})

it('prints the verification report as JSON with --enc json', async () => {
  const { code, stdout } = await ctl(['--enc', 'json', 'ipfs', 'verify'])
  expect([code, JSON.parse(`[${stdout.replaceAll('}\n{', '},{')}]`)]).toEqual([4, [
    { cid, name: 'lost', status: 'unexpectedly_unpinned', missing: 3, error: 'not found' },
    { pins: 2, checked: 2, damaged: 1, mended: 0, bytes: 5 }
  ]])
})

it('exits with 0 if no damage remains, and with 2 if verification fails', async () => {
  const whole = async function* (): AsyncGenerator<VerifyStep> {
    yield { progress: { pins: 3, checked: 3, damaged: 1, mended: 1, bytes: 0 } }
  }
  expect((await ctl(['ipfs', 'verify', '--full', '--repair'], { verify: whole })).code).toBe(0)
  const failing = async function* (): AsyncGenerator<VerifyStep> {
    yield* []
    throw new Error('connection refused')
  }
  expect(await ctl(['ipfs', 'verify'], { verify: failing })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('connection refused') as string
  })
})

it('lists orphans without changing the exit code, and fails if they cannot be dropped', async () => {
  const progress = { pins: 0, checked: 0, damaged: 0, mended: 0, bytes: 0 }
  const cluster: Partial<Cluster> = {
    verify: () => each([{ progress }]),
    async *orphanedPins (options) {
      if (options?.drop === true) throw new Error('not synchronized')
      yield CID.parse(cid)
    }
  }
  expect((await ctl(['ipfs', 'verify'], cluster)).stdout).toContain(`${cid} | not in the pinset\n`)
  const { code, stdout } = await ctl(['--enc', 'json', 'ipfs', 'verify'], cluster)
  expect([code, JSON.parse(stdout)]).toEqual([0, { ...progress, orphans: [cid] }])
  const refused = await ctl(['ipfs', 'verify', '--drop-orphans'], cluster)
  expect([refused.code, refused.stdout + refused.stderr]).toEqual([2, expect.stringContaining('not synchronized')])
  expect((await ctl(['ipfs', 'verify', '--drop-orphans'])).stderr).toContain('cannot drop orphans')
})
