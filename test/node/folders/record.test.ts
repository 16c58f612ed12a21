/** Tests where a folder keeps its record and its trash, and how far they are trusted. */
import {
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { dirname, join } from 'node:path'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { digestOfBytes } from '../../../node/folders/disk/files.ts'
import { ownFolderOf } from '../../../node/folders/disk/own-folders.ts'
import { shortHash, withChecksum, withoutChecksum } from '../../../node/folders/record/places.ts'
import { generateKey } from '../../../src/content/encryption/age.ts'
import { isRecordFolder } from '../../../src/features/folders/record-folder.ts'
import { edit } from '../../src/content/versions/versions.ts'
import { failure } from '../commands/ctl/publish/publisher.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { copyWithTimes, Family, type Person, sharing, textsIn } from './family.ts'

afterEach(() => void vi.restoreAllMocks())

const first = { a: 'one', b: 'two', 'sub/c': 'three' }
const inside = ({ folder }: Person, ...path: string[]): string => join(folder, '.pinswarm', ...path)
const recordOf = (person: Person): string =>
  inside(person, readdirSync(inside(person)).find((name) => name.endsWith('.record')) ?? '')
const isRoot = process.getuid?.() === 0

function rewrite (file: string, change: (text: string) => string): void {
  writeFileSync(file, withChecksum(change(withoutChecksum(readFileSync(file, 'utf8')) ?? '')))
}

describe('.pinswarm', () => {
  it('exists only in a folder that merges or encrypts, and is private', async () => {
    const anna = await (await Family.start(1)).person()
    await anna.write(first)
    if (isRoot) chownSync(anna.folder, 1234, 1235)
    await anna.publish('--exclude', 'tmp')
    await anna.publish('--merge', '--dry-run')
    expect(existsSync(inside(anna))).toBe(false)
    await anna.publish('--merge')
    const { uid, gid } = statSync(anna.folder)
    expect([statSync(inside(anna)), statSync(recordOf(anna))]).toMatchObject([
      { mode: 0o40700, uid, gid },
      { uid, gid }
    ])
    expect(readFileSync(inside(anna, '.gitignore'), 'utf8')).toBe('*\n')
    expect(await ownFolderOf(new Set(readdirSync(inside(anna))), (name) => inside(anna, name))).toBeDefined()
    expect(readFileSync(recordOf(anna), 'utf8')).not.toMatch(/127\.0\.0\.1|localhost/)
  })

  it('is recognized in every spelling that some disk accepts', () => {
    const same = [
      '.pinswarm',
      '.PinSwarm',
      '.pinswarm. ',
      '.pin\u200cswarm',
      '\ufeff.pinswarm',
      '.pinſwarm',
      'PINSWA~1',
      '.pinswarm::$INDEX_ALLOCATION'
    ]
    expect([...same, 'pinswarm', '.pinswarm-notes', '.pinswarm.txt', 'a.pinswarm'].filter(isRecordFolder)).toEqual(same)
  })

  it('is never uploaded', async () => {
    const { family, anna } = await sharing({ ...first, 'sub/.PINSWARM/x': 'x', 'other/.pinswarm': 'a file' })
    await anna.succeed('add', '-r', '-H', '--name', 'added', anna.folder)
    for (const name of ['photos', 'added']) expect(await anna.succeed('ls', '-r', name)).not.toMatch(/\.pinswarm/i)
    for (const args of [
      ['add', '-r', inside(anna)],
      ['publish', recordOf(anna), '-n', 'x'],
      ['name', 'put', 'x', inside(anna)]
    ]) {
      expect(await anna.run(...args)).toMatchObject(failure('are never stored'))
    }
    expect(await family.otherPins()).toEqual(['added'])
  })

  it('is never written from stored content', async () => {
    const { family, anna, ben } = await sharing(first)
    const planted = edit({ '.pinswarm/planted': 'x', 'sub/.Pinswarm./planted': 'x' })
    await family.complete(family.member(0).peer.names?.publish('photos', planted) ?? expect.unreachable())
    await family.wait(5000)
    const out = await temporaryFolder()
    expect(await anna.tryUpdate()).toMatchObject(failure('2 entries were skipped'))
    expect(await ben.run('get', 'photos', '-o', out)).toMatchObject(failure('2 entries were skipped'))
    for (const args of [
      ['photos/.pinswarm', '-o', out],
      ['photos/a', '-o', inside(anna)],
      ['--update', 'photos', '-o', inside(anna)]
    ]) {
      expect(await ben.run('get', ...args)).toMatchObject(failure('keeps its own records there'))
    }
    for (const folder of [anna.folder, out]) {
      expect(readdirSync(folder, { recursive: true }).join()).not.toContain('planted')
    }
  })

  it.each(['', 'trash'])('is not followed if .pinswarm/%s is a link', async (path) => {
    const { anna, ben } = await sharing(first)
    const elsewhere = await temporaryFolder()
    writeFileSync(join(elsewhere, 'mine'), 'mine')
    await ben.write({ a: 'edited' })
    await ben.publish()
    rmSync(inside(anna, path), { recursive: true, force: true })
    symlinkSync(elsewhere, inside(anna, path))
    expect(await anna.tryUpdate('--empty-trash')).toMatchObject(failure('Move it away'))
    expect([readdirSync(elsewhere), anna.files]).toEqual([['mine'], first])
  })

  it('is not overwritten if a later release has written it', async () => {
    const { anna } = await sharing(first)
    rewrite(recordOf(anna), (text) => text.replace('"format":2', '"format":3'))
    expect(await anna.tryPublish()).toMatchObject(failure('Upgrade pinswarm'))
  })
})

describe('a record from elsewhere', () => {
  it.each(['on this computer', 'to another computer'])(
    'removes nothing if it was copied without its files %s',
    async (where) => {
      const files = { ...first, large: 'large'.repeat(200) }
      const { family, anna } = await sharing(files)
      const [original, user] = [anna.folder, where === 'on this computer' ? anna : await family.person()]
      user.folder += '-copy'
      copyWithTimes(original, user.folder, 'sub')
      for (const run of [() => user.tryPublish(), () => user.runJob(), () => user.tryPublish('--dry-run')]) {
        expect((await run()).stderr).toMatch(
          /from elsewhere, for the name photos[^]*would remove sub\/c.*--confirm record/
        )
      }
      expect(await family.files()).toEqual(files)
      await user.publish('--confirm', 'record')
      await user.write({ b: null })
      expect(await user.publish()).toContain('Removed: b\n')
    }
  )

  it('does not choose the recipients of a new name, even after a download', async () => {
    const [family, own, planted] = [await Family.start(1), await generateKey(), await generateKey()]
    const anna = await family.person()
    await anna.write(first)
    await anna.publish('--encrypt-to', own.recipient)
    rewrite(recordOf(anna), (text) => text.replace(own.recipient, planted.recipient))
    const keyFile = join(dirname(anna.folder), 'key')
    writeFileSync(keyFile, own.identity)
    await anna.update('--identity', keyFile)
    expect(await anna.tryPublish()).toMatchObject(failure('is encrypted to other keys'))
    await anna.succeed('name', 'rm', '--yes', 'photos')
    for (let tries = 0; tries < 2; tries++) {
      expect(await anna.tryPublish()).toMatchObject(failure(`would encrypt to ${planted.recipient}`))
    }
    await anna.publish('--encrypt-to', own.recipient)
    expect(await family.files('photos', 0, '--identity', keyFile)).toEqual(first)
  })

  it('drops no exclusion', async () => {
    const { family, anna } = await sharing(first)
    const old = readFileSync(recordOf(anna))
    await anna.write({ secret: 'secret' })
    await anna.publish('--exclude', 'secret')
    writeFileSync(recordOf(anna), old)
    await anna.publish()
    expect(await family.files()).toEqual(first)
  })

  it.runIf(isRoot)('of another user does not forbid the plaintext below it', async () => {
    const family = await Family.start(1)
    const [anna, ben] = [await family.person(), await family.person()]
    await anna.write(first)
    await anna.publish('--encrypt-to', (await generateKey()).recipient)
    const add = ['add', join(anna.folder, 'a')]
    expect(await ben.run(...add)).toMatchObject(failure('is inside the encrypted folder'))
    chownSync(inside(anna), 1234, 1234)
    await ben.succeed(...add)
  })
})

it('needs a decision before a folder with a damaged record makes a file public', async () => {
  const anna = await (await Family.start(1)).person()
  await anna.write(first)
  await anna.publish('--share', '--exclude', 'a')
  const states = join(anna.env.XDG_STATE_HOME, 'pinswarm/folders')
  for (const file of readdirSync(states)) writeFileSync(join(states, file), 'damaged')
  for (let tries = 0; tries < 2; tries++) {
    expect(await anna.tryPublish('--share')).toMatchObject(failure('would become public: a.'))
  }
  expect(await anna.runJob('--share')).toMatchObject(failure('is damaged, so nothing was published'))
  expect(await anna.publish('--share', '--exclude', 'a')).toContain('is unchanged')
})

describe('the files of 0.7.0', () => {
  /** Replaces what a folder remembers with the files of 0.7.0. Returns their folder. */
  function downgrade (person: Person, files: (key: string) => Readonly<Record<string, string>>): string {
    const states = join(person.env.XDG_STATE_HOME, 'pinswarm/folders')
    for (const path of [states, inside(person)]) rmSync(path, { recursive: true, force: true })
    mkdirSync(states, { recursive: true })
    const key = shortHash(JSON.stringify(['photos', person.folder]))
    for (const [name, text] of Object.entries(files(key))) writeFileSync(join(states, name), withChecksum(text))
    return states
  }

  it('become a record, which still merges, and leaves removed files out', async () => {
    const { family, anna, ben } = await sharing(first, { flags: ['--keep', '1'] })
    const { author, number } = (await family.state()).current
    const lines = withoutChecksum(readFileSync(recordOf(anna), 'utf8'))?.split('\n').slice(1) ?? []
    const header = { format: 1, name: 'photos', folder: anna.folder, merges: true, versions: [[author, number]] }
    const base = [header, ...lines.map((line) => (JSON.parse(line) as unknown[]).slice(0, 6))]
    expect(base).toContainEqual(['a', 'file', expect.any(String), digestOfBytes(Buffer.from('one')), '', 0])
    const states = downgrade(anna, (key) => ({
      [`${key}-${shortHash(author)}`]: base.map((each) => JSON.stringify(each)).join('\n')
    }))
    await ben.write({ a: null, d: 'four' })
    await ben.publish()
    await family.passRetention()
    await anna.write({ b: null })
    expect(await anna.runJob()).toMatchObject(failure('may have removed or replaced them in the name: a\n', 0))
    expect(await family.files()).toEqual({ 'sub/c': 'three', d: 'four' })
    expect(existsSync(recordOf(anna))).toBe(true)
    expect(readdirSync(states).filter((name) => !name.endsWith('.record'))).toEqual(['pinswarm-folders'])
  })

  it('keep a folder encrypted, also for its parent', async () => {
    const [family, { recipient }] = [await Family.start(1), await generateKey()]
    const anna = await family.person()
    await anna.write(first)
    downgrade(anna, (key) => ({ [`encrypted-${shortHash(anna.folder)}-${key}`]: recipient }))
    expect(await anna.run('add', join(anna.folder, 'a'))).toMatchObject(failure('is inside the encrypted folder'))
    await anna.publish()
    expect((await family.state()).current.recipientsHash).toBeDefined()
    expect(readFileSync(recordOf(anna), 'utf8')).toContain(recipient)
  })
})

describe('the trash', () => {
  async function replaced () {
    const { anna, ben } = await sharing(first)
    await ben.write({ 'sub/c': 'edited' })
    await ben.publish()
    expect(await anna.update('--dry-run')).not.toContain('trash')
    expect(await anna.update()).toContain(`stays in ${inside(anna, 'trash')} for 30 days`)
    return {
      anna,
      ben,
      trashed: () =>
        Object.entries(textsIn(inside(anna, 'trash'))).map(([path, text]) => `${path.replace(/.*?\//, '')}: ${text}`)
          .sort()
    }
  }

  it('gets every replaced file, also from --overwrite and from an update of a subfolder, until it is emptied', async () => {
    const { anna, trashed } = await replaced()
    await anna.write({ a: 'mine', 'sub/c': 'also mine' })
    await anna.succeed('get', '--update', 'photos/sub', '-o', join(anna.folder, 'sub'), '--overwrite')
    await anna.update('--overwrite')
    expect(trashed()).toEqual(['a: mine', 'sub/c: also mine', 'sub/c: three'])
    await anna.update('--empty-trash')
    expect(trashed()).toEqual([])
  })

  it('keeps a file for 30 days, however the clock jumps', async () => {
    const { anna, trashed } = await replaced()
    const [now, day] = [Date.now, 86_400_000]
    let ahead = 0
    vi.spyOn(Date, 'now').mockImplementation(() => now() + ahead)
    async function pass (days: number): Promise<void> {
      ahead += days * day
      await anna.run('get', '--update', 'photos', '-o', anna.folder)
    }
    for (const days of [3650, -3650, ...Array<number>(29).fill(1)]) await pass(days)
    expect(trashed()).toHaveLength(1)
    for (const days of [1, 1]) await pass(days)
    expect(trashed()).toEqual([])
  })
})
