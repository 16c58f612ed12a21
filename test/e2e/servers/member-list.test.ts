/** Creates, loses and restores the member list as docs/access.md describes, with real daemons. */
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { outputOf } from '../../in-process.ts'
import type { Machine } from '../support/machines.ts'
import { sharedMachines } from './support.ts'

const machines = sharedMachines()

async function stopAll (...all: readonly Machine[]): Promise<void> {
  await Promise.all(all.map(async ({ stop }) => await stop()))
}

async function listFile ({ folder }: Machine): Promise<string> {
  return join(folder, (await readdir(folder)).find((name) => name.startsWith('members-')) ?? '')
}

/** Deletes everything in the folder but these files, and the three that identify a manager. */
async function keepOnly ({ folder }: Machine, ...more: readonly string[]): Promise<void> {
  const kept = ['service.json', 'identity.json', 'manager.key', ...more]
  for (const name of await readdir(folder)) if (!kept.includes(name)) await rm(join(folder, name), { recursive: true })
}

test('a server from `init` can revoke, and its rebuilt folder does not start without the list', async () => {
  const first = await machines.create('first')
  await first.pinswarm('service init --ipfs helia')
  await first.start()
  const piped = await first.pinswarm('invite --with-secret')
  const [second, rogue] = [await machines.start('second', 'join', piped), await machines.join('rogue', first)]
  await expect.poll(first.servers).toBe(3)
  await expect.poll(first.roles).toHaveProperty('second')
  expect(await first.pinswarm('peers rm --revoke rogue --members second')).toContain('It cannot change files')

  // The change of mode has rewritten `trusted_peers`, which the invitation must not undo.
  await expect.poll(async () => await readFile(join(second.folder, 'service.json'), 'utf8')).toContain(
    `"trusted_peers": [\n        "${await first.id()}"`
  )
  await stopAll(first, second, rogue)
  await second.start('join', piped)
  await second.stop()

  const [path, list] = [await listFile(first), await readFile(await listFile(second))]
  await keepOnly(first)
  await expect(first.pinswarm('invite --with-secret')).rejects.toThrow('is missing')
  await expect(first.pinswarm('config check')).rejects.toThrow('1 error')
  for (const _ of [1, 2]) await expect(first.start()).rejects.toThrow(/Copy that file.*member-list new/s)
  await writeFile(path, list)
  await first.start()
  expect(await first.roles()).toEqual({ first: 'manager', second: 'member', rogue: 'revoked' })

  await first.stop()
  await keepOnly(first)
  await first.pinswarm('service member-list new')
  await expect(first.pinswarm('service member-list new')).rejects.toThrow('peers manage')
  await first.start()
  expect(await first.pinswarm('peers mode')).toContain('The cluster is closed')
  await second.start('join', '--yes', await first.pinswarm('invite --uses 1'))
  await expect.poll(first.roles).toEqual({ first: 'manager', second: 'member', rogue: 'revoked' })
  await stopAll(first, second)
})

test('simultaneous first invitations create one list', async () => {
  const server = await machines.create('server')
  await server.pinswarm('service init --ipfs helia')
  await server.start()
  await Promise.all([1, 2, 3].map(async () => await server.pinswarm('invite --with-secret')))
  expect((await readdir(server.folder)).filter((name) => name.startsWith('members-'))).toHaveLength(1)
  await server.stop()
})

test('a folder that pinswarm 0.4.0 set up, but never started, gets its list at the first start', async () => {
  const unused = await machines.start('unused')
  await unused.stop()
  await keepOnly(unused, 'peerstore')
  await unused.start()
  expect(await unused.roles()).toEqual({ unused: 'manager' })
  await unused.stop()
})

test("a server that joins again does not bring in a revoked machine's removal", async () => {
  const start = async (name: string, ...args: readonly string[]): Promise<Machine> => {
    const machine = await machines.create(name, { CLUSTER_SECRET: 'ab'.repeat(32) })
    await machine.start(...args)
    return machine
  }
  const attic = await start('attic')
  const cellar = await start('cellar', '--bootstrap', await attic.address())
  const thief = await start('thief', '--bootstrap', `${await attic.address()},${await cellar.address()}`)
  await expect.poll(attic.servers).toBe(3)
  await expect.poll(attic.roles).toHaveProperty('cellar')
  await expect.poll(attic.roles).toHaveProperty('thief')
  // Go's procedure must not end with a list for each server that invites.
  await cellar.pinswarm('invite --with-secret')
  expect(await cellar.pinswarm('peers mode')).toContain('has no member list')
  const kept = await attic.add('kept', '--wait')
  await attic.pinswarm('peers manage --yes')

  const report = await attic.pinswarm('peers rm --revoke thief --unlisted cellar')
  expect(report).toMatch(/still accept it: cellar\./)
  expect(report).not.toContain('It cannot change files')
  await thief.client.unpin(kept)
  await expect.poll(cellar.files).toEqual([])
  await stopAll(thief, cellar)
  const invitation = await attic.pinswarm('invite --uses 1')
  await expect(cellar.start('join', invitation)).rejects.toThrow('nothing was changed')
  expect((await attic.roles())['cellar']).toBeUndefined()
  await cellar.start('join', '--yes', invitation)
  expect(cellar.log()).toContain('listed as a reader')
  await attic.add('later')
  await expect.poll(cellar.files).toEqual(['later'])
  await expect(attic.pinswarm('peers set cellar --role member')).rejects.toThrow('state cleanup')
  expect(await attic.files()).toEqual(['kept', 'later'])

  await cellar.stop()
  await cellar.pinswarm('state cleanup --force')
  await cellar.start()
  await expect.poll(cellar.files).toEqual(['kept', 'later'])
  await attic.pinswarm('peers set cellar --role member')

  // A running member without the list could pass changes on, and one that is offline is only named.
  const unaware = await start('unaware', '--bootstrap', await attic.address())
  await attic.pinswarm(`peers set ${await unaware.id()} --role member --force`)
  await unaware.stop()
  await unaware.start('--bootstrap', await attic.address())
  await expect.poll(async () => await outputOf('pinswarm', ['peers', 'mode'], { env: attic.env })).toContain(
    'Without this member list: unaware'
  )
  await expect(attic.pinswarm(`peers rm --revoke ${await thief.id()}`)).rejects.toThrow('through unaware')
  await unaware.stop()
  await expect.poll(async () => await attic.pinswarm(`peers rm --revoke ${await thief.id()}`)).toContain('unaware')
  await stopAll(attic, cellar)
})

test.runIf(process.platform === 'linux')('making a reader in an open cluster offers to restrict it', async () => {
  const home = await machines.start('home')
  const guest = await machines.join('guest', home)
  await expect.poll(home.servers).toBe(2)
  expect(await home.onTerminal('invite --role reader', 'n\n')).toMatch(/You can restrict it now.*pinswarm join/s)
  expect(await home.onTerminal('peers set guest --role reader', 'n\n')).toContain('peers mode restricted')
  expect(await home.onTerminal('peers ls')).toMatch(/guest +reader \(not enforced\)/)
  expect(await home.onTerminal('peers set guest --role reader', 'y\ny\n')).toContain('is now restricted')
  expect(await home.pinswarm('peers mode')).toMatch(/guest +reader +12D3/)
  await stopAll(home, guest)
})
