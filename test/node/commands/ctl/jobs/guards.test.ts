import { sha256 } from 'multiformats/hashes/sha2'
import { appendFileSync } from 'node:fs'
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { runClient } from '../../../../../node/commands/client.ts'
import { watchingProgress } from '../../../../../node/system/progress-channel.ts'
import { CodedError } from '../../../../../src/base/error-codes.ts'
import { interceptMessages } from '../../../folders/job-messages.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { failure, publisher } from '../publish/publisher.ts'

const [hour, day] = [3_600_000, 86_400_000]

interface RunOptions {
  /** The number of the step at which the run is aborted. */
  readonly abortAt?: number
  readonly onStep?: () => void
}

async function jobs () {
  const server = await publisher()
  const { host, env, folder } = server
  const messages = interceptMessages()
  /** Runs a command as a job. `steps` counts each advance, whereas the messages have a limited rate. */
  async function run (isFirst: boolean, args: readonly string[], { abortAt, onStep }: RunOptions = {}) {
    let [stderr, steps, abort] = ['', 0, () => {}]
    function step (): void {
      if (++steps === abortAt) abort()
      onStep?.()
    }
    const code = await watchingProgress(step, async () =>
      await runClient(['--host', host, ...args], {
        environment: { ...env, PINSWARM_JOB: isFirst ? 'first' : 'repeat', PINSWARM_JOB_INTERVAL: String(hour) },
        out: () => {},
        write: async () => {},
        err: (text) => stderr += text,
        onSignal: (listener) => {
          abort = () => listener('SIGTERM')
          return () => {}
        },
        exitNow: () => {}
      }))
    await server.succeed('name', 'ls')
    const sent = messages.splice(0)
    return { code, stderr, steps, isStored: sent.includes('stored'), hasProgress: sent.includes('progress') }
  }
  const publish = ['publish', folder, '--name', 'docs']
  await server.write({ a: 'one' })
  return {
    ...server,
    job: run,
    args: publish,
    first: async (...flags: string[]) => await run(true, [...publish, ...flags]),
    repeat: async (...flags: string[]) => await run(false, [...publish, ...flags])
  }
}

const success = { code: 0, isStored: true, hasProgress: true }
const refused = (text: string, code = 1) => ({ ...failure(text, code), isStored: false })
const manyFiles = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`f${at}`, `file ${at}`]))

describe('a later run of publish', () => {
  it('stores a changed folder, and succeeds for an unchanged one', async () => {
    const { first, repeat, write, state } = await jobs()
    expect(await first()).toMatchObject(success)
    expect(await repeat()).toMatchObject(success)
    await write({ b: 'two' })
    expect(await repeat()).toMatchObject(success)
    expect((await state())?.versions).toHaveLength(2)
  })

  it.each([['docs', '--name', 'docs', '--share'], ['site:example.com', '--site', 'example.com']])(
    'does not share %s again',
    async (name, ...flags) => {
      const { job, folder, write, names, state } = await jobs()
      await write({ 'index.html': 'hello' })
      expect(await job(true, ['publish', folder, ...flags])).toMatchObject(success)
      await names.unshare(name)
      expect(await job(false, ['publish', folder, ...flags])).toMatchObject(refused('a job never shares a name'))
      expect((await state(name))?.versions).toMatchObject([{ shared: false }])
    }
  )

  it.each([[[]], [['--merge']]])(
    'does not create a name that is removed before or during the run %j',
    async (flags) => {
      const { first, repeat, write, names, state } = await jobs()
      await first(...flags)
      await write({ b: 'two' })
      const { publish } = names
      vi.spyOn(names, 'publish').mockImplementationOnce(async (...args) => {
        await names.remove('docs')
        return await publish(...args)
      })
      expect(await repeat()).toMatchObject(refused('a job never creates a name', 2))
      expect(await repeat()).toMatchObject(refused('a job never creates a name'))
      expect(await state()).toBeUndefined()
    }
  )

  it.each([[[]], [['--merge']]])('fails for an emptied or missing source %j', async (flags) => {
    const { first, repeat, write, folder, state } = await jobs()
    await first(...flags)
    await rm(join(folder, 'a'))
    expect(await repeat()).toMatchObject(refused('has no files to publish'))
    await write({ '.DS_Store': 'x'.repeat(100), 'System Volume Information/id': 'x' })
    expect(await repeat()).toMatchObject(refused('has only hidden or system files left'))
    await rm(folder, { recursive: true })
    expect(await repeat()).toMatchObject(refused('Mount its disk'))
    expect((await state())?.versions).toHaveLength(1)
  })

  it('fails if the base is damaged, is missing or cannot be saved', async () => {
    const { first, repeat, write, env, folder, state } = await jobs()
    await first('--merge')
    await write({ b: 'two' })
    const [bases, records] = [join(env.XDG_STATE_HOME, 'pinswarm', 'folders'), join(folder, '.pinswarm')]
    for (const file of await readdir(records)) await writeFile(join(records, file), 'damaged')
    expect(await repeat()).toMatchObject(refused('is damaged, so nothing was published'))
    await rm(records, { recursive: true })
    expect(await repeat()).toMatchObject(refused('is missing, so nothing was published'))
    await rm(bases, { recursive: true })
    await writeFile(bases, '')
    expect(await repeat()).toMatchObject(refused('a job must save the base'))
    expect(await first()).toMatchObject(refused('a job must save the base'))
    expect((await state())?.versions).toHaveLength(1)
  })
})

