/** Tests the ordinary accidents in which a folder could expose files. */
import { appendFile, cp, rename, rm, utimes, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { RecordStore } from '../../../node/folders/record/store.ts'
import { generateKey } from '../../../src/content/encryption/age.ts'
import type { Names } from '../../../src/content/versions/names.ts'
import { failure } from '../commands/ctl/publish/publisher.ts'
import { copyWithTimes, Family, restoreBackup, sharing, type Texts } from './family.ts'

afterEach(() => void vi.restoreAllMocks())

async function alone (files: Texts) {
  const family = await Family.start(1)
  const anna = await family.person()
  await anna.write(files)
  return { family, anna, at: (path: string): string => join(anna.folder, path) }
}

describe('an encrypted folder', () => {
  async function taxes (...flags: string[]) {
    const all = await alone({ letter: 'letter', 'taxes/2026/return': 'secret', 'taxes/public/form': 'form' })
    const { recipient } = await generateKey()
    await all.anna.succeed('publish', all.at('taxes'), '--name', 'taxes', '--encrypt-to', recipient, ...flags)
    return { ...all, recipient }
  }

  it.each(['in place', 'after a move to another computer'])(
    'is left out of a plaintext parent, and named, %s',
    async (where) => {
      const { family, anna } = await taxes()
      const user = where === 'in place' ? anna : await family.person()
      await rename(anna.folder, user.folder)
      const named = `skipped: ${user.folder}/taxes is encrypted`
      expect(await user.publish()).toContain(named)
      expect(await user.succeed('add', '-r', '--name', 'added', user.folder)).toContain(named)
      expect(await user.succeed('name', 'put', 'put', `${user.folder}/.`)).toContain(named)
      for (const name of ['photos', 'added', 'put']) expect(await family.files(name)).toEqual({ letter: 'letter' })
    }
  )

  it('refuses its parts as plaintext sources, unless it excludes them', async () => {
    const { family, anna, at } = await taxes('--exclude', 'public')
    for (
      const args of [
        ['publish', at('taxes/2026'), '--name', 'year'],
        ['add', '-r', at('taxes')],
        ['add', at('taxes/2026/return')],
        ['name', 'put', 'txaes', at('taxes/2026/return')]
      ]
    ) expect(await anna.run(...args)).toMatchObject(failure('is not stored as plaintext'))
    expect(await family.otherPins()).toEqual([])
    await anna.succeed('publish', at('taxes/public'), '--name', 'forms')
    await anna.succeed('add', at('taxes/public/form'))
  })

  it('is stored as plaintext with --allow-plaintext, which is remembered for it alone', async () => {
    const { family, anna, at, recipient } = await taxes()
    const [year, add] = [['publish', at('taxes/2026'), '--name', 'year'], ['add', '-r', at('taxes')]]
    for (const args of [year, add]) {
      await anna.succeed(...args, '--allow-plaintext')
      await anna.succeed(...args)
      expect(await anna.run(...args, '--allow-plaintext=false')).toMatchObject(failure('is not stored as plaintext'))
    }
    await anna.publish('--allow-plaintext')
    await anna.write({ diary: 'diary' })
    await anna.succeed('publish', at('diary'), '--name', 'diary', '--encrypt-to', recipient)
    expect(await anna.publish()).toContain('diary is encrypted')
    expect(Object.keys(await family.files()).sort()).toEqual(['letter', 'taxes/2026/return', 'taxes/public/form'])
  })

  it('does not stop a part that already publishes plaintext, or the job of its parent', async () => {
    const { family, anna, at } = await alone({ large: 'large'.repeat(100), 'taxes/2026/return': 'secret' })
    const year = ['publish', at('taxes/2026'), '--name', 'year']
    await anna.succeed(...year)
    await anna.publish()
    await anna.succeed('publish', at('taxes'), '--name', 'taxes', '--encrypt-to', (await generateKey()).recipient)
    await anna.succeed(...year)
    for (let runs = 0; runs < 2; runs++) expect(await anna.runJob()).toMatchObject({ code: 0 })
    expect(family.listenToJobs().filter((message) => typeof message === 'object' && 'notice' in message)).toEqual([
      { notice: expect.stringContaining(': taxes.') as string }
    ])
    expect(Object.keys(await family.files())).toEqual(['large'])
  })
})

it('names what a command for a name removes, replaces or makes public', async () => {
  const { family, anna } = await alone({ a: 'one', 'sub/b': 'b'.repeat(100), c: 'c' })
  await anna.publish()
  const first = (await family.state()).current
  expect(await anna.put('a', 'two')).toContain('Replaced: a\n')
  expect(await anna.succeed('name', 'rm', 'photos', '--path', 'c', '--share'))
    .toContain('Removed: c\nMade public: a, sub\n')
  expect(await anna.succeed('name', 'rollback', 'photos', first.cid, '--share'))
    .toContain('Replaced: a\nMade public: a, c\n')
  expect(await anna.succeed('publish', first.content, '--name', 'other', '--share'))
    .toContain('Made public: a, c, sub/b\n')
  await anna.succeed('publish', first.content, '--name', 'third')
  expect(await anna.succeed('name', 'set', 'third', '--share')).toContain('Made public: a, c, sub\n')
})

describe('an exclusion', () => {
  const site = { 'index.html': 'home', 'drafts/plan': 'secret' }
  const published = { 'index.html': 'home' }

  it('stays until --unexclude, which also overrules the arguments of a job', async () => {
    const { family, anna } = await alone(site)
    const flags = ['--share', '--exclude', 'drafts']
    await anna.publish(...flags)
    expect(await anna.publish('--share', '--exclude', '*.tmp')).toContain('--exclude "drafts"')
    expect(await family.files()).toEqual(published)
    expect(await anna.update()).not.toContain('drafts')
    expect(await anna.tryPublish('--share', '--unexclude', 'draft')).toMatchObject(failure('It has --exclude "drafts"'))
    expect(await anna.publish('--share', '--unexclude', 'drafts')).toContain('Made public: drafts/plan\n')
    expect(await anna.runJob(...flags)).toMatchObject({ code: 0 })
    expect(await family.files()).toEqual(site)
  })

  it('is remembered from a publish that could not reach the server', async () => {
    const { family, anna } = await alone(site)
    vi.spyOn(family.member(0).peer.names as Names, 'get').mockRejectedValueOnce(new Error('unavailable'))
    expect((await anna.tryPublish('--exclude', 'drafts')).code).not.toBe(0)
    await anna.publish()
    expect(await family.files()).toEqual(published)
  })

  it('of a job that has failed applies to a publish by hand, and to name put', async () => {
    const { family, anna } = await alone({ ...published, large: 'large'.repeat(100) })
    await anna.publish('--share')
    await anna.write({ ...site, large: null })
    expect(await anna.runJob('--share', '--exclude', 'drafts')).toMatchObject(failure('publish by hand', 2))
    await anna.publish('--share', '--allow-shrink')
    await anna.succeed('name', 'put', 'photos', `${anna.folder}/.`, '--share')
    expect(await family.files()).toEqual(published)
  })

  it('applies to name put of a part of its folder', async () => {
    const { family, anna, at } = await alone({ ...site, 'sub/page': 'page', 'sub/key.pem': 'secret' })
    await anna.publish('--share', '--exclude', 'drafts', '--exclude', '*.pem')
    expect(await anna.succeed('name', 'put', 'photos', at('sub'), 'copy/', '--share')).toContain(
      'Made public: copy/sub/page\n'
    )
    for (const path of ['drafts', 'drafts/plan', 'sub/key.pem']) {
      expect(await anna.run('name', 'put', 'photos', at(path), '--share')).toMatchObject(
        failure('excludes it from "photos"')
      )
    }
    expect(Object.values(await family.files())).not.toContain('secret')
  })

  it('is not dropped by a publish that is refused, and neither is --merge', async () => {
    const { family, anna } = await alone(site)
    await anna.publish('--share', '--merge', '--exclude', 'drafts')
    for (const flags of [[], ['--merge=false']]) {
      expect((await anna.tryPublish('--unexclude', 'drafts', ...flags)).code).not.toBe(0)
    }
    expect(await anna.publish('--share')).toContain('publishes with --merge')
    expect(await family.files()).toEqual(published)
  })

  it('is not confused with another file of the same size and date', async () => {
    const { anna, at } = await alone({ 'sub/page': 'one', 'sub/key.pem': 'two' })
    for (const path of ['sub/page', 'sub/key.pem']) await utimes(at(path), 1000, 1000)
    await anna.publish('--share', '--exclude', '*.pem')
    await anna.move('sub', 'other')
    expect(await anna.publish('--share')).toContain('Made public: other/page\n')
  })

  it('survives a command that was already running when it was added', async () => {
    const { family, anna } = await alone(published)
    await anna.publish()
    const running = await RecordStore.open(
      { environment: anna.env },
      { name: 'photos', path: anna.folder, state: await family.state() }
    )
    await anna.publish('--exclude', 'drafts')
    await running.save({ ...running.record, base: new Map() })
    await anna.write(site)
    await anna.publish()
    expect(await family.files()).toEqual(published)
  })

  it.each(['renamed', 'copied and deleted'])(
    'needs a decision before its folder becomes public if that is %s',
    async (how) => {
      const { family, anna, at } = await alone(site)
      await anna.publish('--share', '--exclude', 'drafts')
      await (how === 'renamed' ? rename(at('drafts'), at('wip')) : cp(at('drafts'), at('wip'), { recursive: true }))
      await rm(at('drafts'), { recursive: true, force: true })
      await anna.write(how === 'renamed' ? { 'wip/more': 'more' } : {})
      for (let runs = 0; runs < 2; runs++) {
        expect(await anna.runJob('--share')).toMatchObject(failure('wip (was drafts)'))
      }
      expect(await family.files()).toEqual(published)
      await anna.publish('--share', '--confirm', 'excluded')
      expect(await family.files()).toEqual(anna.files)
    }
  )

  it('lets a job publish a draft that was moved out of its folder', async () => {
    const { anna } = await alone(site)
    await anna.publish('--share', '--exclude', 'drafts')
    await anna.move('drafts/plan', 'plan')
    expect(await anna.runJob('--share')).toMatchObject(failure('Made public: plan\n', 0))
  })

  it('needs a decision if its ignore file has become empty, and keeps its patterns if that is gone', async () => {
    const { family, anna } = await alone(site)
    const file = join(dirname(anna.folder), 'ignore')
    const flags = ['--share', '--ignore-file', file]
    await writeFile(file, 'drafts\n')
    await anna.publish(...flags)
    await writeFile(file, '')
    for (const run of [
      () => anna.runJob(...flags),
      () => anna.tryPublish('--share'),
      () => anna.tryPublish(...flags, '--dry-run')
    ]) {
      expect(await run()).toMatchObject(failure('has become empty'))
    }
    await rm(file)
    expect(await anna.runJob(...flags)).toMatchObject(failure('its last patterns apply', 0))
    expect(await family.files()).toEqual(published)
    await writeFile(file, '')
    await anna.publish('--share', '--confirm', 'ignore-file')
    expect(await anna.runJob(...flags)).toMatchObject({ code: 0 })
    expect(await family.files()).toEqual(site)
  })

  it('is never lost in an ignore file with several encodings', async () => {
    const { family, anna } = await alone(site)
    const file = join(dirname(anna.folder), 'ignore')
    const wide = (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le')
    for (const start of [wide('tmp\r\n'), wide('tmp'), wide('tmp\n').swap16()]) {
      for (const line of ['drafts\n', 'drafts\r\n', 'drafts', 'drafts/\n']) {
        await writeFile(file, start)
        await appendFile(file, line)
        expect(await anna.run('publish', anna.folder, '-n', 'photos', '--ignore-file', file)).toMatchObject(
          failure('save it as UTF-8')
        )
        expect(await anna.run('add', '-r', anna.folder, '--ignore-file', file)).toMatchObject(
          failure('save it as UTF-8')
        )
      }
    }
    for (const joined of [
      '\uFEFFtmp\n\uFEFFdrafts\n',
      '\uFEFFtmp\uFEFFdrafts',
      Buffer.concat([wide('草稿\n'), wide('drafts')])
    ]) {
      await writeFile(file, joined)
      await anna.publish('--ignore-file', file)
      expect(await family.files()).toEqual(published)
    }
  })

  it('names the files that stay public in a name that it merges into', async () => {
    const { family, anna } = await sharing(site, { flags: ['--share'] })
    const output = await anna.publish('--share', '--exclude', 'drafts')
    expect(output).toContain('still public: drafts\n')
    await anna.succeed(.../run: pinswarm (.*)/.exec(output)?.[1]?.split(' ') ?? [], '--allow-shrink')
    expect(await family.files()).toEqual(published)
    expect(await anna.publish('--share')).not.toContain('still public')
  })
})

describe('a withdrawn file', () => {
  const safe = { 'index.html': 'home'.repeat(100) }

  describe.each([[[]], [['--merge']]])('of a public folder %j', (flags) => {
    it.each(['rollback', 'path', 'version', 'placeholder'])('is not made public again by its job (%s)', async (how) => {
      const { family, anna } = await alone(safe)
      await anna.publish('--share', ...flags)
      const before = (await family.state()).current.cid
      await anna.write({ 'sub/secret': 'secret' })
      await anna.runJob('--share')
      const commands: Record<string, readonly string[]> = {
        rollback: ['rollback', 'photos', before, '--share'],
        path: ['rm', 'photos', '--path', 'sub/secret', '--share'],
        version: ['rm', 'photos', (await family.state()).current.cid],
        placeholder: ['rm', 'photos', '--yes']
      }
      await anna.succeed('name', ...commands[how] ?? [])
      if (how === 'placeholder') await anna.put('index.html', 'back soon', '--share')
      const withdrawn = await family.files()
      for (const change of [
        async () => {},
        () => anna.move('sub', 'other'),
        () => anna.write({ 'other/secret': 'secret 2' })
      ]) {
        await change()
        const { code, stderr } = await anna.runJob('--share')
        expect(code === 0 || stderr.includes('would be public again'), stderr).toBe(true)
        expect(await family.files()).toEqual(withdrawn)
      }
    })
  })

  it('is not brought back into a private name by its job, but by hand', async () => {
    const { family, anna } = await alone({ ...safe, secret: 'secret', moved: 'moved' })
    await anna.publish()
    await anna.succeed('name', 'mv', 'photos', 'moved', 'elsewhere')
    expect(await anna.runJob()).toMatchObject({ code: 0 })
    await anna.succeed('name', 'rm', 'photos', '--path', 'secret')
    expect(await anna.runJob()).toMatchObject(failure('would come back: secret.'))
    await anna.publish()
    expect(await family.files()).toEqual(anna.files)
  })

  it('stays removed if its parent is renamed, even after retention', async () => {
    const { family, anna, ben } = await sharing(
      { ...safe, 'sub/kept': 'kept', 'sub/in/gone': 'gone' },
      { flags: ['--keep', '1'] }
    )
    await anna.write({ 'sub/in': null })
    await anna.publish()
    await ben.update()
    await family.passRetention()
    for (const [from, to] of [['sub', 'other'], ['other', 'third']] as const) {
      await ben.move(from, to)
      await ben.publish()
      expect(await family.files()).toEqual({ ...safe, [`${to}/kept`]: 'kept' })
    }
    expect(await ben.publish('--confirm', 'withdrawn')).toContain('is unchanged')
  })

  it('needs a decision before an old copy without a record adds it again', async () => {
    const { family, anna } = await sharing({ ...safe, gone: 'gone' })
    const carl = await family.person()
    await carl.write(anna.files)
    await anna.write({ gone: null })
    await anna.publish()
    expect(await carl.tryPublish('--merge')).toMatchObject(failure('would come back: gone.'))
    await carl.publish('--exclude', 'gone')
    expect(await family.files()).toEqual(safe)
  })

  it('needs a decision before a backup brings it back', async () => {
    const { anna } = await sharing({ ...safe, gone: 'gone' })
    copyWithTimes(anna.folder, `${anna.folder}-backup`, '.pinswarm')
    await anna.write({ gone: null })
    await anna.publish()
    restoreBackup(`${anna.folder}-backup`, anna.folder)
    expect(await anna.runJob()).toMatchObject(failure('would come back: gone.'))
    await anna.write({ gone: 'gone' })
    expect(await anna.runJob()).toMatchObject({ code: 0 })
  })

  it.each(['before', 'after'])('is removed although the record could not be saved %s its upload', async (when) => {
    const { family, anna } = await sharing(safe, { flags: ['--share'] })
    const save = Reflect.get(RecordStore.prototype, 'save')
    vi.spyOn(RecordStore.prototype, 'save').mockImplementation(async function (this: RecordStore, record, options) {
      if (when === 'before' ? record.sending : options?.isConfirmed) throw new Error('no space left on device')
      await save.call(this, record, options)
    })
    await anna.write({ secret: 'secret' })
    expect(await anna.tryPublish('--share')).toMatchObject(failure('no space left'))
    expect('secret' in await family.files()).toBe(when === 'after')
    vi.restoreAllMocks()
    await anna.write({ secret: null })
    await anna.publish('--share')
    expect(await family.files()).toEqual(safe)
  })
})
