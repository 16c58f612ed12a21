/** Runs withdrawals in a cluster with a server of 0.7.0, and then upgrades that server. */
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { openLevelStore } from '../../../../node/store/level-store.ts'
import { programFolder } from '../../../built.ts'
import { collect } from '../../../contract/values.ts'
import { has, needs } from '../../../prerequisites.ts'
import { buildRelease } from '../../../releases.ts'
import { eventually } from '../../support/servers.ts'
import { createWithGateway, type GatewayMachine, sharedMachines } from '../support.ts'

const machines = sharedMachines()
const wait = { timeout: 240_000 }

test.runIf(has('history'))(
  `a server of 0.7.0 undoes no withdrawal${needs('history')}`,
  { timeout: 1_200_000 },
  async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'pinswarm-site-'))
    const [home, old] = [await createWithGateway(machines, 'home'), await createWithGateway(machines, 'old')]
    old.install(await buildRelease('0.7.0'))
    await home.start()
    await old.start('join', await home.invite())
    for (const machine of [home, old]) await eventually(async () => expect(await machine.servers()).toBe(2))
    async function publish (machine: GatewayMachine, text: string): Promise<void> {
      await writeFile(join(folder.path, 'page'), text)
      await machine.pinswarm(`publish ${folder.path} --name site --share`)
    }
    const statusOn = (machine: GatewayMachine, path: string) => async () => (await machine.visit(path)).status
    const [page, file] = ['/name/site/page', `/ipfs/${await home.add('file', '--wait')}`]
    await home.pinswarm('share file')
    await publish(home, 'first')
    for (const path of [page, file]) await expect.poll(statusOn(old, path), wait).toBe(200)

    await old.stop()
    await expect(home.pinswarm('unshare site')).rejects.toThrow('a gateway on old may serve it')
    await expect(home.pinswarm('pin set --set-name other file')).rejects.toThrow('before 0.8.0 is offline')
    await home.stop()
    await old.start()
    await publish(old, 'stale')
    await home.start()
    await expect.poll(async () => await home.pinswarm('cat site/page'), wait).toBe('stale')
    expect(await statusOn(home, page)()).toBe(404)
    await expect.poll(statusOn(old, page), wait).toBe(404)
    await publish(home, 'shared again')
    for (const machine of [home, old]) await expect.poll(statusOn(machine, page), wait).toBe(200)

    // The saved unshare of 0.7.0 becomes a withdrawal.
    await home.stop()
    await expect(old.pinswarm('unshare file')).rejects.toThrow('The unshare is saved')
    await old.stop()
    old.install(programFolder)
    await old.start()
    await old.stop()
    const store = await openLevelStore(join(old.folder, 'leveldb'))
    const keys = (await collect(store.keys({ gte: '/u', lt: '/x' })).finally(async () => await store.close())).flat()
    expect(keys.filter((key) => key.includes(file.slice(6)))).toEqual([`/withdrawals/${file.slice(6)}`])
  }
)
