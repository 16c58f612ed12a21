/** Tests that folders which merge or sync exchange their modes, and never undo a local change of one. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { withChecksum, withoutChecksum } from '../../../node/folders/record/places.ts'
import { generateKey } from '../../../src/content/encryption/age.ts'
import { seeded } from '../../src/cluster/test-cluster.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { type Person, sharing, syncing } from './family.ts'
import { modesIn, setDates, setModes } from './modes.ts'

afterEach(() => void vi.restoreAllMocks())

const files = { a: 'one', b: 'two', c: 'three', 'sub/d': 'four' }

async function inTurn (...people: readonly Person[]): Promise<void> {
  for (const person of people) await person.sync()
}

describe.for(['plain', 'encrypted'])('a %s sync', (kind) => {
  async function open () {
    const [key, identity] = [await generateKey(), join(await temporaryFolder(), 'key')]
    writeFileSync(identity, key.identity)
    const flags = kind === 'plain' ? [] : ['--identity', identity, '--encrypt-to', key.recipient]
    return { ...await syncing(files, { flags }), flags }
  }

  it('exchanges modes, and combines them with the edits of others', async () => {
    const { family, anna, ben, flags } = await open()
    const first = { '': '750', sub: '700' }
    await inTurn(anna)
    setModes(anna.folder, first)
    await inTurn(anna, ben)
    expect(modesIn(ben.folder)).toMatchObject(first)

    setModes(anna.folder, { a: '755', b: '600' })
    await anna.write({ c: 'by anna' })
    setModes(ben.folder, { c: '640' })
    await ben.write({ b: 'by ben' })
    await inTurn(anna, ben, ben, anna)
    for (const person of [anna, ben]) {
      expect(person.files).toEqual({ ...files, b: 'by ben', c: 'by anna' })
      expect(modesIn(person.folder)).toMatchObject({ ...first, a: '755', b: '600', c: '640' })
    }
    expect(ben.trash).toEqual(['three'])

    const { current } = await family.state()
    await inTurn(ben, anna)
    const carl = await family.person()
    await carl.sync('--name', 'photos', ...flags)
    expect(modesIn(carl.folder)).toEqual(modesIn(anna.folder))
    expect((await family.state()).current).toEqual(current)
  })

  it.for([4])(
    'ends with the last mode of each entry after random steps: seed %i',
    async (seed) => {
      const [{ family, anna, ben }, random] = [await open(), seeded(seed)]
      const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)] ?? expect.unreachable()
      const [expected, texts] = [{ ...modesIn(anna.folder) }, { ...files } as Record<string, string>]
      // Each of them changes the modes of the files that the other one edits.
      const roles = [[anna, ['', 'a', 'b'], ['c', 'sub/d']], [ben, ['sub', 'c', 'sub/d'], ['a', 'b']]] as const
      for (let step = 0; step < 14; step++) {
        const [person, chmods, edits] = pick(roles)
        const [path, mode, edited] = [pick(chmods), pick(['700', '750', '755', '775']), pick(edits)]
        if (random() < 0.7) setModes(person.folder, { [path]: expected[path] = mode })
        if (random() < 0.5) await person.write({ [edited]: texts[edited] = `step ${step}` })
        await pick([() => person.sync(), () => person.publish(), () => Promise.resolve('')])()
      }
      await inTurn(anna, ben, anna, ben, anna)
      const { current } = await family.state()
      await inTurn(ben, anna)
      expect((await family.state()).current).toEqual(current)
      for (const person of [anna, ben]) expect([person.files, modesIn(person.folder)]).toEqual([texts, expected])
    }
  )

  it('creates no version for a fresh copy with other dates', async () => {
    const { family, anna, flags } = await open()
    const { current } = await family.state()
    for (const path of [join(anna.folder, '.pinswarm'), ...Object.values(anna.env)]) rmSync(path, { recursive: true })
    setDates(anna.folder, 2000)
    await anna.sync('--name', 'photos', ...flags)
    expect((await family.state()).current).toEqual(current)
  })
})

it('keeps the local modes in an update, takes those of others, and sends its own afterwards', async () => {
  const { anna, ben } = await sharing(files)
  setModes(anna.folder, { a: '755', '': '750' })
  await anna.write({ b: 'by anna' })
  expect(await anna.publish()).toContain('3 changed')
  setModes(ben.folder, { b: '600', c: '600', sub: '700' })
  await ben.update()
  const expected = { '': '750', a: '755', b: '600', c: '600', sub: '700' }
  expect(modesIn(ben.folder)).toMatchObject(expected)
  await ben.publish()
  await anna.update()
  expect(modesIn(anna.folder)).toMatchObject(expected)
  expect(await anna.publish()).toContain('is unchanged')
})

it('finds a changed mode with a record that has no modes, as that of 0.7.0', async () => {
  const { anna, ben } = await sharing(files)
  for (const name of await readdir(join(anna.folder, '.pinswarm'))) {
    const path = join(anna.folder, '.pinswarm', name)
    if (!name.endsWith('.record')) continue
    const [header, ...lines] = (withoutChecksum(readFileSync(path, 'utf8')) ?? '').split('\n')
    const entries = lines.map((line) => JSON.stringify((JSON.parse(line) as unknown[]).slice(0, 10)))
    const text = withChecksum([header, ...entries].join('\n'))
    // The state folder has the checksum of the record.
    const states = join(anna.env.XDG_STATE_HOME, 'pinswarm/folders')
    for (const each of (await readdir(states)).filter((file) => file.endsWith('.record'))) {
      const sums = [readFileSync(path, 'utf8'), text].map((all) => all.slice(0, all.indexOf('\n')))
      const seal = withoutChecksum(readFileSync(join(states, each), 'utf8')) ?? ''
      writeFileSync(join(states, each), withChecksum(seal.replace(sums[0] ?? '', sums[1] ?? '')))
    }
    writeFileSync(path, text)
  }
  setModes(anna.folder, { a: '600', sub: '700' })
  await anna.update()
  expect(await anna.publish()).toContain('2 changed')
  await ben.update()
  expect(modesIn(ben.folder)).toMatchObject({ a: '600', sub: '700' })
})

it('does not make a private folder readable when it joins a name', async () => {
  const { family, anna } = await syncing(files)
  const [before, carl] = [modesIn(anna.folder), await family.person()]
  await carl.write(files)
  setModes(carl.folder, { '': '700', a: '600' })
  await carl.sync('--name', 'photos')
  await anna.write({ a: 'by anna' })
  await inTurn(anna, carl, anna)
  expect(modesIn(carl.folder)).toMatchObject({ '': '700', a: '600' })
  expect(modesIn(anna.folder)).toEqual(before)
})

it('merges the modes of conflicting versions', async () => {
  const { family, anna, ben } = await syncing(files, { servers: 2 })
  await family.disconnect(1)
  for (const [person, own, other] of [[anna, 'a', 'b'], [ben, 'b', 'a']] as const) {
    setModes(person.folder, { [own]: '600', ...person === anna && { sub: '700' } })
    await person.write({ [other]: 'edited' })
    await person.trySync()
  }
  await family.reconnect()
  expect((await family.state()).conflicts).toHaveLength(1)
  await inTurn(anna, ben)
  for (const person of [anna, ben]) {
    expect(person.files).toEqual({ ...files, a: 'edited', b: 'edited' })
    expect(modesIn(person.folder)).toMatchObject({ a: '600', b: '600', sub: '700' })
  }
})
