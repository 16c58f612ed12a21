/** Uses `pinswarm sync` as two people would. */
import { execFileSync } from 'node:child_process'
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  statSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { mkdir, rename, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { ReadLog } from '../../../../node/folders/disk/read-log.ts'
import { RecordStore } from '../../../../node/folders/record/store.ts'
import { RequestSender } from '../../../../src/api/client/requests/request-sender.ts'
import { generateKey } from '../../../../src/content/encryption/age.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { copyWithTimes, Family, numbered, type Person, settleFiles, sharing, syncing } from '../family.ts'

afterEach(() => void vi.restoreAllMocks())

const failure = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) as string })

async function syncAll (...people: readonly Person[]): Promise<void> {
  for (const person of people) await person.sync()
}

async function newKey () {
  const [{ identity, recipient }, file] = [await generateKey(), join(await temporaryFolder(), 'key')]
  writeFileSync(file, identity)
  return { file, recipient, identity }
}

/** Returns the requests that `work` sends, each as its method and path. */
async function requestsOf (work: () => Promise<unknown>): Promise<readonly string[]> {
  const send = vi.spyOn(RequestSender.prototype, 'send')
  await work()
  const requests = send.mock.calls.map(([method, path]) => `${method} ${path}`)
  send.mockRestore()
  return requests
}

describe('the first run', () => {
  it('creates the name, fills a missing or empty folder, and is the only one that needs the name', async () => {
    settleFiles()
    const family = await Family.start(1)
    const [anna, ben, carl] = [await family.person(), await family.person(), await family.person()]
    expect(await anna.trySync(['--name', 'photos'])).toMatchObject(failure('neither the folder'))
    await mkdir(anna.folder)
    expect(await anna.trySync()).toMatchObject(failure('--name NAME'))
    expect(await anna.sync('--name', 'photos')).toContain('Created the name photos')
    await anna.write({ 'a/b': 'b' })
    mkdirSync(join(anna.folder, 'empty'))
    symlinkSync('a/b', join(anna.folder, 'link'))
    expect(await anna.sync()).toContain('sent      added    a/b\nsent      added    empty/\nsent      added    link\n')
    await mkdir(carl.folder)
    for (const person of [ben, carl]) {
      await person.sync('--name', 'photos')
      expect([person.files, readlinkSync(join(person.folder, 'link')), readdirSync(join(person.folder, 'empty'))])
        .toEqual([{ 'a/b': 'b' }, 'a/b', []])
      expect(await person.sync()).toMatch(/^photos is in sync at version \w+, by .+\.\n$/)
    }
  })

  it('needs a decision to join two sides with files, keeps both where they differ, and removes nothing', async () => {
    const { family, anna } = await syncing({ same: 'same', 'plan.txt': 'hers', hers: 'h' })
    const [carl, own] = [await family.person(), { same: 'same', 'plan.txt': 'his', his: 'h2' }]
    await carl.write(own)
    for (const flags of [['--dry-run'], [], []]) {
      expect(await carl.trySync(['--name', 'photos', ...flags])).toMatchObject(failure('use --confirm join'))
    }
    expect([carl.files, await family.files()]).toEqual([own, anna.files])
    expect(await carl.sync('--name', 'photos', '--confirm', 'join')).toContain('Both sides changed plan.txt')
    await anna.sync()
    expect([Object.values(carl.files).sort(), carl.trash]).toEqual([['h', 'h2', 'hers', 'his', 'same'], []])
    expect(anna.files).toEqual({ ...carl.files, 'plan.txt': 'hers' })
  })

  it('needs a decision for a second name, and the name for a record from elsewhere', async () => {
    const { family, anna } = await syncing({ a: 'a' })
    expect(await anna.trySync(['--name', 'fotos'])).toMatchObject(failure('syncs with photos'))
    await anna.sync()
    await anna.sync('--name', 'fotos', '--confirm', 'join')
    expect(await anna.trySync()).toMatchObject(failure('syncs with the names fotos, photos'))
    await anna.succeed('name', 'rm', '--yes', 'fotos')
    const carl = await family.person()
    copyWithTimes(anna.folder, carl.folder)
    await anna.write({ a: 'new' })
    await anna.sync()
    for (const flags of [[], ['--every', '1m']]) {
      expect(await carl.trySync(flags)).toMatchObject(failure('give that with --name'))
    }
    expect(await carl.trySync(['--name', 'photos'])).toMatchObject(failure('would move a to the trash'))
    await carl.sync('--name', 'photos', '--confirm', 'record')
    await carl.sync()
    expect(carl.files).toEqual({ a: 'new' })
  })

  it('fills an empty folder at a path that was published before', async () => {
    const family = await Family.start(1)
    const anna = await family.person()
    await anna.write({ a: 'a' })
    await anna.publish()
    await anna.write({ a: null })
    await anna.sync('--name', 'photos')
    expect(anna.files).toEqual({ a: 'a' })
  })

  it('takes over a folder that merges, beside one that goes on with publish and get', async () => {
    settleFiles()
    const { anna, ben } = await sharing({ a: 'a', b: 'b', c: 'c' })
    await ben.write({ a: null, d: 'd' })
    await ben.publish()
    await anna.write({ b: null })
    await anna.sync()
    expect([anna.files, anna.trash]).toEqual([{ c: 'c', d: 'd' }, ['a']])
    expect(await ben.update()).toContain('left alone here: b')
    await ben.publish()
    expect(await anna.sync()).toContain('is in sync')
  })

  it('refuses a public name without --share', async () => {
    const { family, anna, ben } = await syncing({ a: 'a' })
    await anna.succeed('name', 'set', 'photos', '--share')
    await ben.write({ b: 'b', '.env': 'secret' })
    expect(await ben.trySync()).toMatchObject(failure('photos" is public'))
    expect(await ben.sync('--share')).toContain('Made public: b\n')
    expect(await family.files()).toEqual({ a: 'a', b: 'b' })
  })
})

