/** Tests `ipfs-cluster-service identity new`. */
import { cp, mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import { lockFolder } from '../../../../node/folder/lock.ts'
import { createNodePeer } from '../../../../node/peer.ts'
import { runInProcess } from '../run-in-process.ts'

let folder = ''
beforeEach(async () => {
  folder = join(await mkdtemp(join(tmpdir(), 'pinswarm-identity-')), 'peer')
})
afterEach(async () => {
  await rm(join(folder, '..'), { recursive: true, force: true })
})

const env = { CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0', CLUSTER_MDNSINTERVAL: '0s' }
const service = async (args: readonly string[], more: Record<string, string> = {}) =>
  await runInProcess(runService, args, { env: { IPFS_CLUSTER_PATH: folder, ...env, ...more } })
const idIn = async (...path: readonly string[]): Promise<string> =>
  (JSON.parse(await readFile(join(folder, ...path), 'utf8')) as { readonly id: string }).id

async function runOnce (): Promise<void> {
  const peer = await createNodePeer({ folder, environment: env, restApi: false })
  await peer.start()
  await peer.ready()
  await peer.stop()
}

test('identity new gives a copied folder a new identity and backs up the old one', async () => {
  expect((await service(['init', '--ipfs', 'helia'])).code).toBe(0)
  await runOnce()
  const before = [await idIn('identity.json'), await idIn('helia', 'identity.json')]
  await cp(folder, join(folder, '../original'), { recursive: true })
  const { code, stdout, stderr } = await service(['identity', 'new'])
  expect([code, stdout.trim()]).toEqual([0, await idIn('identity.json')])
  expect(stderr).toContain(before[0])
  expect(await idIn('identity-former-1.json')).toBe(before[0])
  expect(await idIn('helia', 'identity-former-1.json')).toBe(before[1])
  await runOnce()
  const after = [await idIn('identity.json'), await idIn('helia', 'identity.json')]
  expect(new Set([...before, ...after]).size).toBe(4)
  expect(await readFile(join(folder, 'service.json'), 'utf8')).toBe(
    await readFile(join(folder, '../original/service.json'), 'utf8')
  )
  expect((await service(['identity', 'new'])).code).toBe(0)
  expect((await readdir(folder)).filter((name) => name.startsWith('identity')).toSorted()).toEqual([
    'identity-former-1.json',
    'identity-former-2.json',
    'identity.json'
  ])
})

test('identity new changes nothing while the peer runs or if the environment sets the identity', async () => {
  expect((await service(['init'])).code).toBe(0)
  const before = await readFile(join(folder, 'identity.json'), 'utf8')
  const lock = await lockFolder(folder)
  expect(await service(['identity', 'new'])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('someone else has the lock') as unknown
  })
  await lock.release()
  expect(await service(['identity', 'new'], { CLUSTER_ID: 'x' })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('CLUSTER_ID is set') as unknown
  })
  expect(await readFile(join(folder, 'identity.json'), 'utf8')).toBe(before)
})
