/** Recovers from a theft with real daemons, and takes the commands from the docs and from the programs' output. */
import { copyFile, mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest'
import { documented } from '../../network/community/manual.ts'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { type Machine, Machines } from '../support/machines.ts'

vi.setConfig({ testTimeout: 400_000 })
const wait = { timeout: 120_000, interval: 250 }

function newMachines (): Machines {
  const machines = new Machines()
  onTestFailed(() => machines.printLogs())
  onTestFinished(async () => await machines.remove())
  return machines
}

const line = (...command: Parameters<typeof documented>): string => documented(...command).slice(1).join(' ')
const everywhere = ['--local', '--rmin=-1', '--rmax=-1']

test.runIf(process.platform === 'linux')('the last reader of a restricted cluster locks a thief out', async () => {
  const machines = newMachines()
  const attic = await machines.start('attic')
  await attic.pinswarm('peers mode restricted')
  const reader = await machines.start('reader', 'join', await attic.pinswarm('invite --uses 1 --role reader'))
  await attic.add('before', ...everywhere)
  await expect.poll(async () => await reader.pinswarm('status --local'), wait).toContain('PINNED')
  await attic.stop('SIGKILL')
  await expect(reader.invite()).rejects.toThrow('`pinswarm peers manage`')

  const step = (number: number): string => line('docs/access.md', `# ${number}. `).trim()
  expect(await reader.onTerminal(step(1), 'y\n')).toContain('Restart it now')
  await expect(reader.pinswarm(step(3))).rejects.toThrow('Restart it')
  // That command restarts the server through the system's service manager.
  expect(step(2)).toBe('autostart on')
  await reader.stop()
  await reader.start()
  const revoked = await reader.pinswarm(step(3))
  expect(revoked).toContain('can rejoin under a new identity')
  const laptop = await machines.create('laptop')
  await laptop.pinswarm(step(5), await reader.onTerminal(step(4)))
  await laptop.start()
  await expect.poll(laptop.roles, wait).toEqual({ attic: 'revoked', reader: 'manager', laptop: 'member' })

  const thief = await machines.create('thief', { CLUSTER_SECRET: await attic.secret() })
  await thief.start('--bootstrap', await reader.address())
  await reader.add('leaked', ...everywhere)
  await expect.poll(thief.files, wait).toContain('leaked')
  await expect.poll(reader.roles, wait).toHaveProperty('thief')
  const [, remedy = ''] = /run `pinswarm (.+?)`/.exec(revoked) ?? []
  expect(await reader.onTerminal(remedy, 'u\ny\n')).toContain('is now closed')
  const secret = await reader.add('secret', ...everywhere)
  await expect.poll(laptop.files, wait).toEqual(['before', 'leaked', 'secret'])
  expect(await laptop.pinswarm('cat before')).toBe('before')
  await expect(thief.pinswarm(`--timeout 1s cat ${secret}`)).rejects.toThrow('exited')
  expect(await thief.files()).toEqual(['before', 'leaked'])
})

test('an outdated recovery file replaces a lost manager, and then a stolen one that keeps running', async () => {
  const [machines, root] = [newMachines(), await temporaryFolder()]
  const [work, file, key] = [join(root, 'work'), join(root, 'attic.age'), join(root, 'key.txt')]
  const create = async (name: string): Promise<Machine> =>
    await machines.create(name, { HOME: join(root, name), XDG_STATE_HOME: '', XDG_CACHE_HOME: '' })
  const restore = line('docs/backup.md', 'config restore', { 'attic.age': file, 'key.txt': key })

  const attic = await create('attic')
  await attic.start()
  await attic.pinswarm('peers mode closed')
  const sold = await machines.create('sold')
  await sold.pinswarm('service join', await attic.invite())
  await mkdir(work)
  await writeFile(join(work, 'plan.txt'), 'the plan')
  await attic.pinswarm(`sync ${work} --name work --every 1h`)
  const recipient = (await attic.pinswarm(line('docs/backup.md', 'keygen', { 'key.txt': key }).trim())).trim()
  await attic.pinswarm(line('docs/backup.md', 'config backup', { 'attic.age': file, 'age1ql3z…': recipient }))
  // The file knows neither of these changes.
  await attic.pinswarm('peers rm --revoke sold')
  const laptop = await machines.join('laptop', attic)
  await expect.poll(async () => await laptop.pinswarm('status --local'), wait).toContain('PINNED')
  await attic.stop('SIGKILL')
  await rm(work, { recursive: true })

  const second = await create('second')
  const [list = ''] = /members-\w+\.json/.exec(await second.pinswarm(restore, 'n\n')) ?? []
  expect(await second.id()).toBe(await attic.id())
  await copyFile(join(laptop.folder, list), join(second.folder, list))
  await second.start('--bootstrap', await laptop.address())
  await expect.poll(second.roles, wait).toEqual({ second: 'manager', sold: 'revoked', laptop: 'member' })
  await expect.poll(second.files, wait).toEqual(await laptop.files())

  const third = await create('third')
  const report = await third.pinswarm(restore, 'y\n')
  await third.start()
  expect(await third.roles()).toEqual({ attic: 'revoked', third: 'manager' })
  await laptop.stop()
  await laptop.start('join', '--yes', await third.invite())
  await expect.poll(laptop.roles, wait).toEqual({ attic: 'revoked', third: 'manager', laptop: 'member' })
  await expect.poll(third.files, wait).toEqual(await laptop.files())
  await second.add('forged', ...everywhere)
  await third.add('after', ...everywhere)
  await expect.poll(laptop.files, wait).toContain('after')

  await mkdir(work)
  await expect(third.pinswarm('jobs run work')).rejects.toThrow('nothing was synced')
  await third.pinswarm(/ (sync .*)/.exec(report.slice(report.lastIndexOf(' jobs\n')))?.[1] ?? '')
  await third.pinswarm('jobs run work')
  expect(await readFile(join(work, 'plan.txt'), 'utf8')).toBe('the plan')
  expect([...await laptop.files(), ...await third.files()]).not.toContain('forged')
  expect(await second.files()).not.toContain('after')
})