describe('a change of someone else', () => {
  it('moves an unchanged file to the trash, and leaves an edited one, which is sent again', async () => {
    const { anna, ben } = await syncing({ 'old/a': 'a', b: 'b', c: 'c', d: 'd' })
    await anna.write({ old: null, b: null, c: 'new' })
    await ben.write({ b: 'edited', 'old/.DS_Store': 'junk' })
    await anna.sync()
    const output = await ben.sync()
    expect(output).toContain('sent      added    b\nreceived  removed  old/a\nreceived  changed  c\n')
    expect(output).toContain(
      `The trash contains 3 files (6 B), which it keeps for 30 days: ${ben.folder}/.pinswarm/trash\n`
    )
    await anna.sync()
    expect([anna.files, ben.files, ben.trash]).toEqual([{ b: 'edited', c: 'new', d: 'd' }, anna.files, [
      'a',
      'c',
      'junk'
    ]])
    expect(existsSync(join(ben.folder, 'old'))).toBe(false)
    expect(await ben.sync('--empty-trash')).not.toContain('trash')
    expect(ben.trash).toEqual([])
  })

  it.for(['plain', 'encrypted', 'dated'])('moves renamed files, and downloads nothing: %s', async (kind) => {
    const flags = kind === 'encrypted' ? ['-i', (await newKey()).file] : kind === 'dated' ? ['--preserve-mtime'] : []
    const { anna, ben } = await syncing(
      { 'x/large': 'l'.repeat(600_000), 'x/y/b': 'b', c: 'c', one: '1', two: '22' },
      { flags }
    )
    const inodesOf = ({ folder, files }: Person) =>
      new Set(Object.keys(files).map((path) => statSync(join(folder, path)).ino))
    const inodes = inodesOf(anna)
    for (const [from, to] of [['x', 'z'], ['c', 'x'], ['one', 'three']] as const) await ben.move(from, to)
    await ben.move('x', 'z/y/c')
    expect(await ben.sync()).toContain('sent      moved    one -> three\n')
    const requests = await requestsOf(async () =>
      expect(await anna.sync()).toContain('received  moved    x/y/b -> z/y/b\n')
    )
    expect(requests.filter((each) => each.startsWith('GET /ipfs/'))).toEqual([])
    expect([anna.files, inodesOf(anna), anna.trash]).toEqual([ben.files, inodes, []])
    expect(readdirSync(anna.folder).sort()).toEqual(['.pinswarm', 'three', 'two', 'z'])
  })

  it('knows the bytes of an encrypted file whose move could not be recorded', async () => {
    const { family, anna, ben } = await syncing(
      { first: 'text', stays: 'stays' },
      { flags: ['-i', (await newKey()).file] }
    )
    await ben.move('first', 'second')
    const saveRecord = Reflect.get(RecordStore.prototype, 'save')
    const save = vi.spyOn(RecordStore.prototype, 'save').mockImplementation(
      async function (this: RecordStore, ...args) {
        if (args[1]?.isConfirmed === true) throw new Error('the disk is full')
        await saveRecord.apply(this, args)
      }
    )
    expect(await ben.trySync()).toMatchObject(failure('the version is stored'))
    save.mockRestore()
    await syncAll(ben, anna)
    await anna.move('second', 'third')
    await anna.sync()
    const { current } = await family.state()
    await syncAll(ben, ben)
    expect([ben.files, (await family.state()).current]).toEqual([anna.files, current])
  })

  it('needs no decision if a renamed folder takes the place of a newer one', async () => {
    const { anna, ben } = await syncing({ 'z/a': 'old', stays: 'stays' })
    await anna.move('z', 'x')
    await anna.sync()
    await anna.write({ 'z/a': 'new', 'z/b': 'removed' })
    await anna.sync()
    await anna.write({ z: null })
    await anna.move('x', 'z')
    await syncAll(anna, ben)
    expect(ben.files).toEqual({ 'z/a': 'old', stays: 'stays' })
  })

  it('is merged after a partition, and a copy is named after its writer', async () => {
    const { family, anna, ben } = await syncing({ 'a.txt': 'a', b: 'b' }, { servers: 2 })
    await family.disconnect(1)
    await anna.write({ 'a.txt': 'hers', b: null })
    await ben.write({ 'a.txt': 'his' })
    await syncAll(anna, ben)
    await family.reconnect()
    const { conflicts: [{ writer } = {}] } = await family.state()
    expect(await anna.sync()).toContain('Merged 1 conflict')
    await ben.sync()
    expect([Object.values(ben.files).sort(), ben.files]).toEqual([['hers', 'his'], anna.files])
    expect(Object.keys(ben.files)).toContainEqual(expect.stringContaining(`a (${writer?.replace(' ', '-')} `))
  })

  it('is not written through a symbolic link, or over an entry that is left out', async () => {
    const { anna, ben } = await syncing({ a: 'a' })
    const outside = await temporaryFolder()
    await ben.sync('--exclude', 'cache')
    await ben.write({ cache: 'his' })
    symlinkSync(outside, join(ben.folder, 'sub'))
    await anna.write({ cache: 'hers', 'sub/file': 'file' })
    await syncAll(anna, ben)
    expect([readdirSync(outside), ben.files]).toEqual([[], { a: 'a', cache: 'his', 'sub/file': 'file' }])
    await ben.write({ cache: null })
    await ben.sync()
    await ben.sync('--unexclude', 'cache')
    expect(ben.files['cache']).toBe('hers')
  })
})