describe('the first run of publish', () => {
  it('sets keep-for to 30 days without daily versions, even for unchanged content, and later runs leave it alone', async () => {
    const { publish, first, repeat, succeed, state } = await jobs()
    await publish({}, '--keep', '10')
    const { stderr } = await first()
    expect(stderr).toContain('docs now keeps each version for 30 days')
    expect(stderr).not.toContain('warning')
    expect((await state())?.current.keepFor).toBe(30 * day)
    await succeed('name', 'set', 'docs', '--keep-for', '0')
    expect(await repeat()).toMatchObject(success)
    expect((await state())?.current.keepFor).toBe(0)
  })

  it('sets it to one day for a new name, also from a path', async () => {
    const { publish, job, state } = await jobs()
    const { version } = await publish()
    expect(await job(true, ['publish', `/ipfs/${version.content}`, '--name', 'copy'])).toMatchObject({
      code: 0,
      isStored: true
    })
    expect((await state('copy'))?.current).toMatchObject({ keepFor: day, keepDaily: 30, allowsThinning: true })
  })

  it.for([[[], '1 day'], [['--keep', '5'], '30 days']] as const)(
    'of a sync with %j sets a keep-for of %s that yields at the limit',
    async ([flags, period]) => {
      const { job, folder, run } = await jobs()
      const { stderr } = await job(true, ['sync', folder, '--name', 'docs', ...flags])
      expect(stderr).toContain(`docs now keeps each version for ${period},`)
      expect((await run('name', 'log', 'docs')).stderr).toContain(`thins out the ones that are kept for ${period}`)
    }
  )

  it('keeps another setting, obeys --keep-for, and warns of the limit of versions', async () => {
    const { publish, first, state } = await jobs()
    await publish({}, '--keep-for', '90d')
    const { stderr } = await first()
    expect(stderr).toContain('reaches the limit of 1,000 versions')
    expect(stderr).not.toContain('30 days')
    expect((await state())?.current.keepFor).toBe(90 * day)
    expect((await first('--keep-for', '0')).stderr).toContain('can push out the history')
    expect((await state())?.current.keepFor).toBe(0)
  })
})

