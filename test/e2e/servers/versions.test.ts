/** Follows docs/versions.md with two daemons. */
import { randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, expect, test, vi } from 'vitest'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import type { Machine } from '../support/machines.ts'
import { sharedMachines } from './support.ts'

const machines = sharedMachines()
let first: Machine
let second: Machine

beforeAll(async () => {
  const quickRetention = { CLUSTER_REPLICATION_GRACEPERIOD: '2s', CLUSTER_STATESYNCINTERVAL: '1s' }
  first = await machines.create('first', quickRetention)
  second = await machines.create('second', quickRetention)
  await first.start()
  await second.start('join', await first.invite())
  await vi.waitFor(async () => expect(await first.servers()).toBe(2))
})

/** Publishes a folder whose file `page` has this text, and returns `NAME@VERSION`. */
async function publish ({ pinswarm }: Machine, name: string, text: string, ...flags: string[]): Promise<string> {
  const folder = await temporaryFolder()
  await writeFile(join(folder, 'page'), text)
  const printed = await pinswarm(['publish', folder, '--name', name, ...flags].join(' '))
  return `${name}@${/version (\w+)/.exec(printed)?.[1]}`
}

/** Returns the texts of all versions, the newest first. */
async function textsOf ({ client: { names } }: Machine, name: string): Promise<readonly string[]> {
  const versions = (await names.get(name))?.versions ?? []
  return await Promise.all(versions.map(async (version) => await (await names.read(version, { path: 'page' })).text()))
}

test('an empty folder displaces no version, and a rollback brings back an earlier one', async () => {
  const earliest = await publish(first, 'handbook', 'one')
  await publish(first, 'handbook', 'two')
  await expect(first.pinswarm(`publish ${await temporaryFolder()} --name handbook`)).rejects.toThrow('--allow-shrink')
  await expect.poll(async () => await textsOf(second, 'handbook')).toEqual(['two', 'one'])
  await second.pinswarm(`name rollback ${earliest.replace('@', ' ')}`)
  expect(await second.pinswarm('cat handbook/page')).toBe('one')
})

test('retention removes only the versions beyond --keep and --keep-for, and they can be restored', async () => {
  await publish(first, 'ledger', 'one', '--keep=1', '--keep-for=1d')
  await publish(first, 'ledger', 'two')
  const removed = await publish(first, 'news', 'one', '--keep=2')
  for (const text of ['two', 'six']) await publish(first, 'news', text)
  for (const machine of [first, second]) {
    await expect.poll(async () => await textsOf(machine, 'news')).toEqual(['six', 'two'])
    expect(await textsOf(machine, 'ledger')).toEqual(['two', 'one'])
  }
  expect(await first.pinswarm(`pin restore ${removed}`)).toContain('content present')
})

test('versions that two servers accepted without each other are both kept, through kill -9 and gc', async () => {
  await publish(first, 'plan', 'one', '--wait')
  await second.stop('SIGKILL')
  await publish(first, 'plan', 'left')
  await first.stop('SIGKILL')
  await second.start()
  await publish(second, 'plan', 'right')
  await first.start()
  for (const machine of [first, second]) {
    await expect.poll(async () => await textsOf(machine, 'plan')).toEqual(['right', 'left', 'one'])
  }
  expect(await first.pinswarm('name log plan')).toContain('conflict')

  const id = await second.id()
  for (const { cid } of (await second.client.names.get('plan'))?.versions ?? []) {
    await expect.poll(async () => (await second.client.status(cid)).peerMap.get(id)?.status).toBe('pinned')
  }
  await first.stop('SIGKILL')
  await second.pinswarm('ipfs gc --local')
  expect(await textsOf(second, 'plan')).toEqual(['right', 'left', 'one'])
})

test('a server that a folder has outgrown keeps its last version, through gc and the loss of the other', async () => {
  await first.start()
  await second.pinswarm('settings set storage-limit=10MB')
  const [album, restored] = [await temporaryFolder(), await temporaryFolder()]
  const photos = [1, 2, 3, 4, 5, 6].map((number) => ({ file: `${number}.jpg`, bytes: randomBytes(1_000_000) }))
  for (const { file, bytes } of photos) await writeFile(join(album, file), bytes)
  const spare = /version (\w+)/.exec(await first.pinswarm(`publish ${album} --name album --keep 2 --wait`))?.[1]
  await writeFile(join(album, 'film.mp4'), randomBytes(8_000_000))
  for (const page of ['one', 'two', 'six']) {
    await writeFile(join(album, 'page'), page)
    await expect(first.pinswarm(`publish ${album} --name album --wait`)).rejects.toThrow('1 of 2 copies')
  }
  // Of the two versions beyond --keep, only the one that the small server lacks is removed.
  await expect.poll(async () => (await second.client.names.get('album'))?.versions).toHaveLength(3)
  await second.pinswarm('ipfs gc --local')
  await first.stop('SIGKILL')
  for (const [verb, path, flags] of [['get', '', ` -o ${join(restored, 'current')}`], ['cat', '/page', '']]) {
    await expect(second.pinswarm(`${verb} --search-timeout 1s album${path}${flags}`)).rejects.toThrow(
      new RegExp(`no online machine has the current version of album\\..* ${verb} album@${spare}${path}$`, 'm')
    )
  }
  await second.pinswarm(`get album@${spare} -o ${join(restored, 'album')}`)
  for (const { file, bytes } of photos) expect(bytes.equals(await readFile(join(restored, 'album', file)))).toBe(true)
})