describe('nothing local is removed without a decision', () => {
  it('after a rollback, even if others have built on it, and retention has run', async () => {
    const { family, anna, ben } = await syncing({ a: 'a' }, { flags: ['--keep', '1'] })
    const first = (await family.state()).current
    await ben.write({ b: 'b' })
    await ben.sync()
    await anna.succeed('name', 'rollback', 'photos', first.cid)
    await anna.write({ c: 'c' })
    await anna.sync()
    await family.passRetention()
    expect(await ben.trySync([], true)).toMatchObject(
      failure('was rolled back, so these files would go to the trash: b')
    )
    expect(await ben.trySync()).toMatchObject(failure('use --confirm rollback'))
    expect(ben.files).toEqual({ a: 'a', b: 'b' })
    await ben.sync('--confirm', 'rollback')
    await anna.write({ c: null })
    await syncAll(anna, ben)
    expect([ben.files, ben.trash]).toEqual([{ a: 'a' }, ['b', 'c']])
  })

  it('after the name was removed, or created again', async () => {
    const { family, anna, ben } = await syncing({ a: 'a', b: 'b' })
    await anna.succeed('name', 'rm', '--yes', 'photos')
    expect(await ben.trySync([], true)).toMatchObject(failure('a job never creates a name'))
    expect(await ben.trySync()).toMatchObject(failure('no longer exists'))
    await anna.put('a', 'other')
    expect(await ben.trySync()).toMatchObject(failure('use --confirm withdrawn'))
    expect([ben.files, await family.files()]).toEqual([{ a: 'a', b: 'b' }, { a: 'other' }])
    await ben.sync('--confirm', 'withdrawn')
    expect([Object.values(ben.files).sort(), ben.trash]).toEqual([['a', 'b', 'other'], []])
  })

  it.for([[12, 3], [2, 0]])('after a removal of %i files, with %i left', async ([removed = 0, left = 0]) => {
    const { anna, ben } = await syncing({ ...numbered(removed, 'gone/'), ...numbered(left, 'left') })
    await anna.write({ gone: null })
    expect(await anna.trySync()).toMatchObject(failure('--allow-shrink'))
    await anna.sync('--allow-shrink')
    expect(await ben.trySync([], true)).toMatchObject(failure('sync by hand with --allow-shrink'))
    expect(Object.keys(ben.files)).toHaveLength(removed + left)
    await ben.sync('--allow-shrink')
    expect([ben.files, ben.trash.length]).toEqual([anna.files, removed])
    expect(await ben.trySync([], true)).toMatchObject({ code: 0 })
  })

  it('but one large file is an ordinary removal', async () => {
    const { anna, ben } = await syncing({ film: 'f'.repeat(50_000), note: 'n' })
    await anna.write({ film: null })
    await syncAll(anna, ben)
    expect(ben.files).toEqual({ note: 'n' })
  })
})