describe('the reports of publish', () => {
  it('count a version with too few copies as stored', async () => {
    const { first, names } = await jobs()
    const { publish } = names
    vi.spyOn(names, 'publish').mockImplementationOnce(async (...args) => {
      await publish(...args)
      throw new CodedError('too few copies', { errorCode: 'fewer_copies' })
    })
    const { code, isStored } = await first()
    expect(code).not.toBe(0)
    expect(isStored).toBe(true)
  })

  it('count a version with a file that has grown while it was read', async () => {
    const { job, args, write, folder } = await jobs()
    await write({ large: new Uint8Array(1_000_000) })
    let left = 20
    function onStep (): void {
      if (left-- > 0) appendFileSync(join(folder, 'large'), 'x')
    }
    expect(await job(true, args, { onStep })).toMatchObject({ code: 0, isStored: true })
  })

  it('announce progress within a large file', async () => {
    const { first, write } = await jobs()
    await write({ a: new Uint8Array(40 * 262_144) })
    expect((await first()).steps).toBeGreaterThanOrEqual(40)
  })

  it('announce the progress of the server while it copies a path', async () => {
    const { publish, job, connector } = await jobs()
    const { version } = await publish(manyFiles(3))
    const [{ promise, resolve }, blockGet] = [Promise.withResolvers<void>(), connector.blockGet.bind(connector)]
    onTestFinished(() => resolve())
    const last = await sha256.digest(Buffer.from('file 2'))
    vi.spyOn(connector, 'blockGet').mockImplementation(async (cid, options) => {
      if (Buffer.compare(cid.multihash.bytes, last.bytes) === 0) await promise
      return await blockGet(cid, options)
    })
    // The last file is supplied only after progress has been reported.
    const result = await job(true, ['publish', `/ipfs/${version.content}`, '--name', 'copy'], {
      onStep: () => resolve()
    })
    expect(result).toMatchObject(success)
  })
})

describe('an aborted publish', () => {
  it.each([[[]], [['--merge']]])('loses and duplicates nothing, wherever it stops %j', async (flags) => {
    const { first, repeat, job, args, write, succeed, state } = await jobs()
    await first(...flags)
    let aborted = 0
    for (let stop = 1; stop < 40; stop += 3) {
      await write({ a: `version ${stop}` })
      const { code } = await job(false, args, { abortAt: stop })
      aborted += Number(code !== 0)
      expect(await repeat()).toMatchObject(success)
      expect(await succeed('cat', 'docs/a')).toBe(`version ${stop}`)
    }
    expect(aborted).toBeGreaterThan(0)
    expect((await state())?.conflicts).toEqual([])
    expect(await succeed('ls', 'docs')).not.toContain('conflict')
    expect(await succeed('ls')).not.toContain('rescued')
  })
})

describe('a later run of backup', () => {
  async function backups () {
    const [server, mount] = [await jobs(), await temporaryFolder()]
    await server.publish(manyFiles(30))
    const disk = join(mount, 'backup')
    expect(await server.job(true, ['backup', disk])).toMatchObject({ code: 0 })
    return { ...server, mount, disk }
  }

  it('creates nothing in an empty mount point, and continues when the disk is back', async () => {
    const { job, mount, disk } = await backups()
    const away = join(await temporaryFolder(), 'away')
    await rename(disk, away)
    for (const folder of [disk, mount]) {
      expect(await job(false, ['backup', folder])).toMatchObject(failure('a job never creates one'))
    }
    expect(await readdir(mount)).toEqual([])
    await rename(away, disk)
    expect(await job(false, ['backup', disk])).toMatchObject({ code: 0 })
  })

  it('does not write to another backup at the same path, until a first run has used it', async () => {
    const { job, succeed, publish, disk } = await backups()
    await rm(disk, { recursive: true })
    await mkdir(disk)
    await succeed('backup', disk)
    await publish({ b: 'two' })
    const before = await readdir(disk, { recursive: true })
    expect(await job(false, ['backup', disk])).toMatchObject(failure('holds another backup'))
    expect(await readdir(disk, { recursive: true })).toEqual(before)
    await job(true, ['backup', disk])
    expect(await job(false, ['backup', disk])).toMatchObject({ code: 0 })
  })

  it('announces progress, and leaves no lock or partial file if it is aborted', async () => {
    const { job, succeed, publish, disk } = await backups()
    const { steps: total, hasProgress } = await job(false, ['backup', disk])
    expect(hasProgress).toBe(true)
    expect(total).toBeGreaterThan(60)
    for (const stop of [1, 40, total]) {
      await publish({ [`new${stop}`]: `new ${stop}` })
      const { stderr } = await job(false, ['backup', disk], { abortAt: stop })
      expect(stderr).toContain('cancelled')
      expect((await readdir(disk, { recursive: true })).filter((name) => /lock$|partial$/.test(name))).toEqual([])
      expect(await job(false, ['backup', disk])).toMatchObject({ code: 0 })
    }
    await succeed('backup', '--verify', disk)
  })
})
