/** Tests an encrypted folder that several people change, each with a key of their own. */
import { cp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { failure } from '../commands/ctl/publish/publisher.ts'
import { Family } from './family.ts'

async function sharedFolder (servers = 1) {
  const family = await Family.start(servers)
  const personWithKey = async () => {
    const person = await family.person()
    const file = join(person.folder, '..', 'key')
    const to = ['--encrypt-to', (await person.run('keygen', file)).stdout.trim()]
    return Object.assign(person, { to, key: ['--identity', file] })
  }
  const [ann, bob, guest] = [await personWithKey(), await personWithKey(), await personWithKey()]
  const both = [...ann.to, ...bob.to]
  await ann.write({ a: 'one', b: 'two', 'sub/c': 'three' })
  await ann.publish('--merge', ...both)
  await bob.update(...bob.key)
  await bob.publish('--merge', ...both)
  return { family, ann, bob, guest, both, all: [...both, ...guest.to] }
}

it('adds and removes a key, while both folders keep merging and their unpublished changes', async () => {
  const { family, ann, bob, guest, both, all } = await sharedFolder()
  await bob.write({ a: 'changed by Bob', d: 'four' })
  await ann.write({ b: 'changed by Ann' })
  expect(await ann.publish(...all, '--change-recipients', '--dry-run')).toContain('0 added, 3 changed, 0 removed')
  const output = await ann.publish(...all, '--change-recipients')
  expect(output).toContain('The added keys cannot read the earlier versions')
  expect(output).not.toContain('erase')
  expect(await family.files('photos', 0, ...guest.key)).toEqual(ann.files)

  const refused = await bob.tryPublish()
  expect(refused).toMatchObject(failure('Ask whoever changed them'))
  expect(refused.stderr).not.toContain('--change-recipients')
  expect(await bob.run('get', '--update', 'photos', '-o', bob.folder, ...bob.key))
    .toMatchObject(failure('kept a: it has changes that are not published'))
  expect(await bob.publish(...all)).toContain('1 added, 1 changed, 0 removed')
  expect(await ann.publish()).toContain('is unchanged')

  await ann.update(...ann.key)
  expect(await ann.publish(...both, '--change-recipients')).toContain('can still be read with their old keys')
  expect(await family.files('photos', 0, ...bob.key))
    .toEqual({ a: 'changed by Bob', b: 'changed by Ann', 'sub/c': 'three', d: 'four' })
  expect(await guest.run('cat', 'photos/a', ...guest.key)).toMatchObject(failure('another key'))
  expect(await family.otherPins()).toEqual([])
})

it('keeps both files if someone has changed the same file and the keys', async () => {
  const { family, ann, bob, all } = await sharedFolder()
  await bob.write({ a: 'Bob' })
  await ann.write({ a: 'Ann' })
  await ann.publish(...all, '--change-recipients')
  await bob.run('get', '--update', 'photos', '-o', bob.folder, ...bob.key)
  expect(await bob.publish(...all)).toContain('Both sides changed a')
  expect(Object.values(await family.files('photos', 0, ...bob.key)).sort()).toEqual(['Ann', 'Bob', 'three', 'two'])
})

it("refuses a change of keys that would undo someone else's changes", async () => {
  const { family, ann, bob, guest, all } = await sharedFolder()
  const refuses = async (reason: string, ...flags: string[]): Promise<void> => {
    const { current } = await family.state()
    expect(await ann.tryPublish(...all, '--change-recipients', ...flags)).toMatchObject(failure(reason))
    expect((await family.state()).current.cid).toBe(current.cid)
  }
  await refuses('the current state of b.', '--exclude', 'b')
  await ann.publish('--unexclude', 'b')
  await bob.write({ a: 'ONE', b: null, d: 'four', sub: null })
  await bob.write({ sub: 'now a file' })
  await bob.publish()
  await refuses('the current state of a, d, sub.')
  await refuses('the current state of a, d, sub.', '--dry-run')
  await ann.write({ sub: null })
  await ann.update(...ann.key)
  await refuses('move this out of the folder: b\n')
  await ann.write({ b: null })
  await ann.publish(...all, '--change-recipients')
  expect(await family.files('photos', 0, ...guest.key)).toEqual(bob.files)
  expect(await ann.publish('--merge=false')).toContain('This folder stops merging')
})

it('rescues the files of a machine that was offline while the keys were changed', async () => {
  const { family, ann, bob, guest, all } = await sharedFolder(2)
  bob.server = 1
  await family.disconnect(1)
  await ann.publish(...all, '--change-recipients')
  await bob.write({ d: 'offline' })
  await bob.publish()
  await family.reconnect()
  for (const each of [ann, bob]) {
    expect(await each.tryPublish()).toMatchObject(failure('has a conflict with other keys'))
  }
  expect((await ann.run('name', 'log', 'photos')).stderr).toContain('cannot be merged')
  expect(await ann.publish(...all, '--change-recipients')).toContain('1 file that this folder never had')
  expect(await family.files('photos', 0, ...guest.key)).toEqual(ann.files)
  const [pin] = await family.otherPins()
  expect(await family.files(pin, 0, ...ann.key)).toEqual({ d: 'offline' })
  expect(await ann.publish()).toContain('This folder publishes with --merge')
})

it('does not store the files of a copied folder a second time', async () => {
  const { family, ann, guest, both } = await sharedFolder()
  await cp(ann.folder, guest.folder, { recursive: true, filter: (path) => !path.endsWith('.pinswarm') })
  await guest.write({ d: 'four' })
  await guest.succeed('name', 'unlock', 'photos', ...ann.key)
  for (const flags of [['--merge', ...both], []]) {
    expect(await guest.tryPublish(...flags)).toMatchObject(failure('already has 3 files with the same paths'))
  }
  await guest.update(...ann.key)
  expect(await guest.publish()).toContain('1 added, 0 changed, 0 removed')
  expect(await family.files('photos', 0, ...ann.key)).toEqual(guest.files)
})

it('does not download a name into its own copy', async () => {
  const { ann, bob } = await sharedFolder()
  const get = ['get', 'photos', '-o', bob.folder, ...bob.key]
  expect(await bob.run(...get)).toMatchObject(failure('is already a copy of "photos"'))
  expect(bob.files).toEqual(ann.files)
  // A subfolder with the name's name does not make the update ambiguous.
  await bob.write({ 'photos/d': 'four' })
  expect(await bob.succeed(...get, '--update')).toContain(`Updating ${bob.folder}\n`)
  for (const path of ['a', 'b', 'sub', 'photos']) await rm(join(bob.folder, path), { recursive: true })
  await bob.succeed(...get)
  expect(bob.files).toMatchObject({ 'photos/a': 'one' })
})

it('says how to find a file that the current version lacks', async () => {
  const { ann } = await sharedFolder()
  await ann.write({ b: null })
  await ann.publish()
  expect(await ann.run('cat', 'photos/b', ...ann.key)).toMatchObject(failure('pinswarm name log photos/b\n', 2))
})