describe('a job', () => {
  it.for([false, true])(
    'without changes reads no file and no listing, and sends nothing (encrypted: %s)',
    async (encrypts) => {
      const { anna, ben } = await syncing(
        { 'a/b': 'b', c: 'c' },
        { flags: encrypts ? ['-i', (await newKey()).file] : [] }
      )
      const reads = vi.spyOn(ReadLog.prototype, 'add')
      for (const person of [anna, ben, anna, ben]) {
        const requests = await requestsOf(async () => expect(await person.trySync([], true)).toMatchObject({ code: 0 }))
        expect(requests).toEqual(['GET /names/photos'])
      }
      reads.mockClear()
      for (const person of [anna, ben]) await person.trySync([], true)
      expect(reads).not.toHaveBeenCalled()
      await ben.write({ c: 'C' })
      await syncAll(ben, anna)
      expect(anna.files['c']).toBe('C')
    }
  )

  it('does not fill the place of a missing disk', async () => {
    const { ben } = await syncing({ a: 'a' })
    await rename(ben.folder, join(dirname(ben.folder), 'away'))
    expect(await ben.trySync(['--name', 'photos'], true)).toMatchObject(failure('Mount its disk'))
    await mkdir(ben.folder)
    expect(await ben.trySync(['--name', 'photos'], true)).toMatchObject(failure('the right disk is mounted'))
    expect(readdirSync(ben.folder)).toEqual([])
    await rm(ben.folder, { recursive: true })
    ben.folder = join(dirname(ben.folder), 'away')
    await ben.sync()
  })

  it('lets a file that is being written wait, and reports it after an hour', async () => {
    const { family, anna, ben } = await syncing({ log: 'first', a: 'a' })
    const writer = setInterval(() => appendFileSync(join(anna.folder, 'log'), '.'), 1)
    onTestFinished(() => clearInterval(writer))
    vi.restoreAllMocks()
    await anna.write({ a: 'new' })
    expect(await anna.trySync([], true)).toMatchObject(
      failure('1 entry was not synced: log (it is being written)')
    )
    expect([await family.files(), family.listenToJobs()]).toEqual([
      { log: 'first', a: 'new' },
      expect.arrayContaining(['stored'])
    ])

    // With this clock, the file is found to change only while it is read.
    const [now, messages] = [Date.now.bind(Date), family.listenToJobs().length]
    vi.spyOn(Date, 'now').mockImplementation(() => now() + 3_700_000)
    const observe = Reflect.get(ReadLog.prototype, 'observe')
    const reads = vi.spyOn(ReadLog.prototype, 'observe').mockImplementation(function (this: ReadLog, entry) {
      appendFileSync(join(anna.folder, 'log'), '.')
      return observe.call(this, entry)
    })
    await anna.write({ a: 'newer' })
    expect(await anna.trySync([], true)).toMatchObject(failure('has not been synced for more than an hour: log'))
    expect(family.listenToJobs().slice(messages)).toEqual(expect.arrayContaining([{ leftOut: ['log'] }, 'stored']))
    expect(await family.files()).toEqual({ log: 'first', a: 'newer' })
    clearInterval(writer)
    reads.mockRestore()
    await syncAll(anna, ben)
    expect(ben.files).toEqual(anna.files)
  })

  it('lets an unreadable subfolder wait, and removes none of its files from the name', async () => {
    const { anna, ben } = await syncing({ 'private/a': 'a', 'private/sub/b': 'b' })
    await anna.write({ c: 'c', 'private/d': 'd' })
    await anna.sync()
    // Root can read every folder, but no user can read one whose path is too long.
    const deep = `private/${`${'d'.repeat(200)}/`.repeat(21)}`
    execFileSync('mkdir', ['-p', deep], { cwd: ben.folder })
    onTestFinished(() => void execFileSync('rm', ['-r', 'private'], { cwd: ben.folder }))
    expect(await ben.trySync([], true)).toMatchObject(failure('1 entry was not synced: private/ddd'))
    expect(await anna.succeed('cat', 'photos/private/sub/b', 'photos/private/d')).toBe('bd')
    expect(readFileSync(join(ben.folder, 'c'), 'utf8')).toBe('c')
  })

  it('does not download a file whose name the disk does not allow', async () => {
    const { anna, ben } = await syncing({ a: 'a' })
    await anna.put('n'.repeat(300), 'long')
    const requests = await requestsOf(async () =>
      expect(await ben.trySync([], true)).toMatchObject(failure('too long'))
    )
    expect(requests.filter((each) => each.startsWith('GET /ipfs/'))).toEqual([])
  })

  it('takes turns with a sync by hand', async () => {
    const { anna, ben } = await syncing({ a: 'a' })
    await anna.write(numbered(20, 'new'))
    await anna.sync()
    const outputs = await Promise.all([ben.sync(), ben.sync()])
    expect(outputs.filter((text) => text.includes('is in sync'))).toHaveLength(1)
    expect(ben.files).toEqual(anna.files)
  })
})

