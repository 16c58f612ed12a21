/** Adds a Go peer to a closed cluster, as docs/from-go.md describes. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { call } from '../../bench/load/load.ts'
import { Machines } from '../../e2e/support/machines.ts'
import { has, needs } from '../../prerequisites.ts'
import { wait } from '../members.ts'
import { createGoPeer, createKubo } from '../programs.ts'

test.runIf(has('go', 'kubo'))(`a Go reader stores the files of a closed cluster${needs('go', 'kubo')}`, async () => {
  const machines = new Machines()
  onTestFailed(() => machines.printLogs())
  onTestFinished(async () => await machines.remove())
  const manager = await machines.start('manager')
  const member = await machines.join('member', manager)
  await manager.pinswarm('peers mode closed')

  const kubo = await createKubo()
  const go = await createGoPeer({
    name: 'go',
    secret: await manager.secret(),
    kuboApiPort: kubo.apiPort,
    env: { CLUSTER_CRDT_TRUSTEDPEERS: await manager.id(), CLUSTER_PEERADDRESSES: await manager.address() }
  })
  onTestFinished(async () => {
    for (const { stop, remove } of [go, kubo]) await stop().then(remove)
  })
  const { id } = JSON.parse(await readFile(join(go.folder, 'identity.json'), 'utf8')) as { id: string }
  await manager.pinswarm(`peers set ${id} --role reader`)
  await kubo.start()
  await go.start()
  await expect.poll(member.servers, wait).toBe(3)
  await expect(manager.pinswarm('peers set go --role member')).rejects.toThrow('force')

  // The Go peer does not trust the member, so it gets these files only because the manager announces them again.
  const replicate = async (file: string): Promise<string> => {
    const cid = await member.add(file, '--local', '--copies=3')
    await expect.poll(async () => (await call(go.base, 'GET', `/pins/${cid}?local=true`)).body, wait).toContain(
      '"pinned"'
    )
    return cid
  }
  expect((await call(go.base, 'DELETE', `/pins/${await replicate('one')}`)).status).toBe(200)
  await replicate('two')
  for (const { files } of [manager, member]) expect(await files()).toEqual(['one', 'two'])

  const report = await manager.pinswarm('peers rm --revoke member')
  expect(report).toContain('still accept it: go.')
  expect(report).toContain('until you change the cluster secret')
}, 400_000)