it('leaves out lock files and the files of systems, unless a pattern includes them', async () => {
  const junk = { '.DS_Store': '1', 'a/Thumbs.db': '2', '~$plan.docx': '3', '.~lock.plan.odt#': '4', '.plan.swp': '5' }
  const { family, anna } = await syncing({ plan: 'plan', ...junk })
  expect(await family.files()).toEqual({ plan: 'plan' })
  await anna.sync('--exclude', '!Thumbs.db')
  await anna.sync()
  expect(await family.files()).toEqual({ plan: 'plan', 'a/Thumbs.db': '2' })
})

it('syncs an encrypted folder between two keys, which it remembers by their paths', async () => {
  settleFiles()
  const [family, hers, his] = [await Family.start(1), await newKey(), await newKey()]
  const [anna, ben] = [await family.person(), await family.person()]
  const keys = ['--name', 'photos', '--encrypt-to', hers.recipient, '--encrypt-to', his.recipient]
  await anna.write({ a: 'secret a', b: 'secret b' })
  expect(await anna.trySync(keys)).toMatchObject(failure('Add --identity'))
  await anna.write({ 'my/key': hers.identity })
  expect(await anna.trySync([...keys, '--allow-keys', '-i', join(anna.folder, 'my/key')])).toMatchObject(
    failure('would be synced too')
  )
  await anna.write({ my: null })
  await anna.sync(...keys, '-i', hers.file)
  await ben.write({ a: 'secret a' })
  expect(await ben.trySync(['--name', 'photos', '-i', his.file])).toMatchObject(failure('--encrypt-to'))
  expect(await ben.trySync([...keys, '-i', (await newKey()).file])).toMatchObject(failure('is not among those'))
  await ben.sync(...keys, '-i', his.file)
  await ben.write({ a: null })
  await syncAll(ben, anna)
  expect([anna.files, ben.files]).toEqual([{ b: 'secret b' }, { b: 'secret b' }])
  expect(Object.values(await family.files('photos', 0, '--ciphertext')))
    .toEqual([expect.not.stringContaining('secret')])

  const more = [...keys.slice(2), '--encrypt-to', (await newKey()).recipient]
  await anna.publish(...more, '--change-recipients')
  await ben.write({ c: 'c' })
  expect(await ben.trySync()).toMatchObject(failure('is encrypted to other keys'))
  expect(await ben.sync(...more)).toContain('Sent 1 change and received 0')
  await anna.sync()
  expect([anna.files, ben.files, ben.trash]).toEqual([{ b: 'secret b', c: 'c' }, anna.files, []])
})
